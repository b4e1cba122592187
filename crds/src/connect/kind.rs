//! CRD metadata: names, printer columns and object-level validation rules.

/// Derives `Connect` from the current or the release 0.1 `ConnectSpec`.
macro_rules! connect {
    ($($spec:tt)*) => {
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, kube::CustomResource)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[kube(
            group = "vltava.dev",
            version = "v1alpha1",
            kind = "Connect",
            namespaced,
            status = "ConnectStatus",
            derive = "PartialEq",
            shortname = "vc",
            category = "vltava",
            doc = "A group of Connect workers, which run Connectors. Deleting it stops the workers and keeps their volumes.",
            scale(
                spec_replicas_path = ".spec.replicas",
                status_replicas_path = ".status.replicas",
                label_selector_path = ".status.selector"
            ),
            printcolumn(
                name = "Ready",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].status",
                description = "Whether all workers are ready and match the spec."
            ),
            printcolumn(
                name = "Status",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
                description = "Reason of the Ready condition."
            ),
            printcolumn(
                name = "Cluster",
                type_ = "string",
                json_path = ".spec.clusterRef.name",
                description = "Cluster that the workers use."
            ),
            printcolumn(
                name = "Workers",
                type_ = "integer",
                json_path = ".spec.replicas",
                description = "Desired number of workers."
            ),
            printcolumn(
                name = "Up",
                type_ = "integer",
                json_path = ".status.readyReplicas",
                description = "Workers that are ready."
            ),
            printcolumn(
                name = "REST",
                type_ = "string",
                json_path = ".status.url",
                description = "Address of the REST API.",
                priority = 1
            ),
            printcolumn(
                name = "Age",
                type_ = "date",
                json_path = ".metadata.creationTimestamp",
                description = "Time since the object was created."
            ),
            printcolumn(
                name = "Message",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].message",
                description = "Message of the Ready condition."
            )
        )]
        #[kube(validation = crate::rules::workload_name("Connect"))]
        #[kube(validation = crate::rules::fixed_ref("selector", "clusterRef", "clusterRef cannot be changed once the workers exist: connectors and their offsets live in the cluster; create another Connect instead"))]
        #[kube(validation = crate::rules::immutable_runtime("Connect"))]
        #[kube(validation = kube::core::Rule::new("!has(self.spec.plugins) || size(self.spec.plugins) == 0 || has(self.spec.runtime) && self.spec.runtime == 'kafka'").message("plugins need Java workers: create a Connect with runtime: kafka").field_path(".spec.plugins"))]
        #[kube(validation = crate::rules::fixed_storage_class("storage"))]
        #[kube(validation = kube::core::Rule::new("size(self.metadata.name) <= 40").message("the name of a Connect has at most 40 characters: the names of its pods and volumes are derived from it"))]
        $($spec)*
    };
}

pub(crate) use connect;
