apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "metastore.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "metastore.labels" . | nindent 4 }}
spec:
  # Also with five members, so that they survive a failure during a drain.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
