# docs/reference/helm.md explains how to install, upgrade and resize the cluster.

image:
  # Both are required. Build the image with packaging/Containerfile.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# The number of members: 1, 3 or 5. A later change also needs commands of etcdctl.
replicas: 3
# Confirms that `etcdctl member remove` has left this many members. The chart refuses to lower `replicas` without it.
shrinkTo: 0

# RollingUpdate or OnDelete. While a member is not ready, the chart changes the pods only with OnDelete.
updateStrategy: RollingUpdate

# The objects are named RELEASE-metastore. The first value replaces "metastore", the second the whole name. The chart
# refuses a later change.
nameOverride: ""
fullnameOverride: ""

# The container's request and limit, in Mi or Gi. The member reads the limit from its cgroup.
memory: 1Gi
# The container's request. It has no limit, because a throttled leader misses heartbeats.
cpu: 500m

# One volume for each member. Kubernetes refuses a later change.
storage:
  size: 8Gi
  # Empty means the default class.
  className: ""

# Point-in-time recovery, on a second volume for each member. To turn it on later, see docs/reference/helm.md.
archive:
  enabled: false
  # The archive takes at most half of it.
  size: 16Gi
  className: ""
  # In h, m or s.
  retention: 24h

# Scheduled snapshots, on a volume that outlives the release. See docs/reference/helm.md.
backup:
  enabled: false
  schedule: "0 */6 * * *"
  keep: 8
  # It needs room for one file more than `keep`, and for marked files and other series. The install notes warn if a
  # store at its quota does not fit.
  size: 16Gi
  className: ""
  # The names of the files begin with it. Only `incident.py backups --remove` deletes files of another series.
  series: backup
  deadlineSeconds: 3600
  # With monitoring.prometheusRule, an alert fires after so long without a success. Allow for two periods of the
  # schedule.
  alertAfterSeconds: 46800
  # A client's tls.crt and tls.key, and ca.crt. Empty means tls.client.secretName.
  tlsSecretName: ""
  podAnnotations: {}

# The Service of the clients.
service:
  # ClusterIP, NodePort or LoadBalancer. Empty leaves it to Kubernetes.
  type: ""
  annotations: {}

# Opens the peer port only to the members. All other ports are open to everyone, whatever other policies say.
networkPolicy:
  enabled: false

# More objects for the release, each as a map or as text. They may use templates.
extraDeploy: []

# Objects for the Prometheus Operator. See docs/operating/monitoring.md.
monitoring:
  serviceMonitor: false
  prometheusRule: false
  # The labels by which your Prometheus selects both.
  labels: {}
  # The URL of your copy of the folder docs, for the links in alerts.
  runbookUrl: ""

compaction:
  # periodic or revision.
  mode: periodic
  # The history to keep: a duration, or a number of revisions. 0 keeps all.
  retention: 1h

# Rules such as "/registry/*/=25%,/registry/*/=100000keys". See docs/reference/quotas.md.
prefixQuotas: ""

# A new cluster creates root with the password in this secret, and enables authentication before it serves. Keep the
# secret, because each pod mounts it. An empty name means no authentication.
rootPassword:
  secretName: ""
  key: password

# Each secret has tls.crt, tls.key and ca.crt. An empty name means no TLS.
tls:
  client:
    secretName: ""
    # With false, clients need no certificate, and only backups need the secret's ca.crt.
    requireCertificate: true
  peer:
    # The chart refuses to turn peer TLS on or off later, because the cluster stores the peer URLs.
    secretName: ""

# It is part of the peer URLs, so the chart refuses a later change.
clusterDomain: cluster.local

# More flags for all members, each as --name or --name=value.
extraArgs: []
# More entries for `env` and `volumeMounts` of the member's container, and for `volumes` of the pod. A flag of the
# chart wins over its variable, so use `compaction` in place of ETCD_AUTO_COMPACTION_RETENTION.
extraEnvVars: []
extraVolumeMounts: []
extraVolumes: []
# More containers. They can mount the volumes `data` and `archive`. A sidecar that is not ready takes its member out of
# the client service.
sidecars: []
initContainers: []
# An existing account. Its token is not mounted.
serviceAccountName: ""

probes:
  # A member does not answer while it loads its store. This allows 30 minutes.
  startup: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 900}
  # This allows two minutes, because a restart does not help a member that is only slow.
  liveness: {periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 12}
  readiness: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}

# Leaves out runAsUser, runAsGroup and fsGroup, so that OpenShift can assign them.
openShift: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # By default, each mount would open the member's files to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Empty means that members prefer different nodes.
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}
# Labels for the members' pods, and for all objects except their claims. They cannot replace the chart's own labels.
podLabels: {}
commonLabels: {}
