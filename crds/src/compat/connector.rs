//! The types of release 0.1, which reject later fields. See [`crate::connector::resource`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, one};
use crate::config;
use crate::connector::{ConnectorState, ConnectorStatus, resource};

crate::connector::kind::connector! {
    pub struct ConnectorSpec {
        pub connect_ref: LocalRef,
        pub class: String,
        #[serde(default = "one")]
        pub tasks_max: i32,
        #[serde(default)]
        pub state: ConnectorState,
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        pub config: BTreeMap<String, String>,
    }
}

same_schema!(ConnectorSpec);
