//! The types of release 0.1, for programs that are written against them. They do not grow, and refuse what came later: that is in
//! [`super::resource`], where the fields are explained.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::{ConnectorState, ConnectorStatus, resource};
use crate::common::{LocalRef, one};
use crate::config;

super::kind::connector! {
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

/// There is one definition of the kind, whichever type is asked for it.
impl JsonSchema for ConnectorSpec {
    fn schema_name() -> Cow<'static, str> {
        resource::ConnectorSpec::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        resource::ConnectorSpec::json_schema(generator)
    }
}
