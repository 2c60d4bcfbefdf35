{{/* Kubernetes limits the name of a CronJob to 52 characters. */}}
{{- define "metastore.backupName" -}}
{{ include "metastore.name" . | trunc 45 | trimSuffix "-" }}-backup
{{- end -}}

{{/* The pod that saves a backup. With --reuse-values, the defaults of values.yaml may be missing. */}}
{{- define "metastore.backupPod" -}}
{{- $name := include "metastore.name" . -}}
{{- $backup := .Values.backup -}}
{{- $member := (include "metastore.pod" . | fromYaml).spec -}}
{{- $root := .Values.rootPassword | default dict -}}
{{- $tls := and .Values.tls.client.secretName ($backup.tlsSecretName | default .Values.tls.client.secretName) -}}
{{- $endpoints := list -}}
{{- range until (int .Values.replicas) -}}
{{- $endpoints = append $endpoints (printf "%s://%s-%d.%s:2379" (include "metastore.clientScheme" $) $name . (include "metastore.domain" $)) -}}
{{- end -}}
{{- /* With another name, the services, the disruption budget and the network policy do not select the pod. */ -}}
{{- $labels := dict "app.kubernetes.io/name" "metastore-backup" "app.kubernetes.io/instance" .Release.Name -}}
metadata:
  labels:
    {{- merge $labels (.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  {{- with $backup.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: Never
  {{- pick $member "enableServiceLinks" "automountServiceAccountToken" "securityContext" "imagePullSecrets" "nodeSelector" "tolerations" "serviceAccountName" | toYaml | nindent 2 }}
  {{- with (.Values.affinity).nodeAffinity }}
  affinity:
    nodeAffinity: {{ toJson . }}
  {{- end }}
  containers:
    - name: backup
      {{- pick (first $member.containers) "image" "imagePullPolicy" "securityContext" "terminationMessagePolicy" | toYaml | nindent 6 }}
      args:
        - snapshot
        - save
        - /backups/{{ $backup.series | default "backup" }}.db
        - --keep={{ $backup.keep | default 8 | int }}
        - --endpoints={{ join "," $endpoints }}
        - --dial-timeout=10s
        - --command-timeout=30s
        {{- if $tls }}
        - --cacert=/etc/metastore/client/ca.crt
        {{- if .Values.tls.client.requireCertificate }}
        - --cert=/etc/metastore/client/tls.crt
        - --key=/etc/metastore/client/tls.key
        {{- end }}
        {{- end }}
      {{- if $root.secretName }}
      env:
        - {name: ETCDCTL_USER, value: root}
        - {name: ETCDCTL_PASSWORD_FILE, value: /etc/metastore/root/password}
      {{- end }}
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: {{ .Values.memory }}}
      volumeMounts:
        - {name: backups, mountPath: /backups}
        {{- if $root.secretName }}
        - {name: root-password, mountPath: /etc/metastore/root, readOnly: true}
        {{- end }}
        {{- if $tls }}
        - {name: client-tls, mountPath: /etc/metastore/client, readOnly: true}
        {{- end }}
  volumes:
    - name: backups
      persistentVolumeClaim: {claimName: {{ $name }}-backups}
    {{- range $member.volumes }}
    {{- if eq .name "root-password" }}
    - {{ toJson . }}
    {{- end }}
    {{- end }}
    {{- if $tls }}
    - name: client-tls
      secret: {secretName: {{ quote $tls }}, defaultMode: 288}
    {{- end }}
{{- end -}}

{{/* The bytes of a size such as 16Gi, 20G, 1.5GiB or 16e9. 0 for other forms. */}}
{{- define "metastore.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "K" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $number := regexFind "^[0-9.]+([eE][+]?[0-9]+)?" . -}}
{{- mulf ($number | default 0) (get $units (trimPrefix $number . | trimSuffix "B") | default 0) | int64 -}}
{{- end -}}

{{/* The value of --quota-backend-bytes. */}}
{{- define "metastore.quotaBytes" -}}
{{- $quota := "" -}}
{{- range .Values.extraEnvVars -}}
{{- if regexMatch "^(ETCD|METASTORE)_QUOTA_BACKEND_BYTES$" .name }}{{ $quota = .value | default "" | toString }}{{ end -}}
{{- end -}}
{{- range .Values.extraArgs -}}
{{- if hasPrefix "--quota-backend-bytes=" . }}{{ $quota = trimPrefix "--quota-backend-bytes=" . }}{{ end -}}
{{- end -}}
{{- include "metastore.bytes" $quota | int64 | default 2147483648 -}}
{{- end -}}
