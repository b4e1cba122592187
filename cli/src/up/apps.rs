//! Loads only the StreamsApps from manifests, for `vltava app` and `vltava streams`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::watch;

use super::desired::Desired;
use super::files::Files;
use super::load::load;
use super::object::{Kind, ValidationError};
use super::pending_app::{CompileError, PendingApp};
pub(crate) use super::reconcile::streams_app::DesiredApp;
use super::reconcile::streams_app::NO_PIPELINES;
use crate::app_sql::LoadError;

/// Interval between a worker's attempts to load its schemas.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Apps {
    /// Apps that compile, by name.
    pub(crate) apps: Vec<DesiredApp>,
    /// A `file:line: message` for each invalid app or unreadable document.
    pub(crate) errors: Vec<String>,
    /// Names of apps whose topology is built into their image.
    pub(crate) image_apps: Vec<String>,
}

/// How to load the schemas of the topics that SQL reads without declaring their columns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SchemaLookup<'a> {
    /// Makes one attempt, at `url` if it is given and otherwise at the app's registry.
    Once { url: Option<&'a str> },
    /// Waits until the app's registry is available and has the schemas, and publishes the reason.
    Wait { cause: &'a watch::Sender<Option<String>> },
}

/// Reads and compiles the only app of `file`.
pub(crate) async fn read_one(file: &Path, lookup: SchemaLookup<'_>) -> anyhow::Result<DesiredApp> {
    let Apps { apps, errors, image_apps } = read(vec![file.to_owned()], lookup).await;
    if let Some(error) = errors.first() {
        anyhow::bail!("{error}");
    }
    if !image_apps.is_empty() {
        anyhow::bail!("{}: {NO_PIPELINES}", file.display());
    }
    match <[DesiredApp; 1]>::try_from(apps) {
        Ok([app]) => Ok(app),
        Err(apps) => {
            anyhow::bail!("{} holds {} StreamsApps; it must hold one", file.display(), apps.len())
        }
    }
}

/// Reads and compiles every app in `paths` (files or directories).
pub(crate) async fn read(paths: Vec<PathBuf>, lookup: SchemaLookup<'_>) -> Apps {
    let mut files = Files::new(paths);
    files.refresh();
    let mut loaded = load(files.contents());
    let image_apps = loaded.apps.extract_if(.., |app| app.spec.has_own_topology());
    let image_apps = image_apps.map(|app| app.name).collect();
    let Desired { mut apps, pending_apps, rejected, unidentified, .. } = Desired::resolve(loaded);
    let rejected = rejected.iter().filter(|(key, _)| key.kind == Kind::StreamsApp);
    let errors = rejected.map(|(_, error)| error).chain(&unidentified);
    let mut errors: Vec<_> = errors.map(ToString::to_string).collect();
    for (name, app) in pending_apps {
        match compile(app, lookup).await {
            Ok(app) => {
                apps.insert(name, app);
            }
            Err(error) => errors.push(error.to_string()),
        }
    }
    Apps { apps: apps.into_values().collect(), errors, image_apps }
}

async fn compile(
    mut app: PendingApp,
    lookup: SchemaLookup<'_>,
) -> Result<DesiredApp, ValidationError> {
    if let SchemaLookup::Once { url: Some(url) } = lookup
        && let Some(registry) = &mut app.declared.spec.schema_registry
    {
        url.clone_into(&mut registry.url);
    }
    loop {
        match (app.compile().await, lookup) {
            (
                Err(CompileError::Load(
                    error @ (LoadError::Unavailable(_) | LoadError::Unregistered(_)),
                )),
                SchemaLookup::Wait { cause },
            ) => {
                tracing::warn!("waiting for the app's schemas: {error}");
                cause.send_replace(Some(error.to_string()));
            }
            (
                Err(error @ CompileError::Load(LoadError::Unavailable(_))),
                SchemaLookup::Once { url: None },
            ) => {
                let mut error = app.locate(error);
                error.message.push_str("; to use another address, pass --registry URL");
                return Err(error);
            }
            (result, _) => return result.map_err(|error| app.locate(error)),
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
