//! What Kubernetes knows of the kind beside its spec: names, columns, and rules of the whole object.

pub(crate) const FIXED_CLUSTER: &str =
    "clusterRef cannot be changed once the cluster knows the user: create another User instead";

/// Makes `User` of a `UserSpec`: of today's, and of that of release 0.1.
macro_rules! user {
    ($($spec:tt)*) => {
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, kube::CustomResource)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[kube(
            group = "vltava.dev",
            version = "v1alpha1",
            kind = "User",
            namespaced,
            status = "UserStatus",
            derive = "PartialEq",
            shortname = "vu",
            category = "vltava",
            doc = "A user of a Cluster: how it proves who it is, what it may do, and how much. A Secret of the same name has all that a client needs. Deleting it revokes its password, rights and quotas.",
            printcolumn(
                name = "Ready",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].status",
                description = "Whether the user is as the spec asks."
            ),
            printcolumn(
                name = "Status",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
                description = "Why, in a word."
            ),
            printcolumn(
                name = "Cluster",
                type_ = "string",
                json_path = ".spec.clusterRef.name",
                description = "Cluster that knows the user."
            ),
            printcolumn(
                name = "Authentication",
                type_ = "string",
                json_path = ".spec.authentication.type",
                description = "How the user proves who it is."
            ),
            printcolumn(
                name = "Age",
                type_ = "date",
                json_path = ".metadata.creationTimestamp",
                description = "Since the object was created."
            ),
            printcolumn(
                name = "Message",
                type_ = "string",
                json_path = ".status.conditions[?(@.type==\"Ready\")].message",
                description = "Why, for people."
            )
        )]
        #[kube(validation = crate::rules::fixed_ref("principal", "clusterRef", crate::user::kind::FIXED_CLUSTER))]
        #[kube(validation = crate::rules::fixed("principal", "clusterRef", &crate::rules::same_text("clusterRef.__namespace__"), crate::user::kind::FIXED_CLUSTER))]
        $($spec)*
    };
}

pub(crate) use user;
