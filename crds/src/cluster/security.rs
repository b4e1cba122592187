//! How a Cluster is protected.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Encryption, authentication and authorization.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Security {
    /// Who is let in. Default: `required` for a new cluster; one that exists stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<SecurityMode>,
    /// Other namespaces whose Users may name this Cluster. Whoever can create a User there can give it any right.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 63)), extend("x-kubernetes-list-type" = "set"))]
    pub user_namespaces: Vec<String>,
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
    /// The mode that all brokers have reached.
    pub mode: SecurityMode,
    /// The listeners that all brokers serve.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub listeners: Vec<ListenerStatus>,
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
}

/// How the clients of a listener prove who they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ListenerAuthentication {
    #[default]
    Scram,
    Tls,
}
