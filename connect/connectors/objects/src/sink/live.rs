//! Checks a configuration against the store.

use connect_api::ConnectError;
use futures_util::StreamExt;
use object_store::{Error, ObjectStore, ObjectStoreExt, PutMode, UpdateVersion};
use object_stores::failure;

use super::bucket::path;
use super::keys::CONDITIONAL;
use super::settings::Settings;

/// Checks listing and conditional writes, without leaving objects behind.
pub(super) async fn check(
    store: &dyn ObjectStore,
    settings: &Settings,
) -> Result<(), ConnectError> {
    let probe = path(&format!("{}/probe", settings.state_dir))?;
    let listed = store.list(Some(&probe)).next().await.transpose();
    listed.map_err(|error| failure("list the bucket", &error))?;
    if !settings.is_conditional {
        return Ok(());
    }
    let version = UpdateVersion { e_tag: Some("\"0\"".to_owned()), version: Some("1".to_owned()) };
    match store.put_opts(&probe, "probe".into(), PutMode::Update(version).into()).await {
        Err(Error::Precondition { .. } | Error::NotFound { .. }) => Ok(()),
        Err(error) => {
            Err(failure(&format!("write with a condition, as {CONDITIONAL} asks"), &error))
        }
        Ok(_) => {
            store.delete(&probe).await.map_err(|error| failure("delete an object", &error))?;
            Err(ConnectError::fatal(format!(
                "the store ignores the conditions of writes; see {CONDITIONAL}"
            )))
        }
    }
}
