//! How a Cluster is protected.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::network::NetworkRules;

/// Encryption, authentication and authorization.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Security {
    /// Who is let in. `disabled`: everybody, without TLS. `optional`: also Users, with TLS and their ACLs. `required`: only those. Each step
    /// restarts the brokers, one at a time. Default: `required` for a new cluster; one that exists stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<SecurityMode>,
    /// Other namespaces whose Users may name this Cluster. Whoever can create a User there can give it any right.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 63)), extend("x-kubernetes-list-type" = "set"))]
    pub user_namespaces: Vec<String>,
    /// Principals that may do everything, such as `User:admin`. A change restarts the brokers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 6, max = 512), regex(pattern = r"^User:[^;]+$")), extend("x-kubernetes-list-type" = "set"))]
    pub super_users: Vec<String>,
    /// The certificate authority that signs for brokers, workers and Users. Default: the operator makes one. A new value of the Cluster's
    /// annotation `vltava.dev/renew-authority` renews it, and one of `vltava.dev/replace-authority` replaces it by one with another key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<AuthoritySpec>,
    /// Who may connect to the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<NetworkRules>,
}

/// The certificate authority of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct AuthoritySpec {
    /// A Secret with the authority's `tls.crt` and `tls.key`, such as one of cert-manager. When it changes, the cluster follows. The
    /// annotations that renew and replace an authority have no effect on this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub secret_name: Option<String>,
    /// Seconds that applications get to read their Secrets again, in each of the two phases of a replacement. Default: 86400, a day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub overlap_seconds: Option<i32>,
}

/// Who is let in.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "camelCase")]
pub enum SecurityMode {
    Disabled,
    Optional,
    Required,
}

/// How clients are let in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SecurityStatus {
    /// The mode that all brokers have reached. On the way to `disabled` it says so first, so that clients and workers change over.
    pub mode: SecurityMode,
    /// The listeners that all brokers serve.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub listeners: Vec<ListenerStatus>,
    /// The certificate authority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<AuthorityStatus>,
}

/// The certificate authority of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct AuthorityStatus {
    /// The ConfigMap whose `ca.crt` clients trust.
    pub config_map: String,
    /// The common name of the authority that signs.
    pub name: String,
    /// When its certificate ends.
    pub not_after: String,
    /// When the brokers' certificate ends.
    pub brokers_not_after: String,
    /// `Stable`; or, during a replacement, `Trusting` while everybody learns to trust the new authority, and `Issuing` while it signs
    /// all certificates anew.
    pub phase: String,
    /// What a replacement waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
}

/// A listener that clients can use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatus {
    /// Its name. Every protected cluster has `scram` and `mtls`, for clients inside Kubernetes.
    pub name: String,
    /// How clients prove who they are.
    pub authentication: ListenerAuthentication,
    /// The value of `bootstrap.servers`.
    pub bootstrap: String,
    /// The commands that must run for a `portForward` listener.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
}

/// How the clients of a listener prove who they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ListenerAuthentication {
    #[default]
    Scram,
    Tls,
    Oauth,
}
