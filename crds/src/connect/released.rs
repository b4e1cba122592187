//! The types of release 0.1, for programs that are written against them. They do not grow, and refuse what came later: that is in
//! [`super::resource`], where the fields are explained.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::{ConnectStatus, resource};
use crate::common::{LocalRef, Resources, Storage, one};
use crate::config;

super::kind::connect! {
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

/// There is one definition of the kind, whichever type is asked for it.
impl JsonSchema for ConnectSpec {
    fn schema_name() -> Cow<'static, str> {
        resource::ConnectSpec::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        resource::ConnectSpec::json_schema(generator)
    }
}
