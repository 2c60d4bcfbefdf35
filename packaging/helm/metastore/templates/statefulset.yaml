{{- include "metastore.check" . -}}
{{- $name := include "metastore.name" . -}}
{{- $host := printf "$(POD_NAME).%s" (include "metastore.domain" .) -}}
{{- $clientScheme := include "metastore.clientScheme" . -}}
{{- $peerScheme := include "metastore.peerScheme" . -}}
{{- $repository := required "image.repository is required" .Values.image.repository -}}
{{- $tag := required "image.tag is required" .Values.image.tag -}}
{{- /* Helm reads a number as a float, and would print a million as 1e+06. */ -}}
{{- $retention := .Values.compaction.retention -}}
{{- $retention = kindIs "string" $retention | ternary $retention (int64 $retention) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "metastore.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No member becomes ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "metastore.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # A service named metastore or etcd would set variables that the member reads as flags.
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- with .Values.podSecurityContext }}
      securityContext:
        {{- toYaml . | nindent 8 }}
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
            - --memory-limit={{ .Values.memory }}
            - --auto-compaction-mode={{ .Values.compaction.mode }}
            - --auto-compaction-retention={{ $retention }}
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
            {{- toYaml .Values.probes.startup | nindent 12 }}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            {{- toYaml .Values.probes.liveness | nindent 12 }}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            {{- toYaml .Values.probes.readiness | nindent 12 }}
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
            {{- range $side, $tls := .Values.tls }}
            {{- if $tls.secretName }}
            - {name: {{ $side }}-tls, mountPath: /etc/metastore/{{ $side }}, readOnly: true}
            {{- end }}
            {{- end }}
      {{- if or .Values.tls.client.secretName .Values.tls.peer.secretName }}
      volumes:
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
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "metastore.selector" . | nindent 20 }}
        {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
