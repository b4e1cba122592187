{{- $kind := ternary "ClusterRole" "Role" (empty (include "vltava.namespaces" .)) -}}
{{- $name := include "vltava.fullname" . -}}
{{- range $namespace := include "vltava.namespaces" . | splitList "," }}
# Permissions on the custom resources and the objects created for them.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- with $namespace }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
rules:
  - apiGroups: [vltava.dev]
    resources: [clusters, topics, users, connects, connectors, streamsapps, rebalances, schemaregistries, schemas, remoteclusters, backups, scheduledbackups, restores]
    verbs: [get, list, watch]
  # Finalizers on Topics, Users, RemoteClusters, Backups and Restores, and on Connectors from an older release or created manually.
  - apiGroups: [vltava.dev]
    resources: [topics, connectors, users, remoteclusters, backups, restores]
    verbs: [patch]
  # The Backups of a ScheduledBackup.
  - apiGroups: [vltava.dev]
    resources: [backups]
    verbs: [create, delete]
  # The Connect of a Connector with dedicated workers.
  - apiGroups: [vltava.dev]
    resources: [connects]
    verbs: [create, update]
  # The User that workers of a secured cluster, or of a tenant, authenticate as.
  - apiGroups: [vltava.dev]
    resources: [users]
    verbs: [create, update, delete]
  - apiGroups: [vltava.dev]
    resources: [clusters/status, topics/status, users/status, connects/status, connectors/status, streamsapps/status, rebalances/status, schemaregistries/status, schemas/status, remoteclusters/status, backups/status, scheduledbackups/status, restores/status]
    verbs: [patch]
  # Autoscaling.
  - apiGroups: [vltava.dev]
    resources: [connectors/scale, streamsapps/scale]
    verbs: [patch]
  # Only one HPA may select the workers that several Connectors share.
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  # Required if the API server enforces owner reference permissions.
  - apiGroups: [vltava.dev]
    resources: [clusters/finalizers, connects/finalizers, connectors/finalizers, streamsapps/finalizers, schemaregistries/finalizers, users/finalizers, remoteclusters/finalizers]
    verbs: [update]
  # Such an API server, as on OpenShift, also requires delete to add an owner reference to a restored object.
  - apiGroups: [""]
    resources: [configmaps, serviceaccounts]
    verbs: [delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [delete]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [delete]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tlsroutes]
    verbs: [delete]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [delete]
  - apiGroups: [vltava.dev]
    resources: [connects]
    verbs: [delete]
  # Server-side apply needs create and patch, and the ownership check before it needs get.
  # delete: the StatefulSet of a drained broker after a scale-down, or of
  # workers whose volume templates must change before a volume exists.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  # delete: the Services of listeners and brokers that have been removed.
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch, create, patch, delete]
  # Routes for host-based listeners. They are deleted with their Services.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [get, create, patch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tlsroutes]
    verbs: [get, create, patch]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [get, create, patch]
  # OpenShift requires this to set or change the host of a Route.
  - apiGroups: [route.openshift.io]
    resources: [routes/custom-host]
    verbs: [create, update]
  # CAs, broker certificates and User credentials. The operator gets Secrets by name, and lists and watches only
  # those with its own labels.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update, patch, delete]
  # get: a cluster's identity is stored in a ConfigMap that outlives the Cluster.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [get, create, patch]
  # delete: only for a drained and removed broker under the Cluster's persistentVolumeClaimRetentionPolicy, to
  # replace a volume whose data is in sync elsewhere, or to change an unbound claim.
  # watch: to detect lost volumes.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  # Restricts access to secured brokers, to Connect workers that mount Secrets, and to workers of a RemoteCluster.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch, delete]
  # patch: labels a broker's pod with its zone and annotates approved evictions. delete: a pod
  # must be deleted to release its volume. create: tries a broker's next pod before stopping it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, create, patch, delete]
  {{- if eq $kind "ClusterRole" }}
  # Nodes are cluster-scoped, so a single-namespace operator has no zone awareness.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  {{- end }}
  {{- if include "vltava.webhook" $ }}
  # The chart creates it empty. The operator fills in the CA bundle and the broker selector.
  # get: to restore them if the object is replaced.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [{{ include "vltava.webhook" $ }}]
    verbs: [get, patch]
  {{- end }}
  # A Lease in each managed namespace identifies the operator installation that owns it.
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
  # list: only Events explain why a pod or volume is pending.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}
  {{- with $namespace }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "vltava.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "vltava.serviceAccount" $ }}
    namespace: {{ $.Release.Namespace }}
---
{{- end }}
# The leader election Lease{{ if include "vltava.webhook" . }}, and the webhook's certificate{{ end }}.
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
  # `kubectl vltava status` checks that the operator runs.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [vltava-installation]
    verbs: [get]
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
    resources: [clusters, topics, users, connects, connectors, streamsapps, rebalances, schemaregistries, schemas, remoteclusters, backups, scheduledbackups, restores, clusters/scale, connects/scale, connectors/scale, streamsapps/scale, schemaregistries/scale]
    verbs: [create, update, patch, delete, deletecollection]
