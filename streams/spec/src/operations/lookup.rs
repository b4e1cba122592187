//! `lookup`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{AppSpec, Cel, Duration, Name, Operation};

/// Enriches each record of a stream with the result of an HTTP request or a SQL query. Requests run
/// concurrently, and records keep their order. Records wait while the server is unavailable.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Lookup {
    /// An HTTP endpoint that returns JSON. Set either `http` or `sql`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<Box<HttpLookup>>,
    /// A query of PostgreSQL, MySQL or MariaDB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sql: Option<Box<SqlLookup>>,
    /// CEL expressions for the parameters of the URL or the query, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub params: BTreeMap<String, Cel>,
    /// CEL expression for the new value, over `key`, `value` and `result`. `result` is null if
    /// nothing was found.
    pub value: Cel,
    /// Name of a Secret whose key `lookup.credentials` has `USER:PASSWORD` for `sql`, or a header
    /// value such as `Bearer TOKEN` for `http`. Outside Kubernetes, set an environment variable:
    /// `VLTAVA_LOOKUP_SHOP_DB` for the name `shop-db`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials_secret: Option<Name>,
    /// Reuses results for equal parameters. Default: each record sends its own request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cache: Option<LookupCache>,
    /// Time limit of one attempt, including connecting. Default: `10s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Duration>,
    /// Number of retries after which the record goes to the error handler. Default: unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub retries: Option<i32>,
    /// Maximum concurrent requests of this step in each worker. Default: 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 256))]
    pub concurrency: Option<i32>,
}

/// The HTTP request of a lookup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct HttpLookup {
    /// URL, with `{name}` for each parameter in its path or query. Values are percent-encoded.
    #[schemars(length(min = 1, max = 2048))]
    pub url: String,
    /// CEL expression for a JSON body, which makes the request a POST. Default: a GET.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Cel>,
    /// Constant headers. Use `credentialsSecret` for a confidential one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub headers: BTreeMap<String, String>,
    /// Name of the header that carries the credentials. Default: `Authorization`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 256))]
    pub credentials_header: Option<String>,
}

/// The SQL query of a lookup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct SqlLookup {
    /// JDBC URL without a password, such as `jdbc:postgresql://db:5432/shop`.
    #[schemars(length(min = 1, max = 2048))]
    pub url: String,
    /// A `SELECT` statement, with `:name` for each parameter.
    #[schemars(length(min = 1, max = 16_384))]
    pub query: String,
    /// Makes `result` a list of rows. Default: `result` is one row, and a second fails the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub all_rows: Option<bool>,
}

/// The cache of a lookup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct LookupCache {
    /// How long a result is reused, such as `5m`. This includes the result that nothing was found.
    pub ttl: Duration,
    /// Memory limit in each worker. The least recently used results are evicted. Default: 32 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_bytes: Option<i64>,
}

impl Lookup {
    /// Returns the environment variable in which workers find the credentials. Its prefix is fixed,
    /// so that an app cannot read unrelated variables.
    pub fn credentials_variable(&self) -> Option<String> {
        let secret = self.credentials_secret.as_ref()?;
        Some(format!("VLTAVA_LOOKUP_{}", secret.to_ascii_uppercase().replace('-', "_")))
    }
}

impl AppSpec {
    /// Returns the names of the Secrets that lookups use, by their environment variables.
    pub fn lookup_secrets(&self) -> BTreeMap<String, String> {
        let steps = self.pipelines.iter().flat_map(|pipeline| &pipeline.steps);
        let secrets = steps.filter_map(|step| {
            let Operation::Lookup(lookup) = &step.operation else { return None };
            Some((lookup.credentials_variable()?, lookup.credentials_secret.as_ref()?.to_string()))
        });
        secrets.collect()
    }
}
