# docs/operating/kubernetes.md explains how to use the chart.

image:
  # Build it with deploy/docker/Dockerfile, and push it to your registry.
  repository: gyre
  # Empty means the chart's version. The chart needs 0.8 or later.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# At least 3, unless the release joins another region. A new cluster has at most 64, and can then grow.
nodes: 3
# Lets this upgrade replace the members whose pods have come back with an empty volume.
replaceEmpty: false
# How long an upgrade waits for a node that is missing or down. A rebalance that makes progress has no limit.
waitForNodes: 10m

# Settings of gyred, by section, such as {limits: {siblings: 16}}. A change restarts the pods in turn.
settings: {}

# Each node's volume. An upgrade cannot change these; the manual says how to grow the volumes.
storage:
  size: 20Gi
  # Empty means the default StorageClass.
  className: ""

# Of each node. The store's caches take a share of the memory limit.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# The label that gives each host's zone, such as topology.kubernetes.io/zone. Empty makes each host a zone.
zoneLabel: ""
# With false, pods may share a host.
onePerHost: true
# These four apply to all pods of the release.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

stop:
  # How long a pod waits for its turn to stop. Kubernetes then ends it, even if keys lose their quorum.
  waitSeconds: 3600
  # Keyspaces whose calls may fail while a pod restarts. One with N below 3 would hold up every stop.
  exceptKeyspaces: []

# The region of this release's nodes. Empty means the region "default".
region: ""
# Peer addresses (HOST:7401) of nodes in another region. With these, the release forms no cluster of its own.
join: []
# The DNS domain of this Kubernetes cluster. Nodes advertise names in it.
clusterDomain: cluster.local

tls:
  # Cannot change while the release is installed. Without TLS, a NetworkPolicy admits only this namespace.
  enabled: true
  # A Secret with an authority's tls.crt and tls.key. If empty, the chart makes one that lasts ten years.
  # Never edit that Secret: the manual says how to replace the authority.
  authoritySecret: ""
  # How long a pod's certificates last. Only a new pod gets new ones, so by default they last as long as the
  # chart's authority. If you lower this, enable monitoring, and restart the pods in time.
  days: 3650

# The DynamoDB gateway.
dynamodb:
  enabled: false
  replicas: 2
  # A Secret whose entry access-keys is the file of --access-keys. Required with TLS.
  accessKeysSecret: ""
  # A Secret with tls.crt and tls.key for HTTPS. If empty, the cluster's authority issues a certificate.
  httpsSecret: ""
  # The shards of new streams close after this time, as at DynamoDB. 0: never.
  streamShardSeconds: 14400
  # More flags for gyre-dynamodb.
  flags: []
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}

backup:
  enabled: false
  schedule: "17 2 * * *"
  # Set one of these two: s3://BUCKET/PREFIX, or the name of a PersistentVolumeClaim that you have made.
  s3: ""
  volumeClaim: ""
  # A Secret whose entries become variables, such as AWS_ACCESS_KEY_ID.
  environmentSecret: ""
  # A Secret whose entry passphrase encrypts the backups.
  passphraseSecret: ""
  # Flags for gyre cluster backup. Without a --keep option, all generations are kept.
  flags: [--keep=7, --keep-for=7d, --skip-down, --wait=10m]
  resources:
    requests: {cpu: 500m, memory: 1Gi}

# PodMonitors and alerts. They need the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
