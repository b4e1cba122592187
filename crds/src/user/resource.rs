//! The resource as it is today.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::access::TOPIC_PATTERN;
use super::{Acl, AuthenticationType, Quotas};
use crate::common::LocalRef;
use crate::condition::Condition;

/// Annotation: each new value gives the user a new password or certificate, once.
pub const ROTATE: &str = "vltava.dev/rotate";

super::kind::user! {
    /// What the user should be.
    #[derive(JsonSchema)]
    #[non_exhaustive]
    pub struct UserSpec {
        /// Cluster that knows the user.
        pub cluster_ref: ClusterRef,
        /// How the user proves who it is.
        pub authentication: Authentication,
        /// Listener whose address the Secret has. Default: `scram` or `mtls`, for clients inside Kubernetes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 63))]
        pub listener: Option<String>,
        /// Topics that the user may read. A `*` at the end stands for all names that begin so.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
        pub reads: Vec<String>,
        /// Topics that the user may write, named as in `reads`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
        pub writes: Vec<String>,
        /// Consumer group that the user may join and commit offsets for, named as in `reads`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 249))]
        pub group: Option<String>,
        /// The `transactional.id` that the user's producers may have, named as in `reads`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 249))]
        pub transactional_id: Option<String>,
        /// Further rights, as Kafka's ACLs. Those that the spec does not give are taken away.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 4096))]
        pub acls: Vec<Acl>,
        /// How much the user may use. Default: no limit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub quotas: Option<Quotas>,
        /// When the user gets a new password, and how long the old one works then.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub rotation: Option<Rotation>,
    }
}

impl UserSpec {
    /// A user of a cluster in its own namespace, without rights.
    #[must_use]
    pub fn new(cluster: &str, type_: AuthenticationType) -> Self {
        Self {
            cluster_ref: ClusterRef { name: cluster.to_owned(), namespace: None },
            authentication: Authentication { type_, password_secret: None },
            listener: None,
            reads: Vec::new(),
            writes: Vec::new(),
            group: None,
            transactional_id: None,
            acls: Vec::new(),
            quotas: None,
            rotation: None,
        }
    }
}

/// A Cluster in any namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterRef {
    /// Name of the Cluster.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Its namespace. Default: the User's. A Cluster in another one must have the User's in `security.userNamespaces`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9-]+$"))]
    pub namespace: Option<String>,
}

/// How a user proves who it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Authentication {
    /// `scram-sha-512` and `scram-sha-256` use a password, `tls` a client certificate.
    #[serde(rename = "type")]
    pub type_: AuthenticationType,
    /// Name of another Secret, whose key `password` has the password. Default: the operator makes one up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    pub password_secret: Option<String>,
}

/// When a user gets a new password.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Rotation {
    /// Age at which a password or certificate that the operator has made is replaced. Default: a password stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3650))]
    pub max_age_days: Option<i32>,
    /// How long the previous password works after the Secret has the new one. Default: a day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 31_536_000))]
    pub overlap_seconds: Option<i32>,
}

/// What the user is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct UserStatus {
    /// The `metadata.generation` that this status speaks of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// The user as ACLs and the audit log name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The Secret that has all that a client needs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binding: Option<LocalRef>,
    /// When the Secret got its password or certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued_at: Option<String>,
    /// Until when the previous password works too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_valid_until: Option<String>,
}
