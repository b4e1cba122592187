//! The types of release 0.1, which reject later fields. See [`crate::connect::resource`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, Resources, Storage, one};
use crate::config;
use crate::connect::{ConnectStatus, resource};

crate::connect::kind::connect! {
    pub struct ConnectSpec {
        pub cluster_ref: LocalRef,
        #[serde(default = "one")]
        pub replicas: i32,
        #[serde(default)]
        pub storage: Storage,
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        pub config: BTreeMap<String, String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub image: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
    }
}

same_schema!(ConnectSpec);
