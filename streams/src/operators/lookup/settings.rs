//! Validates the endpoint and the limits of a lookup.

use crate::compiler::{StepCompiler, unknown};
use crate::lookup::{Endpoint, HttpEndpoint, Policy};
use app_spec::operations::Lookup;
use std::time::Duration;

const DEFAULT_TIMEOUT: &str = "10s";
const MAX_TIMEOUT: Duration = Duration::from_secs(600);
const DEFAULT_CONCURRENCY: i32 = 8;
const MAX_CONCURRENCY: usize = 256;
const DEFAULT_CACHE_BYTES: i64 = 32 * 1024 * 1024;

/// The driver validates a SQL endpoint. See [`crate::app::with_sql_driver`].
pub(super) fn endpoint(spec: &Lookup, step: &mut StepCompiler<'_, '_>) -> Option<Endpoint> {
    let http = match (&spec.http, &spec.sql) {
        (Some(http), None) => http,
        (None, Some(sql)) => return Some(Endpoint::Sql(sql.clone())),
        _ => return step.reject("", "a lookup has one endpoint: set either `http` or `sql`"),
    };
    if http.credentials_header.is_some() && spec.credentials_secret.is_none() {
        return step
            .reject("http.credentialsHeader", "the header has no value: set credentialsSecret");
    }
    let endpoint = match HttpEndpoint::new(http) {
        Ok(endpoint) => endpoint,
        Err(error) => return step.reject("http", error.to_string()),
    };
    let mut declared = spec.params.keys().map(String::as_str);
    if let Some(name) = endpoint.url.params().find(|name| !spec.params.contains_key(*name)) {
        return step.reject("http.url", unknown("parameter", name, declared));
    }
    if let Some(name) = declared.find(|name| endpoint.url.params().all(|used| used != *name)) {
        let message = format!("the parameter is unused: write {{{name}}} in the URL, or remove it");
        return step.reject(&format!("params.{name}"), message);
    }
    Some(Endpoint::Http(Box::new(endpoint)))
}

pub(super) fn policy(spec: &Lookup, step: &mut StepCompiler<'_, '_>) -> Option<Policy> {
    let timeout = step.duration(spec.timeout.as_deref().unwrap_or(DEFAULT_TIMEOUT), "timeout")?;
    if timeout.is_zero() || timeout > MAX_TIMEOUT {
        return step.reject("timeout", format!("it must be between 1ms and {MAX_TIMEOUT:?}"));
    }
    let Ok(retries) = spec.retries.map(u32::try_from).transpose() else {
        return step.reject("retries", "it must not be negative: omit it for unlimited retries");
    };
    let concurrency = spec.concurrency.unwrap_or(DEFAULT_CONCURRENCY);
    let Ok(concurrency @ 1..=MAX_CONCURRENCY) = usize::try_from(concurrency) else {
        return step.reject("concurrency", format!("it must be between 1 and {MAX_CONCURRENCY}"));
    };
    let cache = spec.cache.as_ref();
    let cache_ttl = step.duration(cache.map_or("0", |cache| &cache.ttl), "cache.ttl")?;
    let cache_bytes = cache.and_then(|cache| cache.max_bytes).unwrap_or(DEFAULT_CACHE_BYTES);
    let Ok(cache_bytes @ 1..) = usize::try_from(cache_bytes) else {
        return step.reject("cache.maxBytes", "it must be positive");
    };
    Some(Policy { timeout, retries, concurrency, cache_ttl, cache_bytes })
}
