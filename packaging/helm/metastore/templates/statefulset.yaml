{{- include "metastore.check" . -}}
{{- $name := include "metastore.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "metastore.labels" . | nindent 4 }}
  annotations:
    metastore/pod-template-hash: {{ include "metastore.podHash" . | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No member becomes ready alone.
  podManagementPolicy: Parallel
  {{- if eq (toString .Values.updateStrategy) "OnDelete" }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  # Helm must own each field that Kubernetes would add, or a server-side apply cannot remove it for OnDelete.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0, maxUnavailable: 1}}
  {{- end }}
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  template:
    {{- include "metastore.pod" . | nindent 4 }}
  volumeClaimTemplates:
    {{- range $claim := include "metastore.claims" . | splitList "," }}
    {{- $storage := eq $claim "data" | ternary $.Values.storage $.Values.archive }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $claim }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $storage.size | default "16Gi" | quote }}}
    {{- end }}
