//! Additional listeners, for external clients or other authentication methods.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::network::Peer;
use super::security::ListenerAuthentication;

/// A TLS listener. Changing its address or authentication triggers a rolling restart of the
/// brokers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Listener {
    /// Listener name, used in the names of its Services. Lowercase letters and digits only.
    #[schemars(length(min = 1, max = 11), regex(pattern = r"^[a-z][a-z0-9]*$"))]
    pub name: String,
    /// How the listener is exposed. `internal`: inside Kubernetes. `nodePort`: on a port of each
    /// broker's node. `loadBalancer`: through one load balancer per broker. `tlsRoute` and
    /// `ingress`: by host name, through a Gateway or Ingress controller with TLS passthrough.
    /// `portForward`: on localhost, using the commands in the status.
    #[serde(rename = "type")]
    pub type_: ListenerType,
    /// Port of the brokers and of the listener's Services.
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,
    /// Authentication method: a User's password (`scram`), a User's certificate (`tls`), or a
    /// signed token (`oauth`).
    #[serde(default)]
    pub authentication: ListenerAuthentication,
    /// Token validation settings for `authentication: oauth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<OAuth>,
    /// Secret with the `tls.crt` and `tls.key` that brokers present on this listener. Default: a
    /// certificate issued by the cluster CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub certificate_secret: Option<String>,
    /// Advertised host of each broker. `{id}` is replaced by the broker ID. Required for `tlsRoute`
    /// and `ingress`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub advertised_host: Option<String>,
    /// Advertised port of each broker. Default: the Service port, or 443 for `tlsRoute` and
    /// `ingress`. With `portForward`, the broker ID is added to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub advertised_port: Option<i32>,
    /// Bootstrap address. `host` is required for `tlsRoute` and `ingress`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap: Option<Endpoint>,
    /// Per-broker overrides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["id"]))]
    pub brokers: Vec<BrokerEndpoint>,
    /// Annotations for the listener's Services, TLSRoutes or Ingresses.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// The Gateway of a `tlsRoute` listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<GatewayRef>,
    /// IngressClass of an `ingress` listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub ingress_class_name: Option<String>,
    /// Peers allowed to connect, as in a NetworkPolicy. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub from: Vec<Peer>,
}

/// How clients reach the brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ListenerType {
    #[default]
    Internal,
    NodePort,
    LoadBalancer,
    TlsRoute,
    Ingress,
    PortForward,
}

/// One address of a listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Endpoint {
    /// The host that clients connect to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub host: Option<String>,
    /// The port that clients connect to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Node port of the Service. Default: allocated by Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
    /// Annotations in addition to the listener's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// The address of one broker on a listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct BrokerEndpoint {
    /// Broker ID.
    #[schemars(range(min = 0))]
    pub id: i32,
    /// The host that the broker advertises.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub host: Option<String>,
    /// The port that the broker advertises.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Node port of the Service. Default: allocated by Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
    /// Annotations in addition to the listener's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// A Gateway with a TLS listener in mode `Passthrough`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct GatewayRef {
    /// Name of the Gateway.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Namespace of the Gateway. Default: the Cluster's namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Name of the Gateway listener to attach to. Default: all compatible listeners.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// OAuth token validation settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct OAuth {
    /// URL of the issuer's JSON Web Key Set.
    #[schemars(length(min = 1, max = 2048), regex(pattern = r"^https?://"))]
    pub jwks_url: String,
    /// Required value of the `iss` claim.
    #[schemars(length(min = 1, max = 2048))]
    pub issuer: String,
    /// Value that the `aud` claim must contain.
    #[schemars(length(min = 1, max = 2048))]
    pub audience: String,
    /// The claim that names the user. Default: `sub`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub user_claim: Option<String>,
}
