//! Handles a project moved or copied together with its data directory, or a renamed subdirectory.
//!
//! Source offsets are keyed by file path. They are copied to the new path before the first pass, so
//! that the file is not reread.

use std::fs::File;
use std::io::{self, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Context;
use connect::HerderError;
use connect::connectors::file::identity::{Identity, Verdict, most};
use connect::connectors::file::look::look;
use connect::connectors::file::offset::FileOffset;
use connect::herder::{ConnectorOffset, Herder, TargetState};
use crds::connector::resource::ConnectorSpec;

use super::desired::Desired;
use super::inventory::Inventory;
use super::load::absolute;
use super::object::{Declared, Kind, ObjectKey};
use super::platform::Platform;
use super::reconcile::file::{self, FileRole};

/// The key of the source partitions of file connectors.
const FILENAME: &str = "filename";

/// The new path of a source file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Relocation {
    Moved(PathBuf),
    /// The previous project still exists, so this is either its copy or an unrelated one.
    MaybeCopied(PathBuf),
}

/// Copies the offsets of the sources whose files were moved.
pub(crate) async fn copy_offsets(platform: &Platform, desired: &Desired, inventory: &Inventory) {
    let Some(worker) = platform.connect.native() else { return };
    let herder = worker.herder();
    for (name, connector) in &desired.connectors {
        let key = ObjectKey::new(Kind::Connector, name.clone());
        let applied = inventory.objects().find(|(applied, _)| **applied == key);
        let (Some((_, applied)), Ok(info)) = (applied, herder.info(name)) else { continue };
        let Some(from) = info.config.get("file") else { continue };
        let data_dir = &platform.env.data_dir;
        let to = match relocation(connector, &applied.file, Path::new(from), data_dir) {
            Some(Relocation::Moved(to)) => to,
            Some(Relocation::MaybeCopied(to)) if is_new_copy(&herder, name, from, &to).await => to,
            _ => continue,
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
pub(super) fn relocation(
    connector: &Declared<ConnectorSpec>,
    yaml: &Path,
    from: &Path,
    data_dir: &Path,
) -> Option<Relocation> {
    let (FileRole::Source, to) = file::role_and_path(connector)? else { return None };
    if file::was_same_file(from, &to) {
        return Some(Relocation::Moved(to));
    }
    let old = yaml.parent()?;
    let new = absolute(&connector.origin.file);
    let is_same_text = absolute(&old.join(connector.spec.config.get("file")?)) == from;
    let new = new.parent()?.canonicalize().ok()?;
    let data_dir = data_dir.canonicalize().ok()?;
    if to == from || !is_same_text || !data_dir.starts_with(moved_dir(old, &new)) {
        return None;
    }
    Some(if old.exists() { Relocation::MaybeCopied(to) } else { Relocation::Moved(to) })
}

/// Returns whether the source `name` has an offset for the file at `path`, under any spelling.
///
/// # Errors
/// If the source exists, but its offsets cannot be read.
pub(super) async fn has_offset(herder: &Herder, name: &str, path: &Path) -> anyhow::Result<bool> {
    let offsets = match herder.offsets(name).await {
        Err(HerderError::NotFound(_)) => return Ok(false),
        offsets => offsets.with_context(|| format!("cannot read the offsets of {name}"))?,
    };
    let mut files = offsets.iter().filter_map(|offset| offset.partition.get(FILENAME)?.as_str());
    Ok(files.any(|stored| file::is_same_file(Path::new(stored), path)))
}

/// Returns whether `to` has no offset yet, and can take that of `from`.
async fn is_new_copy(herder: &Herder, name: &str, from: &str, to: &Path) -> bool {
    let offsets = herder.offsets(name).await.unwrap_or_default();
    let offset = |path: &str| {
        let is_file =
            |offset: &&ConnectorOffset| offset.partition.get(FILENAME).is_some_and(|it| it == path);
        FileOffset::read(offsets.iter().find(is_file)?.offset.as_ref()?)
    };
    offset(&to.display().to_string()).is_none()
        && offset(from).is_some_and(|offset| can_take_offset(from.as_ref(), to, offset))
}

/// Returns `false` if `to` differs from what was read from `from` in a way that the source would
/// miss. After a rotation of either file, the source needs the offset to find the unread lines.
pub(super) fn can_take_offset(from: &Path, to: &Path, offset: FileOffset) -> bool {
    let FileOffset { position, checksum } = offset;
    let matches_checksum = |path: &Path| {
        let sample = File::open(path).and_then(|file| look(&file, position, most(position)));
        sample.is_ok_and(|sample| {
            Identity::stored(checksum).judge(position, sample, Instant::now()) == Verdict::Same
        })
    };
    if checksum.is_some() && !(matches_checksum(from) && matches_checksum(to)) {
        return true;
    }
    has_same_start(from, to, position).unwrap_or(false)
}

fn has_same_start(first: &Path, second: &Path, len: u64) -> io::Result<bool> {
    let first = File::open(first)?;
    let second = File::open(second)?;
    if first.metadata()?.len().min(second.metadata()?.len()) < len {
        return Ok(false);
    }
    let [first, second] = [first, second].map(|file| BufReader::new(file.take(len)).bytes());
    for (first, second) in first.zip(second) {
        if first? != second? {
            return Ok(false);
        }
    }
    Ok(true)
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
    offsets.retain(|offset| offset.partition.get(FILENAME).is_some_and(|file| file == from));
    let renamed = |mut offset: ConnectorOffset| {
        offset.partition.insert(FILENAME.to_owned(), to.into());
        offset
    };
    herder.alter_offsets(name, offsets.into_iter().map(renamed).collect()).await
}
