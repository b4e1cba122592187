//! Google Cloud Storage configuration.

pub(crate) mod federation;

use std::io::Read as _;
use std::path::Path;
use std::sync::Arc;

use connect_api::config::ConfigType::{Boolean, Password, String as Text};
use connect_api::config::Importance::{High, Medium};
use connect_api::config::{ConfigKey, ConfigProblem, Parsed, Validator};
use connect_api::{ConnectError, ConnectorContext};
use object_store::gcp::{GcpCredentialProvider, GoogleCloudStorage, GoogleCloudStorageBuilder};
use url::Url;

use self::federation::Federation;
use super::adapter::{Adapter, Api};
use super::http::{self, Connections};
use super::temporary::RenewingProvider;
use super::{Environment, check_name, non_empty};

pub(crate) const BUCKET: &str = "gcs.bucket.name";
pub(crate) const KEY_FILE: &str = "gcs.credentials.path";
const KEY: &str = "gcs.credentials.json";
const DEFAULT: &str = "gcs.credentials.default";
const KEY_VARIABLE: &str = "GOOGLE_APPLICATION_CREDENTIALS";

const MAX_KEY_BYTES: u64 = 64 << 10;

pub(crate) fn keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::required(BUCKET, Text)
            .check(Validator::Custom(check_name))
            .doc(High, "The bucket."),
        ConfigKey::optional(KEY_FILE, Text)
            .doc(High, "The file with the key of a service account."),
        ConfigKey::optional(KEY, Password).doc(High, "The text of such a file."),
        ConfigKey::with_default(DEFAULT, Boolean, "false")
            .doc(Medium, "Whether to use the worker's own credentials, such as those of its pod."),
    ]
}

pub(crate) fn check(parsed: &Parsed) -> Result<(), ConfigProblem> {
    let options = [
        non_empty(parsed, KEY_FILE).is_some(),
        non_empty(parsed, KEY).is_some(),
        parsed.is_true(DEFAULT),
    ];
    match options.into_iter().filter(|is_given| *is_given).count() {
        1 if parsed.is_true(DEFAULT) => check_token_recipient(parsed),
        1 => Ok(()),
        _ => Err(ConfigProblem::invalid(
            KEY_FILE,
            format!("give one of it, {KEY} and {DEFAULT}=true"),
        )),
    }
}

/// Every request carries the worker's bearer token, so only Google may be able to read requests.
fn check_token_recipient(parsed: &Parsed) -> Result<(), ConfigProblem> {
    let is_google = http::endpoint(parsed).is_none_or(|url| {
        url.scheme() == "https"
            && url.domain().is_some_and(|domain| domain.ends_with(".googleapis.com"))
    });
    let (key, remedy) = match (is_google, non_empty(parsed, http::AUTHORITIES)) {
        (true, None) => return Ok(()),
        (true, Some(_)) => (http::AUTHORITIES, "add the CA to the worker's system trust store"),
        (false, _) => (http::URL, "use an https URL under googleapis.com"),
    };
    let reason =
        format!("it could expose the worker's token; {remedy}, or replace {DEFAULT} with {KEY}");
    Err(ConfigProblem::invalid(key, reason))
}

pub(crate) fn open(
    parsed: &Parsed,
    connections: Connections,
    context: &ConnectorContext,
    environment: Environment,
) -> Result<GoogleCloudStorage, ConnectError> {
    let builder =
        builder(parsed.text(BUCKET).unwrap_or_default(), http::endpoint(parsed), connections);
    let key = match non_empty(parsed, KEY_FILE) {
        Some(path) => Some(read_key(KEY_FILE, &context.file(path))?),
        None => non_empty(parsed, KEY).map(str::to_owned),
    };
    let builder = match key {
        Some(key) => builder.with_service_account_key(key.trim_start_matches('\u{feff}')),
        None => builder.clone().with_credentials(default_credentials(builder, environment)?),
    };
    // The client's error may quote the key.
    builder.build().map_err(|_| {
        ConnectError::Fatal(format!(
            "{KEY_FILE} or {KEY} must give the key of a service account, as JSON; for workload \
             identity federation, set {DEFAULT}=true and the worker's {KEY_VARIABLE}"
        ))
    })
}

/// Returns a builder that lacks only the credentials.
pub(crate) fn builder(
    bucket: &str,
    endpoint: Option<Url>,
    connections: Connections,
) -> GoogleCloudStorageBuilder {
    let builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(bucket)
        .with_http_connector(Adapter::new(connections, Api::Gcs))
        .with_retry(http::retries())
        // Not every endpoint has the batch API, and its errors lack the codes of the XML API.
        .with_disable_bulk_delete(true);
    match endpoint {
        Some(url) => builder.with_base_url(url.as_str().trim_end_matches('/')),
        None => builder,
    }
}

/// Uses the process's application default credentials, or else the metadata server.
pub(crate) fn default_credentials(
    mut builder: GoogleCloudStorageBuilder,
    environment: Environment,
) -> Result<GcpCredentialProvider, ConnectError> {
    let invalid =
        |reason: &str| ConnectError::fatal(format!("cannot use {KEY_VARIABLE}: {reason}"));
    let connections = Connections::for_credentials(environment)?;
    if let Some(path) = environment(KEY_VARIABLE) {
        let key = read_key(KEY_VARIABLE, Path::new(&path))?;
        if let Some(federation) =
            Federation::parse(&key, &connections).map_err(|error| invalid(&error.to_string()))?
        {
            return Ok(Arc::new(RenewingProvider::new(federation)));
        }
        builder = builder.with_application_credentials(path);
    }
    let client = builder.with_http_connector(connections).build().map_err(|_| {
        invalid("expected a valid service_account, authorized_user or external_account file")
    })?;
    Ok(Arc::clone(client.credentials()))
}

fn read_key(setting: &str, path: &Path) -> Result<String, ConnectError> {
    std::fs::File::open(path)
        .and_then(|file| std::io::read_to_string(file.take(MAX_KEY_BYTES)))
        .map_err(|error| ConnectError::fatal(format!("cannot read {setting}: {error}")))
}
