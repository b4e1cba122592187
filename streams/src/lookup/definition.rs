//! A compiled lookup step. It has no credentials and no connections.

use super::backend::MAX_RESPONSE_BYTES;
use super::{Backend, HttpEndpoint, SqlDriver, SqlUse};
use app_spec::operations::SqlLookup;
use std::time::Duration;

#[derive(Debug)]
pub(crate) struct Definition {
    pub name: String,
    /// Path in the spec.
    pub path: String,
    pub endpoint: Endpoint,
    /// The names of the parameters, sorted.
    pub params: Vec<String>,
    pub credentials_variable: Option<String>,
    pub policy: Policy,
}

#[derive(Debug)]
pub(crate) enum Endpoint {
    Http(Box<HttpEndpoint>),
    Sql(Box<SqlLookup>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Policy {
    pub timeout: Duration,
    /// `None` for no limit.
    pub retries: Option<u32>,
    pub concurrency: usize,
    /// Zero disables the cache.
    pub cache_ttl: Duration,
    pub cache_bytes: usize,
}

/// An error creating a backend.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SetupError {
    #[error("its credentials are missing: set the environment variable {0}")]
    NoCredentials(String),
    #[error("its credentials must look like {0}")]
    MalformedCredentials(&'static str),
    #[error("the program has no SQL driver: call streams::app::with_sql_driver")]
    NoDriver,
    #[error("{0}")]
    Backend(String),
}

impl Definition {
    /// Creates the backend without contacting its server. `environment` reads a variable.
    pub(crate) fn backend(
        &self,
        driver: Option<&dyn SqlDriver>,
        environment: impl Fn(&str) -> Option<String>,
    ) -> Result<Box<dyn Backend>, SetupError> {
        let read = |name: &String| {
            environment(name).ok_or_else(|| SetupError::NoCredentials(name.clone()))
        };
        let credentials = self.credentials_variable.as_ref().map(read).transpose()?;
        // A Secret created from a file has a trailing newline.
        let credentials = credentials.as_deref().map(|text| text.trim_end_matches(['\r', '\n']));
        let sql = match &self.endpoint {
            Endpoint::Http(http) => return http.backend(credentials),
            Endpoint::Sql(sql) => sql,
        };
        let credentials = credentials.map(|text| {
            text.split_once(':').ok_or(SetupError::MalformedCredentials("USER:PASSWORD"))
        });
        let usage = SqlUse {
            url: &sql.url,
            query: &sql.query,
            params: &self.params,
            credentials: credentials.transpose()?,
            all_rows: sql.all_rows == Some(true),
            max_response_bytes: MAX_RESPONSE_BYTES,
            timeout: self.policy.timeout,
        };
        driver.ok_or(SetupError::NoDriver)?.backend(&usage).map_err(SetupError::Backend)
    }
}
