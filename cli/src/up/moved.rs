//! Handles a project moved together with its data directory, or a renamed subdirectory.
//!
//! Source offsets are keyed by file path. They are copied to the new path before the first pass, so
//! that the file is not reread.

use std::path::{Path, PathBuf};

use connect::HerderError;
use connect::herder::{ConnectorOffset, Herder, TargetState};
use crds::connector::resource::ConnectorSpec;

use super::desired::Desired;
use super::load::absolute;
use super::memory::Memory;
use super::object::{Declared, Kind, ObjectKey};
use super::platform::Platform;
use super::reconcile::file::{self, FileRole};

/// The key of the source partitions of file connectors.
const FILENAME: &str = "filename";

/// Copies the offsets of the sources whose files were moved.
pub(crate) async fn copy_offsets(platform: &Platform, desired: &Desired, memory: &Memory) {
    let herder = platform.connect.herder();
    for (name, connector) in &desired.connectors {
        let key = ObjectKey::new(Kind::Connector, name.clone());
        let applied = memory.objects().find(|(applied, _)| **applied == key);
        let (Some((_, applied)), Ok(info)) = (applied, herder.info(name)) else { continue };
        let Some(from) = info.config.get("file") else { continue };
        let data_dir = &platform.site.data_dir;
        let Some(to) = moved_to(connector, &applied.file, Path::new(from), data_dir) else {
            continue;
        };
        let to = to.display().to_string();
        if let Err(error) = copy_offset(&herder, name, from, &to).await {
            tracing::warn!(
                "{name} reads {to} from its beginning, not from where {from} was: {error}"
            );
        }
    }
}

/// Returns the new path of the source file `from`, if it moved with `data_dir` or the directory of
/// `yaml`, the connector's previous manifest, was renamed.
pub(super) fn moved_to(
    connector: &Declared<ConnectorSpec>,
    yaml: &Path,
    from: &Path,
    data_dir: &Path,
) -> Option<PathBuf> {
    let (FileRole::Source, to) = file::of(connector)? else { return None };
    if file::was_same_file(from, &to) {
        return Some(to);
    }
    let (old, new) = (yaml.parent()?, absolute(&connector.origin.file));
    let is_same_text = absolute(&old.join(connector.spec.config.get("file")?)) == from;
    let new = new.parent()?.canonicalize().ok()?;
    let data_dir = data_dir.canonicalize().ok()?;
    let is_moved = !old.exists() && data_dir.starts_with(moved_dir(old, &new));
    (to != from && is_same_text && is_moved).then_some(to)
}

/// Returns the directory whose move turned `old` into `new`: `new` or an ancestor.
fn moved_dir<'a>(old: &Path, new: &'a Path) -> &'a Path {
    let mut moved = new;
    for (old, new) in old.ancestors().zip(new.ancestors()) {
        if old.file_name() != new.file_name() {
            let is_renamed = old.parent() == new.parent();
            return if is_renamed { new } else { moved };
        }
        moved = new;
    }
    moved
}

/// The connector stays stopped until the first pass gives it its new configuration.
async fn copy_offset(herder: &Herder, name: &str, from: &str, to: &str) -> Result<(), HerderError> {
    herder.set_target(name, TargetState::Stopped).await?;
    let mut offsets = herder.offsets(name).await?;
    offsets.retain(|one| one.partition.get(FILENAME).is_some_and(|file| file == from));
    let renamed = |mut one: ConnectorOffset| {
        one.partition.insert(FILENAME.to_owned(), to.into());
        one
    };
    herder.alter_offsets(name, offsets.into_iter().map(renamed).collect()).await
}
