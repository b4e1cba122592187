//! The types of release 0.1, for programs that are written against them. They do not grow, and refuse what came later: that is in
//! [`super::resource`], where the fields are explained.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::{Acl, AuthenticationType, Quotas, resource};
use crate::common::LocalRef;
use crate::condition::Condition;

super::kind::user! {
    pub struct UserSpec {
        pub cluster_ref: LocalRef,
        pub authentication: Authentication,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub acls: Vec<Acl>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub quotas: Option<Quotas>,
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Authentication {
    #[serde(rename = "type")]
    pub type_: AuthenticationType,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UserStatus {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
}

/// There is one definition of the kind, whichever type is asked for it.
impl JsonSchema for UserSpec {
    fn schema_name() -> Cow<'static, str> {
        resource::UserSpec::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        resource::UserSpec::json_schema(generator)
    }
}

impl JsonSchema for UserStatus {
    fn schema_name() -> Cow<'static, str> {
        resource::UserStatus::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        resource::UserStatus::json_schema(generator)
    }
}
