//! Loads only the StreamsApps from manifests, for `vltava app` and `vltava streams`.

use std::path::{Path, PathBuf};

use super::desired::Desired;
use super::files::Files;
use super::load::load;
use super::object::Kind;
use super::reconcile::streams_app::NO_PIPELINES;
pub(crate) use super::reconcile::streams_app::{DesiredApp, worker_topology};

#[derive(Debug)]
pub(crate) struct Apps {
    /// Apps that compile, by name.
    pub(crate) apps: Vec<DesiredApp>,
    /// A `file:line: message` for each invalid app or unreadable document.
    pub(crate) errors: Vec<String>,
    /// Names of apps whose topology is built into their image.
    pub(crate) image_apps: Vec<String>,
}

/// Reads and compiles the only app of `file`.
pub(crate) fn read_one(file: &Path) -> anyhow::Result<DesiredApp> {
    let Apps { apps, errors, image_apps } = read(vec![file.to_owned()]);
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
pub(crate) fn read(paths: Vec<PathBuf>) -> Apps {
    let mut files = Files::new(paths);
    files.refresh();
    let mut loaded = load(files.contents());
    let image_apps = loaded.apps.extract_if(.., |app| app.spec.has_own_topology());
    let image_apps = image_apps.map(|app| app.name).collect();
    let desired = Desired::resolve(loaded);
    let rejected = desired.rejected.iter().filter(|(key, _)| key.kind == Kind::StreamsApp);
    let errors = rejected.map(|(_, error)| error.to_string());
    let unidentified = desired.unidentified.iter().map(ToString::to_string);
    Apps {
        errors: errors.chain(unidentified).collect(),
        apps: desired.apps.into_values().collect(),
        image_apps,
    }
}
