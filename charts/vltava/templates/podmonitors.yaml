{{- if .Values.metrics.podMonitors.enabled }}
{{- /* Per component: the metrics port, the pod label that names the owner, and its Prometheus labels. */}}
{{- $components := dict
  "operator" (list "http")
  "broker" (list "admin" "cluster" "vltava_cluster")
  "canary" (list "metrics" "canary" "vltava_cluster" "vltava_canary")
  "connect" (list "rest" "connect" "vltava_connect")
  "sql" (list "admin" "sql" "vltava_sql")
  "streams" (list "admin" "streams_app" "vltava_app")
  "registry" (list "rest" "schema_registry" "vltava_registry") }}
{{- range $component, $of := $components }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "vltava.fullname" $ }}-{{ $component }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
    {{- with $.Values.metrics.podMonitors.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- if eq $component "operator" }}
  selector:
    matchLabels:
      {{- include "vltava.selector" $ | nindent 6 }}
  {{- else }}
  namespaceSelector:
    {{- if include "vltava.namespaces" $ }}
    matchNames: {{ include "vltava.namespaces" $ | splitList "," | toJson }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: vltava-operator
      {{- if eq $component "broker" }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [broker, controller]}
      {{- else }}
      app.kubernetes.io/component: {{ $component }}
      {{- end }}
  {{- end }}
  podMetricsEndpoints:
    - port: {{ first $of }}
      interval: {{ $.Values.metrics.podMonitors.interval }}
      {{- if eq $component "operator" }}
      # The metrics of certificates name the namespace of their Cluster.
      honorLabels: true
      {{- else }}
      relabelings:
        {{- range $label := rest (rest $of) }}
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_vltava_dev_{{ index $of 1 }}]
          targetLabel: {{ $label }}
        {{- end }}
      {{- end }}
{{- end }}
{{- end }}
