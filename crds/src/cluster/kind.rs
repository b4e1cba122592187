//! CRD metadata: names, printer columns and object-level validation rules.

/// Derives `Cluster` from the current or the release 0.1 `ClusterSpec`.
macro_rules! cluster {
    ($($spec:tt)*) => {
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, kube::CustomResource)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[kube(
            group = "vltava.dev",
            version = "v1alpha1",
            kind = "Cluster",
            namespaced,
            status = "ClusterStatus",
            derive = "PartialEq",
            shortname = "vcl",
            category = "vltava",
            doc = "A Kafka-compatible cluster: brokers with their volumes, configuration and \
             addresses. Deleting it stops the brokers and retains their volumes; a Cluster of \
             the same name reuses them. Changing the annotation `vltava.dev/restart` restarts \
             the brokers one at a time, when it is safe: `kubectl annotate clusters.vltava.dev \
             demo --field-manager=vltava --overwrite vltava.dev/restart=\"$(date)\"`. \
             So does `kubectl rollout restart` \
             of their StatefulSets, while the operator runs. The annotation \
             `vltava.dev/keep-features` keeps feature levels unchanged after an upgrade, so that \
             you can downgrade to the older image.",
            scale(
                spec_replicas_path = ".spec.brokers.replicas",
                status_replicas_path = ".status.replicas",
                label_selector_path = ".status.selector"
            ),
            printcolumn(
                name = "Ready",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].status",
                description = "Whether all brokers are ready and match the spec."
            ),
            printcolumn(
                name = "Status",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
                description = "Reason of the Ready condition."
            ),
            printcolumn(
                name = "Brokers",
                type_ = "integer",
                json_path = ".spec.brokers.replicas",
                description = "Desired number of brokers, excluding pools."
            ),
            printcolumn(
                name = "Up",
                type_ = "integer",
                json_path = ".status.readyReplicas",
                description = "Brokers that are ready."
            ),
            printcolumn(
                name = "Version",
                type_ = "string",
                json_path = ".status.version",
                description = "Version that the brokers report."
            ),
            printcolumn(
                name = "Security",
                type_ = "string",
                json_path = ".status.security.mode",
                description = "Security mode; empty if clients need no authentication."
            ),
            printcolumn(
                name = "Bootstrap",
                type_ = "string",
                json_path = ".status.bootstrap",
                description = "Address for clients."
            ),
            printcolumn(
                name = "Restore point",
                type_ = "date",
                json_path = ".status.archive.newestRestorePoint",
                description = "Age of the newest complete restore point; empty without an archive."
            ),
            printcolumn(
                name = "Role",
                type_ = "string",
                json_path = ".status.standby.role",
                description = "Role in a pair of clusters; empty without spec.standby."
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
        #[kube(validation = crate::rules::workload_name("Cluster"))]
        #[kube(validation = crate::rules::fixed_storage_class("brokers.storage"))]
        #[kube(validation = crate::cluster::pool::at_least_one_broker())]
        #[kube(validation = kube::core::Rule::new("size(self.metadata.name) <= 40").message("the name of a Cluster has at most 40 characters: the names of its pods and volumes are derived from it"))]
        $($spec)*
    };
}

pub(crate) use cluster;
