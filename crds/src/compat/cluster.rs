//! The types of release 0.1, which reject later fields. See [`crate::cluster::resource`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cluster::{Brokers, ClusterRebalance, ClusterStatus, resource};
use crate::config;

crate::cluster::kind::cluster! {
    pub struct ClusterSpec {
        #[serde(default)]
        pub brokers: Brokers,
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        pub config: BTreeMap<String, String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub rebalance: Option<ClusterRebalance>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub image: Option<String>,
    }
}

same_schema!(ClusterSpec);
