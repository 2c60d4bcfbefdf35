{{/* The name of the StatefulSet and of the client service. */}}
{{- define "metastore.name" -}}
{{- contains .Chart.Name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) -}}
{{- end -}}

{{/* The name of the headless service in DNS. Each pod has a name below it. */}}
{{- define "metastore.domain" -}}
{{ include "metastore.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "metastore.clientScheme" -}}
{{ empty .Values.tls.client.secretName | ternary "http" "https" }}
{{- end -}}

{{- define "metastore.peerScheme" -}}
{{ empty .Values.tls.peer.secretName | ternary "http" "https" }}
{{- end -}}

{{- define "metastore.initialCluster" -}}
{{- range $ordinal := until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "metastore.name" $) $ordinal -}}
{{- if $ordinal }},{{ end -}}
{{ $pod }}={{ include "metastore.peerScheme" $ }}://{{ $pod }}.{{ include "metastore.domain" $ }}:2380
{{- end -}}
{{- end -}}

{{- define "metastore.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "metastore.labels" -}}
{{ include "metastore.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end -}}
