//! `groupByKey`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Groups a stream by its existing key. Repartitions only if an earlier step changed the key. It
/// has no settings: write `{}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct GroupByKey {}
