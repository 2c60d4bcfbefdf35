# docs/helm.md explains how to install and resize the cluster.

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

# The container's request and limit, and the member's --memory-limit. In Mi or Gi.
memory: 1Gi
# The container's request. It has no limit, because a throttled leader misses heartbeats.
cpu: 500m

# One volume for each member. Kubernetes refuses a later change.
storage:
  size: 8Gi
  # Empty means the default class.
  className: ""

compaction:
  # periodic or revision.
  mode: periodic
  # The history to keep: a duration, or a number of revisions. 0 keeps all.
  retention: 1h

# Each secret has tls.crt, tls.key and ca.crt. An empty name means no TLS.
tls:
  client:
    secretName: ""
    # With false, clients need no certificate, and the secret needs no ca.crt.
    requireCertificate: true
  peer:
    # The chart refuses to turn peer TLS on or off later, because the cluster stores the peer URLs.
    secretName: ""

# It is part of the peer URLs, so the chart refuses a later change.
clusterDomain: cluster.local

# More flags for all members, each as --name or --name=value.
extraArgs: []

probes:
  # A member does not answer while it loads its store. This allows 30 minutes.
  startup: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 900}
  # This allows two minutes, because a restart does not help a member that is only slow.
  liveness: {periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 12}
  readiness: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}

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
