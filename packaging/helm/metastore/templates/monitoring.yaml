{{- $name := include "metastore.name" . -}}
{{- $monitoring := .Values.monitoring | default dict -}}
{{- $labels := merge (dict) ($monitoring.labels | default dict) (include "metastore.labels" . | fromYaml) -}}
{{- if $monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  # Only the headless service has this port. It also lists the pods that are not ready.
  endpoints:
    - port: metrics
      # etcd's rules and dashboards select jobs with "etcd" in their name, and take a job for one cluster.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ printf "%s/%s-etcd" .Release.Namespace $name | quote }}}
{{- end }}
{{- if $monitoring.prometheusRule }}
{{- $selector := printf `{namespace="%s",pod=~"%s-[0-9]+"}` .Release.Namespace $name }}
{{- $runbook := printf "runbook_url: %s/" ($monitoring.runbookUrl | default "docs" | trimSuffix "/") }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  {{- .Files.Get "alerts.yaml" | replace `{job!=""}` $selector | replace "runbook_url: docs/" $runbook | nindent 2 }}
        {{- if (.Values.backup).enabled }}
        {{- $job := printf `{namespace="%s",cronjob="%s"}` .Release.Namespace (include "metastore.backupName" .) }}
        - alert: MetaStoreBackupMissing
          # These metrics come from kube-state-metrics.
          expr: >-
            time() - (kube_cronjob_status_last_successful_time{{ $job }}
            or kube_cronjob_created{{ $job }}) > {{ .Values.backup.alertAfterSeconds | default 46800 | int }}
            or absent(kube_cronjob_created{{ $job }})
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "{{ .Release.Namespace }}/{{ $name }} has no recent backup."
            {{ $runbook }}reference/helm_incidents.md#scheduled-backups-fail
        {{- end }}
{{- end }}
