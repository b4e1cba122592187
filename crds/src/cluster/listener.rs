//! Further listeners of a Cluster: for clients outside Kubernetes, or with another way to log in.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::network::Peer;
use super::security::ListenerAuthentication;

/// A listener. Each has TLS. A change of an address or of the way to log in restarts the brokers, one at a time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Listener {
    /// Its name, from which those of its Services grow: lower case letters and digits.
    #[schemars(length(min = 1, max = 11), regex(pattern = r"^[a-z][a-z0-9]*$"))]
    pub name: String,
    /// How clients reach the brokers. `internal`: inside Kubernetes. `nodePort`: at a port of each broker's node. `loadBalancer`: by a
    /// load balancer for each broker. `tlsRoute` and `ingress`: by host names, through one Gateway or Ingress controller that passes TLS
    /// through. `portForward`: at localhost, by the commands that the status shows.
    #[serde(rename = "type")]
    pub type_: ListenerType,
    /// The port on which the brokers listen, and that of its Services.
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,
    /// How clients prove who they are: by a User's password (`scram`) or certificate (`tls`), or by a signed token (`oauth`).
    #[serde(default)]
    pub authentication: ListenerAuthentication,
    /// Whose tokens are accepted, with `authentication: oauth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<OAuth>,
    /// A Secret with `tls.crt` and `tls.key` that the brokers present on this listener. Default: a certificate of the cluster's authority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub certificate_secret: Option<String>,
    /// The host under which clients find a broker; `{id}` stands for its id. `tlsRoute` and `ingress` need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub advertised_host: Option<String>,
    /// The port under which clients find a broker. Default: that of its Service, and 443 for `tlsRoute` and `ingress`. With
    /// `portForward` the broker's id is added to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub advertised_port: Option<i32>,
    /// The address that clients begin with. `tlsRoute` and `ingress` need its `host`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap: Option<Endpoint>,
    /// What differs for single brokers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["id"]))]
    pub brokers: Vec<BrokerEndpoint>,
    /// Annotations of its Services, or of its TLSRoutes or Ingresses.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// The Gateway of a `tlsRoute` listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<GatewayRef>,
    /// The class of the Ingresses of an `ingress` listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub ingress_class_name: Option<String>,
    /// Who may connect, as in a NetworkPolicy. Default: everybody.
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
    /// The node port of its Service. Default: Kubernetes chooses one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
    /// Annotations beside those of the listener.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// The address of one broker on a listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct BrokerEndpoint {
    /// Id of the broker.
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
    /// The node port of its Service. Default: Kubernetes chooses one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
    /// Annotations beside those of the listener.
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
    /// Its namespace. Default: that of the Cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Which of its listeners is meant. Default: each that fits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// Whose tokens are accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct OAuth {
    /// Where the issuer publishes the keys that sign its tokens.
    #[schemars(length(min = 1, max = 2048), regex(pattern = r"^https?://"))]
    pub jwks_url: String,
    /// The claim `iss` that a token must have.
    #[schemars(length(min = 1, max = 2048))]
    pub issuer: String,
    /// A value that the claim `aud` of a token must have.
    #[schemars(length(min = 1, max = 2048))]
    pub audience: String,
    /// The claim that names the user. Default: `sub`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub user_claim: Option<String>,
}
