# Image of the operator, and of brokers and workers unless `workerImage` is set. Changing it does not restart
# running brokers or workers.
image:
  repository: vltava
  # Default: the chart's appVersion.
  tag: ""
  # Pins the image, such as sha256:HEX. The tag is then only informational.
  digest: ""
  pullPolicy: IfNotPresent

# Image (repository:tag) of new brokers and workers whose resource specifies none. Default: the operator's image.
workerImage: ""

# Moves all brokers and workers whose resource specifies no image to the default image whenever it changes, within
# their Cluster's maintenance windows.
upgradeWorkloads: false

imagePullSecrets: []

# Namespace to manage. Default: all namespaces. If set, the operator needs no permissions in other namespaces.
# If two installations watch the same namespace, the holder of its vltava-installation Lease manages it and the
# other logs the conflict. The other takes over within four minutes after the holder stops, or soon after you
# delete the Lease. Install each release in a separate namespace: if two share one,
# only one is active.
watchNamespace: ""
# Further namespaces to manage, with the same effects. The operator gets a Role in each, and cannot read Secrets
# anywhere else.
watchNamespaces: []

# Omits the user and group ids from all pods, so that OpenShift's restricted-v2 constraint can assign them. Changing
# it restarts workers, and applies to brokers at their next restart.
openshift: false

# One replica is the leader and the rest are standbys. All serve the eviction webhook, and brokers cannot be evicted
# while it is unavailable. Use two so that a node running one of them can be drained.
replicas: 2

evictionWebhook:
  # Allows evicting a broker (e.g. by `kubectl drain`) only when it is safe to stop, and moves its leaders first.
  # If disabled, only each Cluster's PodDisruptionBudget applies: one pod at a time, regardless of partition health.
  # Not available with `watchNamespace`, because it needs a cluster-scoped object.
  enabled: true
  # Port of the operator's pods that the API server calls. Default: 9443, or 10250 on GKE, where the firewall of a
  # private cluster admits only 443 and 10250.
  port: null

# Log filter in RUST_LOG syntax.
log: info

crds:
  # Whether to install and upgrade the CRDs. They are kept on uninstall, because deleting them
  # would delete all their resources.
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

# Timing of the operator's probes, in pod spec format. The defaults tolerate a node whose CPUs are saturated.
livenessProbe:
  timeoutSeconds: 10
  periodSeconds: 10
  failureThreshold: 6
readinessProbe:
  timeoutSeconds: 5
  periodSeconds: 5
  failureThreshold: 6

networkPolicy:
  # Restricts ingress to metrics and probes. Requires a network plugin that enforces policies.
  enabled: false
  # NetworkPolicy peers that may read metrics. Default: the whole cluster.
  metricsFrom: []
  # NetworkPolicy peers that may call the webhooks, which check only a token in the URL. They must include the API
  # server, or its proxy such as konnectivity-agent, or brokers cannot be evicted. Default: all.
  webhookFrom: []

metrics:
  # A Service for Prometheus discovery.
  service: false
  # PodMonitors for the operator, brokers, canaries, workers and SQL endpoints. Needs the Prometheus Operator.
  podMonitors:
    enabled: false
    # Labels by which Prometheus selects them.
    labels: {}
    interval: 30s
  # A PrometheusRule with the alerts in monitoring/rules.yaml. They require the labels added by the PodMonitors.
  rules:
    enabled: false
    labels: {}
    # URL of docs/guides/operate/alerts.md, for the alerts' runbook links.
    runbooks: docs/guides/operate/alerts.md
  # ConfigMaps with Grafana's dashboards.
  dashboards:
    enabled: false
    # Labels by which Grafana's sidecar finds them.
    labels:
      grafana_dashboard: "1"

# Additional environment variables, volumes and mounts for the operator, in pod spec format.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Default: preferred anti-affinity between operator pods.
affinity: {}
priorityClassName: ""
