//! The types of release 0.1, for programs that are written against them. They do not grow, and
//! refuse what came later: that is in [`crate::cluster::resource`], where the fields are explained.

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
