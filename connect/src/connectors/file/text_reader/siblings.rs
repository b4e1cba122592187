//! Lists the files that a rotation may have left next to the path.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::super::identity::Identity;
use super::super::look::look;
use super::handle::{FileId, Handle};

/// A regular file whose name starts with the stem of the path.
#[derive(Debug)]
pub(super) struct Sibling {
    pub(super) path: PathBuf,
    pub(super) id: FileId,
    pub(super) length: u64,
    pub(super) modified: SystemTime,
    pub(super) name: Name,
}

/// The form of a sibling's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Name {
    /// `app.log.1` or `app.log-20260301`.
    Rotated,
    /// `app.log.1.gz`.
    Compressed,
    /// `app.log~`, or an unrelated log such as `app-2.log`.
    Other,
}

impl Name {
    fn of(name: &[u8], original: &[u8]) -> Name {
        let Some(suffix @ [b'.' | b'-' | b'_', b'0'..=b'9', ..]) = name.strip_prefix(original)
        else {
            return Name::Other;
        };
        let is_number = suffix.iter().all(|byte| matches!(byte, b'.' | b'-' | b'_' | b'0'..=b'9'));
        if is_number { Name::Rotated } else { Name::Compressed }
    }
}

impl Sibling {
    /// Opens the file if it has the content that was read up to `position`.
    pub(super) fn open_if_matches(&self, identity: &Identity, position: u64) -> Option<Handle> {
        let handle = Handle::open(&self.path).ok()?;
        let sample = look(&handle.file, position, identity.compared(position)).ok()?;
        identity.recognizes(position, &sample).then_some(handle)
    }
}

/// Returns the siblings of `path`, last modified first. An unreadable directory has none.
pub(super) fn list(path: &Path) -> Vec<Sibling> {
    let mut siblings = try_list(path).unwrap_or_default();
    siblings.sort_by_key(|sibling| Reverse(sibling.modified));
    siblings
}

fn try_list(path: &Path) -> Option<Vec<Sibling>> {
    let original = path.file_name()?.as_encoded_bytes();
    let stem = path.file_stem()?.as_encoded_bytes();
    let entries = std::fs::read_dir(std::path::absolute(path).ok()?.parent()?).ok()?;
    let siblings = entries.filter_map(|entry| {
        let path = entry.ok()?.path();
        let name = path.file_name()?.as_encoded_bytes();
        if name == original || !name.starts_with(stem) {
            return None;
        }
        let name = Name::of(name, original);
        // Opening a pipe would block.
        let metadata = std::fs::metadata(&path).ok().filter(std::fs::Metadata::is_file)?;
        let modified = metadata.modified().ok()?;
        Some(Sibling { path, id: FileId::of(&metadata), length: metadata.len(), modified, name })
    });
    Some(siblings.collect())
}
