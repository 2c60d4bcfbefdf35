{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "metastore.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "metastore.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{protocol: TCP, port: 2380}]
      from:
        - podSelector:
            matchLabels:
              {{- include "metastore.selector" . | nindent 14 }}
    # Some network plugins ignore endPort, so the member's own ports stand alone. The ranges are for sidecars.
    - ports:
        - {protocol: TCP, port: 2379}
        - {protocol: TCP, port: 2381}
        - {protocol: TCP, port: 1, endPort: 2378}
        - {protocol: TCP, port: 2382, endPort: 65535}
        - {protocol: UDP}
        - {protocol: SCTP}
{{- end }}
