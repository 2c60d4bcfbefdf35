# The list of members is not in the pod template, so a resize restarts no member.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "metastore.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "metastore.labels" . | nindent 4 }}
data:
  initial-cluster: {{ include "metastore.initialCluster" . | quote }}
