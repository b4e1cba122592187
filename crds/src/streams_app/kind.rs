//! CRD metadata: names, printer columns and object-level validation rules.

/// Derives `StreamsApp` from the current or the release 0.1 `StreamsAppSpec`.
macro_rules! streams_app {
    ($($spec:tt)*) => {
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, kube::CustomResource)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[kube(
            group = "vltava.dev",
            version = "v1alpha1",
            kind = "StreamsApp",
            namespaced,
            status = "StreamsAppStatus",
            derive = "PartialEq",
            shortname = "vsa",
            category = "vltava",
            doc = "A Kafka Streams application: it reads topics, processes their records with SQL or step by step with CEL expressions, and writes topics. Its state is kept in volumes and in changelog topics. Deleting it stops the workers.",
            scale(
                spec_replicas_path = ".spec.replicas",
                status_replicas_path = ".status.replicas",
                label_selector_path = ".status.selector"
            ),
            printcolumn(
                name = "Ready",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].status",
                description = "Whether all workers are running the current spec."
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
                description = "Cluster that the application reads and writes."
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
                name = "Lag",
                type_ = "integer",
                json_path = ".status.lag",
                description = "Records that are still to be read."
            ),
            printcolumn(
                name = "Lag-Seconds",
                type_ = "integer",
                json_path = ".status.consumerLag.seconds",
                description = "Age of the first unconsumed record."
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
        #[kube(validation = crate::rules::workload_name("StreamsApp"))]
        #[kube(validation = crate::rules::fixed_ref("selector", "clusterRef", "clusterRef cannot be changed once the workers exist: offsets and state live in the cluster; create another StreamsApp instead"))]
        #[kube(validation = crate::rules::fixed_text("selector", "applicationId", "applicationId cannot be changed once the workers exist: offsets and state belong to it; create another StreamsApp instead"))]
        #[kube(validation = crate::rules::immutable_runtime("StreamsApp"))]
        #[kube(validation = crate::rules::fixed_storage_class("storage"))]
        #[kube(validation = kube::core::Rule::new("size(self.metadata.name) <= 40").message("the name of a StreamsApp has at most 40 characters: the names of its pods and volumes \
         are derived from it"))]
        $($spec)*

        impl StreamsApp {
            /// Returns the Kafka Streams `application.id`.
            #[must_use]
            pub fn application_id(&self) -> &str {
                match (&self.spec.application_id, &self.metadata.name) {
                    (Some(id), _) | (None, Some(id)) => id,
                    (None, None) => "",
                }
            }
        }
    };
}

pub(crate) use streams_app;
