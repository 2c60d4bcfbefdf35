{{- if (.Values.backup).enabled }}
{{- $backup := .Values.backup }}
{{- $pod := include "metastore.backupPod" . | fromYaml }}
{{- /* A command that deletes the members' claims by their labels must spare this one. */}}
{{- $labels := merge (dict) $pod.metadata.labels (include "metastore.labels" . | fromYaml) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "metastore.name" . }}-backups
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with $backup.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $backup.size | default "16Gi" | quote }}}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "metastore.backupName" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | default "0 */6 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ $backup.deadlineSeconds | default 3600 | int }}
      backoffLimit: 2
      # Another run could crash the next member, or fill the volume with doubtful files.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {containerName: backup, operator: In, values: [3]}}
      template:
        {{- toYaml $pod | nindent 8 }}
{{- /* A failed Job in the release would fail each later `--wait` of Helm 4. So no upgrade keeps this one. */}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "%s-backups" (include "metastore.name" .)) }}
{{- if ne (dig "status" "phase" "" $claim) "Bound" }}
{{- $_ := set (first $pod.spec.containers) "args" (list "pod" "list" "/backups") }}
---
# `helm --wait` waits until the claim is bound, and many storage classes bind it only for its first pod.
apiVersion: batch/v1
kind: Job
metadata:
  # The pod of a Job cannot change, so another pod gets another name.
  name: {{ include "metastore.backupName" . }}-bind-{{ list $pod .Release.Revision | toJson | sha256sum | trunc 5 }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  activeDeadlineSeconds: 3600
  template:
    {{- toYaml $pod | nindent 4 }}
{{- end }}
{{- end }}
