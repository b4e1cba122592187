//! The store under a cluster's archive.
//!
//! * `location`, `clients`: the URL and the options become a client.
//! * `store`, `failure`: requests, and the meaning of their errors.
//! * `uploads`: the checksum of S3 uploads. `identity`: errors of credential services.

mod clients;
mod failure;
mod identity;
mod location;
mod store;
mod uploads;

use std::sync::Arc;

use archive_api::store::{Store, StoreError, StoreSettings};
use connect_api::ConnectError;

use self::location::Location;
use self::store::CloudStore;
use crate::{Environment, process_environment};

/// Invalid settings. No message quotes a value, which could be a misplaced secret.
#[derive(Debug, thiserror::Error)]
enum OpenError {
    #[error("invalid {setting}: {reason}")]
    Invalid { setting: &'static str, reason: String },
    #[error("{setting} is required {condition}")]
    Missing { setting: &'static str, condition: &'static str },
    #[error(transparent)]
    Client(#[from] ConnectError),
}

impl OpenError {
    fn invalid(setting: &'static str, reason: impl Into<String>) -> Self {
        Self::Invalid { setting, reason: reason.into() }
    }
}

/// Opens an `s3://`, `gs://` or `az://` URL without sending a request. Without keys in `settings`, the
/// store uses the credentials of the process.
///
/// # Errors
/// If the URL or an option is invalid.
pub fn open_archive(settings: &StoreSettings) -> Result<Arc<dyn Store>, StoreError> {
    open_in(settings, &process_environment)
}

pub(crate) fn open_in(
    settings: &StoreSettings,
    environment: Environment,
) -> Result<Arc<dyn Store>, StoreError> {
    let failed = |error: OpenError| StoreError::Failed(error.to_string());
    let location = Location::parse(&settings.url).map_err(failed)?;
    let client = clients::open(&location, settings, environment).map_err(failed)?;
    Ok(Arc::new(CloudStore::new(client, location)))
}
