# Image of the operator and, unless `workerImage` says otherwise, of brokers and workers. A change of it restarts
# no broker and no worker that runs already.
image:
  repository: vltava
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# Image of new brokers and workers whose object names none, as repository:tag. Default: the operator's.
workerImage: ""

imagePullSecrets: []

# Namespace whose objects the operator looks after. Default: all namespaces. With one, the operator needs no rights
# in any other. Of two installations that watch the same namespace one looks after its objects, by the Lease
# vltava-installation in it, and the other one says so in its log; it takes over within four minutes after the first has
# gone, or soon after you have deleted the Lease. Install each release into a namespace of its own: of two in one namespace
# only one works.
watchNamespace: ""

# Operators beyond the first are standbys: one leads. All of them answer whether a broker may be evicted, and without
# an answer it stays: with two, a node can be drained that holds one of them.
replicas: 2

evictionWebhook:
  # Lets `kubectl drain` and everything else that evicts pods take a broker away only when the brokers say that it may
  # stop, and moves its leaders off before. Without it, the PodDisruptionBudget of each Cluster alone decides: one pod
  # at a time, whatever its partitions need. Not with `watchNamespace`: it needs an object that belongs to no namespace.
  enabled: true

# Log lines as the RUST_LOG variable takes them.
log: info

crds:
  # Whether the chart brings the definitions and upgrades them. They stay when the release is uninstalled, because
  # everything that they define would go with them.
  install: true

serviceAccount:
  # Default: the release's full name.
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 128Mi

networkPolicy:
  # Lets only metrics and probes in. Needs a network plugin that enforces policies.
  enabled: false
  # Who may read metrics, as peers of a NetworkPolicy. Default: everybody in the cluster.
  metricsFrom: []

metrics:
  # A Service for Prometheus to find.
  service: false
  # PodMonitors for the operator, brokers and workers. Needs the Prometheus Operator.
  podMonitors:
    enabled: false
    # Labels by which Prometheus selects them.
    labels: {}
    interval: 30s
  # A PrometheusRule with the alerts of monitoring/rules.yaml. They need the labels that the PodMonitors give.
  rules:
    enabled: false
    labels: {}
    # Address at which those who get an alert can read docs/guides/operate/alerts.md.
    runbooks: docs/guides/operate/alerts.md
  # ConfigMaps with Grafana's dashboards.
  dashboards:
    enabled: false
    # Labels by which Grafana's sidecar finds them.
    labels:
      grafana_dashboard: "1"

# More environment variables, volumes and mounts of the operator's container, as a pod's spec has them.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Default: operators keep apart from each other where they can.
affinity: {}
priorityClassName: ""
