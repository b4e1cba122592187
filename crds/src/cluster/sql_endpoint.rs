//! The PostgreSQL endpoint of a cluster.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::{LocalRef, Resources, one};
use crate::pod::PodSettings;

/// Port of the PostgreSQL protocol, in the pods and in their Service.
pub const PORT: u16 = 5432;
/// Kind of the documents in which the operator passes an app's SQL to the endpoint and the console.
/// It is not a Kubernetes resource.
pub const DEFINITIONS_KIND: &str = "SqlDefinitions";

const SIZE_PATTERN: &str = r"^[1-9][0-9]{0,5}(Ki|Mi|Gi)$";

/// A read-only PostgreSQL endpoint for topics and views. It has no credentials, and reads with
/// those of the user who logs in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct SqlEndpoint {
    /// Number of instances.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100))]
    pub replicas: i32,
    /// Name of a listener that verifies tokens, which users then enter instead of SCRAM passwords.
    /// It needs `authentication: oauth`, the type `internal` or `clusterIP`, and TLS with a
    /// certificate of the cluster CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 11))]
    pub token_listener: Option<String>,
    /// The SchemaRegistry for records in Avro, Protobuf and JSON Schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_registry_ref: Option<LocalRef>,
    /// Limits on the queries of each instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<QueryLimits>,
    /// Whether to log the text of each statement, which can contain personal data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub log_statements: bool,
    /// CPU and memory of each instance. A memory limit must be at least `limits.queries` times
    /// `limits.queryMemory`, plus `limits.indexMemory` and 256Mi. Default: requests of 100m and
    /// 256Mi, and that sum as the memory limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    /// Container image of the instances. Default: the operator's default image at the time they
    /// were created, so upgrading the operator does not restart them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Labels, placement and other settings of the pods. Of the Cluster's `spec.pod`, only
    /// `imagePullSecrets` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodSettings>,
}

/// Limits on queries. A query that exceeds one fails with an error that names it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct QueryLimits {
    /// Memory of one query, in `Ki`, `Mi` or `Gi`. Default: `128Mi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8), regex(pattern = SIZE_PATTERN))]
    pub query_memory: Option<String>,
    /// Duration of one query, in seconds. Default: 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 604_800))]
    pub timeout_seconds: Option<i32>,
    /// Size of one query's result, in `Ki`, `Mi` or `Gi`. Default: `1Gi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8), regex(pattern = SIZE_PATTERN))]
    pub result_size: Option<String>,
    /// Number of concurrent queries. Default: 16.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1024))]
    pub queries: Option<i32>,
    /// Number of concurrent queries of one user. Default: 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1024))]
    pub queries_per_user: Option<i32>,
    /// Memory of the indexes for lookups by key, in `Ki`, `Mi` or `Gi`. Default: `256Mi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8), regex(pattern = SIZE_PATTERN))]
    pub index_memory: Option<String>,
}

/// [`QueryLimits`] as numbers, with the defaults applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EffectiveLimits {
    /// Memory of one query.
    pub query_memory_bytes: u64,
    /// Duration of one query.
    pub timeout_seconds: u32,
    /// Size of one query's result.
    pub result_bytes: u64,
    /// Number of concurrent queries.
    pub queries: u32,
    /// Number of concurrent queries of one user.
    pub queries_per_user: u32,
    /// Memory of the indexes for lookups by key.
    pub index_memory_bytes: u64,
}

impl Default for EffectiveLimits {
    fn default() -> Self {
        Self {
            query_memory_bytes: 128 << 20,
            timeout_seconds: 300,
            result_bytes: 1 << 30,
            queries: 16,
            queries_per_user: 8,
            index_memory_bytes: 256 << 20,
        }
    }
}

/// A field of [`QueryLimits`] with a value that its schema does not allow.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("spec.sql.limits.{field} must be {expected}")]
pub struct InvalidLimit {
    field: &'static str,
    expected: &'static str,
}

impl SqlEndpoint {
    /// Returns the limits that apply.
    ///
    /// # Errors
    /// If a limit is malformed or not positive.
    pub fn effective_limits(&self) -> Result<EffectiveLimits, InvalidLimit> {
        let default = EffectiveLimits::default();
        let Some(spec) = &self.limits else { return Ok(default) };
        let size = |field, text: &Option<String>, default| {
            let bytes = text.as_deref().map_or(Some(default), parse_size);
            bytes.ok_or(InvalidLimit { field, expected: "a size such as 256Mi" })
        };
        let count = |field, number: Option<i32>, default| {
            let count = number.map_or(Some(default), |number| u32::try_from(number).ok());
            count.filter(|count| *count > 0).ok_or(InvalidLimit { field, expected: "at least 1" })
        };
        Ok(EffectiveLimits {
            query_memory_bytes: size(
                "queryMemory",
                &spec.query_memory,
                default.query_memory_bytes,
            )?,
            timeout_seconds: count(
                "timeoutSeconds",
                spec.timeout_seconds,
                default.timeout_seconds,
            )?,
            result_bytes: size("resultSize", &spec.result_size, default.result_bytes)?,
            queries: count("queries", spec.queries, default.queries)?,
            queries_per_user: count(
                "queriesPerUser",
                spec.queries_per_user,
                default.queries_per_user,
            )?,
            index_memory_bytes: size(
                "indexMemory",
                &spec.index_memory,
                default.index_memory_bytes,
            )?,
        })
    }
}

/// Parses a positive number of `Ki`, `Mi` or `Gi` into bytes.
#[must_use]
pub fn parse_size(text: &str) -> Option<u64> {
    let units = [("Ki", 1 << 10), ("Mi", 1 << 20), ("Gi", 1 << 30)];
    let (number, unit_bytes) =
        units.into_iter().find_map(|(unit, bytes)| Some((text.strip_suffix(unit)?, bytes)))?;
    number.parse::<u64>().ok().filter(|number| *number > 0)?.checked_mul(unit_bytes)
}

/// Observed state of the PostgreSQL endpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct SqlEndpointStatus {
    /// Whether all instances are up to date and serving. The Cluster's conditions cover only the
    /// brokers.
    #[serde(default)]
    pub ready: bool,
    /// Human-readable details.
    #[serde(default)]
    pub message: String,
    /// Address inside Kubernetes, as `host:port`. Absent if the instances listen only on loopback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Number of ready instances.
    #[serde(default)]
    pub ready_replicas: i32,
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn limits(limits: &Value) -> Result<EffectiveLimits, InvalidLimit> {
        serde_json::from_value::<SqlEndpoint>(json!({"limits": limits})).unwrap().effective_limits()
    }

    #[test]
    fn omitted_limits_keep_their_defaults() {
        let expected =
            EffectiveLimits { query_memory_bytes: 2 << 30, queries: 3, ..Default::default() };
        assert_eq!(limits(&json!({"queryMemory": "2Gi", "queries": 3})), Ok(expected));
    }

    #[test]
    fn invalid_limit_error_names_the_field() {
        for size in ["", "Mi", "0Mi", "-1Mi", "1.5Gi", "64", "64MB", "99999999999999999Gi"] {
            let error = limits(&json!({"resultSize": size})).unwrap_err();
            assert_eq!(
                error.to_string(),
                "spec.sql.limits.resultSize must be a size such as 256Mi"
            );
        }
        for count in [0, -1] {
            let error = limits(&json!({"queries": count})).unwrap_err();
            assert_eq!(error.to_string(), "spec.sql.limits.queries must be at least 1");
        }
    }
}
