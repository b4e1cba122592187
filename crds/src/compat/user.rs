//! The types of release 0.1, which reject later fields. See [`crate::user::resource`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::LocalRef;
use crate::condition::Condition;
use crate::user::{Acl, AuthenticationType, Quotas, resource};

crate::user::kind::user! {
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

same_schema!(UserSpec);

same_schema!(UserStatus);
