{{- $kind := ternary "ClusterRole" "Role" (empty .Values.watchNamespace) -}}
{{- $name := include "vltava.fullname" . -}}
# What the operator does with the objects that it looks after, and with what it makes of them.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- with .Values.watchNamespace }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
rules:
  - apiGroups: [vltava.dev]
    resources: [clusters, topics, users, connects, connectors, streamsapps, rebalances, schemaregistries]
    verbs: [get, list, watch]
  # The finalizers of topics and users, and of connectors that an older release or a person made.
  - apiGroups: [vltava.dev]
    resources: [topics, connectors, users]
    verbs: [patch]
  # The Connect of a Connector that has workers of its own.
  - apiGroups: [vltava.dev]
    resources: [connects]
    verbs: [create, update]
  # The User that workers of a protected cluster log in as.
  - apiGroups: [vltava.dev]
    resources: [users]
    verbs: [create, update, delete]
  - apiGroups: [vltava.dev]
    resources: [clusters/status, topics/status, users/status, connects/status, connectors/status, streamsapps/status, rebalances/status, schemaregistries/status]
    verbs: [patch]
  # Where the API server enforces permissions of owner references.
  - apiGroups: [vltava.dev]
    resources: [clusters/finalizers, connects/finalizers, connectors/finalizers, streamsapps/finalizers, schemaregistries/finalizers, users/finalizers]
    verbs: [update]
  # Server-side apply creates and patches. A StatefulSet is deleted when its broker was scaled away and is empty, and that
  # of workers when its volume templates have to change before there is a volume.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  # delete: the Services of listeners and brokers that have been removed.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch, create, patch, delete]
  # Listeners that clients reach by host names. These objects go with their Services.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [create, patch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tlsroutes]
    verbs: [create, patch]
  # Authorities, the certificates of brokers, and the logins of Users. The operator reads a Secret by its name, and lists and watches only
  # those with its own labels.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update, patch, delete]
  # get: what a cluster began with, and that it exists, is in a ConfigMap that outlives it.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [create, patch]
  # delete: only where a Cluster's persistentVolumeClaimRetentionPolicy says so, after its broker is empty and gone, or
  # where a volume is to be replaced and everything on it is in sync elsewhere, or where a claim without a volume has to
  # change. watch: for volumes that are lost.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create, patch]
  # Who reaches protected brokers, and Connect workers that mount Secrets.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch, delete]
  # patch: the zone of a broker's node becomes a label of its pod, and its granted eviction an annotation. delete: a pod
  # gives up its volume only by going.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch, delete]
  {{- if eq $kind "ClusterRole" }}
  # Nodes belong to no namespace: an operator of one namespace does without zones.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  {{- end }}
  {{- if include "vltava.webhook" . }}
  # The chart makes it, empty; the operator fills in whom to trust and which brokers to ask about.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [{{ include "vltava.webhook" . }}]
    verbs: [patch]
  {{- end }}
  # A Lease in each namespace with objects says which installation of the operator looks after them.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [vltava-installation]
    verbs: [get, update]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # list: why a pod or its volume does not come is said in Events alone.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}
  {{- with .Values.watchNamespace }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "vltava.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
---
# The lease by which one operator leads{{ if include "vltava.webhook" . }}, and the webhook's certificate{{ end }}.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [vltava-operator]
    verbs: [get, list, watch, patch, update]
  {{- if include "vltava.webhook" . }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "vltava.webhook" . }}]
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ include "vltava.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
---
# People who may view or edit a namespace may view or edit these objects in it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [vltava.dev]
    resources: ["*"]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  labels:
    {{- include "vltava.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [vltava.dev]
    resources: [clusters, topics, users, connects, connectors, streamsapps, rebalances, schemaregistries, clusters/scale, connects/scale, connectors/scale, streamsapps/scale, schemaregistries/scale]
    verbs: [create, update, patch, delete, deletecollection]
