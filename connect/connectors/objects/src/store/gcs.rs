//! Google Cloud Storage configuration.

use std::io::Read as _;

use connect_api::config::ConfigType::{Boolean, Password, String as Text};
use connect_api::config::Importance::{High, Medium};
use connect_api::config::{ConfigKey, ConfigProblem, Parsed, Validator};
use connect_api::{ConnectError, ConnectorContext};
use object_store::gcp::{GoogleCloudStorage, GoogleCloudStorageBuilder};

use super::http::{self, Connections};
use super::{check_name, given};

pub(super) const BUCKET: &str = "gcs.bucket.name";
pub(super) const KEY_FILE: &str = "gcs.credentials.path";
const KEY: &str = "gcs.credentials.json";
const DEFAULT: &str = "gcs.credentials.default";

const MAX_KEY_BYTES: u64 = 64 << 10;

pub(super) fn keys() -> Vec<ConfigKey> {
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

pub(super) fn check(parsed: &Parsed) -> Result<(), ConfigProblem> {
    let ways =
        [given(parsed, KEY_FILE).is_some(), given(parsed, KEY).is_some(), parsed.is_true(DEFAULT)];
    match ways.into_iter().filter(|is_given| *is_given).count() {
        1 => Ok(()),
        _ => Err(ConfigProblem::invalid(
            KEY_FILE,
            format!("give one of it, {KEY} and {DEFAULT}=true"),
        )),
    }
}

pub(super) fn open(
    parsed: &Parsed,
    connections: Connections,
    context: &ConnectorContext,
) -> Result<GoogleCloudStorage, ConnectError> {
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(parsed.text(BUCKET).unwrap_or_default())
        .with_http_connector(connections)
        .with_retry(http::retries());
    if let Some(url) = http::endpoint(parsed) {
        builder = builder.with_base_url(url.as_str().trim_end_matches('/'));
    }
    let mut key = given(parsed, KEY).map(str::to_owned);
    if let Some(path) = given(parsed, KEY_FILE) {
        std::fs::File::open(context.file(path))
            .and_then(|file| file.take(MAX_KEY_BYTES).read_to_string(key.insert(String::new())))
            .map_err(|error| ConnectError::fatal(format!("cannot read {KEY_FILE}: {error}")))?;
    }
    if let Some(key) = key {
        builder = builder.with_service_account_key(key.trim_start_matches('\u{feff}'));
    } else if let Ok(path) = std::env::var("GOOGLE_APPLICATION_CREDENTIALS") {
        builder = builder.with_application_credentials(path);
    }
    // The client's error may quote the key.
    let why = format!("{KEY_FILE} or {KEY} must give the key of a service account, as JSON");
    builder.build().map_err(|_| ConnectError::Fatal(why))
}
