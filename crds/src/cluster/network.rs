//! Who may connect to the brokers.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The NetworkPolicy of the brokers. Once the mode is `required`, only brokers and the operator reach port 9092.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct NetworkRules {
    /// Who may connect to the listeners `scram` and `mtls`, beside the operator's workers. Default: everybody. On the way back from
    /// `required`, peers that are named here also reach port 9092, where they may do everything without a login.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub clients_from: Vec<Peer>,
    /// Who may connect to the admin port to read metrics, beside brokers and the operator. Default: everybody while the mode is `required`,
    /// when all else on that port needs a login. On the way back only peers that are named here are admitted, and they need no login.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub metrics_from: Vec<Peer>,
}

/// Pods or addresses, as in a NetworkPolicy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Peer {
    /// Namespaces. Default: that of the Cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace_selector: Option<Selector>,
    /// Pods in those namespaces. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_selector: Option<Selector>,
    /// Addresses, instead of the selectors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip_block: Option<IpBlock>,
}

/// Selects by labels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Selector {
    /// Labels that must all be there. Without any, everything is selected.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub match_labels: BTreeMap<String, String>,
}

/// A range of addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct IpBlock {
    /// The range, such as `10.1.0.0/16`.
    #[schemars(length(min = 1, max = 64))]
    pub cidr: String,
}
