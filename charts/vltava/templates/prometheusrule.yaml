{{- if .Values.metrics.rules.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "vltava.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
    {{- with .Values.metrics.rules.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "monitoring/rules.yaml" | replace "docs/guides/operate/alerts.md" .Values.metrics.rules.runbooks | trim | nindent 2 }}
{{- end }}
