//! A project folder that was moved together with its data folder, or a folder inside it that was renamed.
//!
//! The worker keeps a source's offset under the path of its file. So before the first pass gives the worker the new path, the
//! offset is copied to it: else all lines would be read again.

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

/// Where a source's file is now, if it was `from` and was moved together with `data_dir`, or stayed and has another path because the
/// folder of `yaml` was renamed. `yaml` described the connector then.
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
    let is_moved = !old.exists() && data_dir.starts_with(moved_folder(old, &new));
    (to != from && is_same_text && is_moved).then_some(to)
}

/// The folder that was moved or renamed, where `old` became `new`: it is `new` or one around it.
fn moved_folder<'a>(old: &Path, new: &'a Path) -> &'a Path {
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
