//! Opens the store of a URL.
//!
//! The clients of the cloud stores take long to compile, so the program installs them if it has them.

use std::sync::{Arc, OnceLock};

use archive_api::store::{Opener, Store, StoreError, StoreSettings};

use crate::DirectoryStore;

static CLOUD_STORES: OnceLock<Opener> = OnceLock::new();

/// Sets the function that opens `s3://`, `gs://` and `az://` URLs. Later calls have no effect.
pub fn install_cloud_stores(opener: Opener) {
    CLOUD_STORES.get_or_init(|| opener);
}

/// Opens a store without sending a request.
///
/// # Errors
/// If the settings are invalid, or this build lacks the store's client.
pub fn open_store(settings: &StoreSettings) -> Result<Arc<dyn Store>, StoreError> {
    let invalid = |reason: &str| Err(StoreError::Failed(reason.to_owned()));
    match settings.url.split_once("://") {
        // `s3:/bucket` is a mistyped URL, not a directory.
        None if !settings.url.split('/').next().is_some_and(|first| first.contains(':')) => {
            Ok(Arc::new(DirectoryStore::new(&settings.url)))
        }
        Some(("file", path)) if path.starts_with('/') => Ok(Arc::new(DirectoryStore::new(path))),
        Some(("s3" | "gs" | "az", _)) => match CLOUD_STORES.get() {
            Some(open) => open(settings),
            None => invalid("this build has no cloud stores: build with the feature `objects`"),
        },
        _ => invalid("expected a directory, or a URL that starts with s3://, gs:// or az://"),
    }
}
