{{- with include "vltava.webhook" . }}
# Validates broker evictions. The operator adds the webhook to this configuration once it is serving,
# and limits it to brokers of existing Clusters.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: {{ . }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
spec:
  selector:
    {{- include "vltava.selector" $ | nindent 4 }}
  ports:
    - name: webhook
      port: 443
      targetPort: webhook
---
# The certificate, which the operator issues and renews.
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
type: Opaque
{{- end }}
{{- if gt (int .Values.replicas) 1 }}
---
# Evict one operator at a time so that the webhook stays available during a drain.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "vltava.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "vltava.selector" . | nindent 6 }}
{{- end }}
