{{/* The pod template. With --reuse-values, values that an earlier chart did not have are missing. */}}
{{- define "metastore.pod" -}}
{{- $name := include "metastore.name" . -}}
{{- $host := printf "$(POD_NAME).%s" (include "metastore.domain" .) -}}
{{- $clientScheme := include "metastore.clientScheme" . -}}
{{- $peerScheme := include "metastore.peerScheme" . -}}
{{- $repository := required "image.repository is required" .Values.image.repository -}}
{{- $tag := required "image.tag is required" .Values.image.tag -}}
{{- /* Helm reads a number as a float, and would print a million as 1e+06. */ -}}
{{- $retention := .Values.compaction.retention -}}
{{- $retention = kindIs "string" $retention | ternary $retention (int64 $retention) -}}
{{- $archive := .Values.archive | default dict -}}
{{- $root := .Values.rootPassword | default dict -}}
{{- $labels := include "metastore.selector" . | fromYaml -}}
{{- $labels = merge $labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict) -}}
metadata:
  labels:
    {{- toYaml $labels | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # A service named metastore or etcd would set variables that the member reads as flags.
  enableServiceLinks: false
  automountServiceAccountToken: false
  {{- with .Values.podSecurityContext }}
  securityContext:
    {{- empty $.Values.openShift | ternary . (omit . "runAsUser" "runAsGroup" "fsGroup") | toYaml | nindent 4 }}
  {{- end }}
  containers:
    - name: metastore
      image: {{ printf "%s:%s" $repository $tag | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: INITIAL_CLUSTER
          valueFrom:
            configMapKeyRef: {name: {{ $name }}, key: initial-cluster}
        {{- with .Values.extraEnvVars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      args:
        - --name=$(POD_NAME)
        # The member cannot own the root of the volume.
        - --data-dir=/var/lib/metastore/data
        - --auto-rejoin
        - --initial-cluster=$(INITIAL_CLUSTER)
        # An empty member recognizes its cluster by the token. No version of the chart may change it.
        - --initial-cluster-token={{ $name }}.{{ .Release.Namespace }}
        - --listen-client-urls={{ $clientScheme }}://0.0.0.0:2379
        - --advertise-client-urls={{ $clientScheme }}://{{ $host }}:2379
        - --listen-peer-urls={{ $peerScheme }}://0.0.0.0:2380
        - --initial-advertise-peer-urls={{ $peerScheme }}://{{ $host }}:2380
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --auto-compaction-mode={{ .Values.compaction.mode }}
        - --auto-compaction-retention={{ $retention }}
        {{- if $archive.enabled }}
        - --archive-dir=/var/lib/metastore-archive
        - --archive-retention={{ $archive.retention | default "24h" }}
        {{- end }}
        {{- if .Values.tls.client.secretName }}
        - --cert-file=/etc/metastore/client/tls.crt
        - --key-file=/etc/metastore/client/tls.key
        {{- if .Values.tls.client.requireCertificate }}
        - --trusted-ca-file=/etc/metastore/client/ca.crt
        - --client-cert-auth
        {{- end }}
        {{- end }}
        {{- if .Values.tls.peer.secretName }}
        - --peer-cert-file=/etc/metastore/peer/tls.crt
        - --peer-key-file=/etc/metastore/peer/tls.key
        - --peer-trusted-ca-file=/etc/metastore/peer/ca.crt
        - --peer-client-cert-auth
        {{- end }}
        {{- if $root.secretName }}
        - --initial-root-password-file=/etc/metastore/root/password
        {{- end }}
        {{- with .Values.prefixQuotas }}
        - {{ printf "--prefix-quotas=%s" . | quote }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ quote . }}
        {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      # The metrics port needs no certificate, and answers while the member waits to join.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        {{- toYaml .Values.probes.startup | nindent 8 }}
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        {{- toYaml .Values.probes.liveness | nindent 8 }}
      # kube-proxy must drop the pod from the service before the pod's address vanishes.
      lifecycle:
        preStop:
          exec: {command: [/usr/bin/metastore, pod, sleep, "5"]}
      # A rolling update must wait until the new pods have found each other, because DNS may cache their old addresses.
      readinessProbe:
        httpGet: {path: "/readyz?include=peers", port: metrics}
        {{- toYaml .Values.probes.readiness | nindent 8 }}
      resources:
        requests: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory }}}
        limits: {memory: {{ .Values.memory }}}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: data, mountPath: /var/lib/metastore}
        {{- if $archive.enabled }}
        - {name: archive, mountPath: /var/lib/metastore-archive}
        {{- end }}
        {{- range $side, $tls := .Values.tls }}
        {{- if $tls.secretName }}
        - {name: {{ $side }}-tls, mountPath: /etc/metastore/{{ $side }}, readOnly: true}
        {{- end }}
        {{- end }}
        {{- if $root.secretName }}
        - {name: root-password, mountPath: /etc/metastore/root, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.sidecars }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- if or .Values.tls.client.secretName .Values.tls.peer.secretName .Values.extraVolumes $root.secretName }}
  volumes:
    {{- if $root.secretName }}
    - name: root-password
      secret:
        secretName: {{ quote $root.secretName }}
        items: [{key: {{ $root.key | default "password" | quote }}, path: password}]
        defaultMode: 288
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- range $side, $tls := .Values.tls }}
    {{- if $tls.secretName }}
    - name: {{ $side }}-tls
      # The mode is 0440.
      secret: {secretName: {{ quote $tls.secretName }}, defaultMode: 288}
    {{- end }}
    {{- end }}
  {{- end }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  affinity:
    {{- if .Values.affinity }}
    {{- toYaml .Values.affinity | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                {{- include "metastore.selector" . | nindent 16 }}
    {{- end }}
  {{- range $key := list "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" "initContainers" "serviceAccountName" }}
  {{- with get $.Values $key }}
  {{ $key }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end -}}

{{/* Kubernetes adds defaults to the pod template, so an upgrade compares this hash instead. */}}
{{- define "metastore.podHash" -}}
{{ include "metastore.pod" . | fromYaml | toJson | sha256sum }}
{{- end -}}
