//! The types of release 0.1, for programs that are written against them. They do not grow, and refuse what came later: that is in
//! [`super::resource`], where the fields are explained.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::{Brokers, ClusterRebalance, ClusterStatus, resource};
use crate::config;

super::kind::cluster! {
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

/// There is one definition of the kind, whichever type is asked for it.
impl JsonSchema for ClusterSpec {
    fn schema_name() -> Cow<'static, str> {
        resource::ClusterSpec::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        resource::ClusterSpec::json_schema(generator)
    }
}
