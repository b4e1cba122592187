//! Lists the files that a rotation may have left next to the path.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::handle::FileId;

const COMPRESSED_EXTENSIONS: [&str; 7] = [".gz", ".bz2", ".xz", ".zst", ".zip", ".lz4", ".Z"];

/// Number of digits in a year and a month.
const MIN_DATE_DIGITS: usize = 6;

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
    /// `app.log.1`, `app.log-20260301` or `app-2026-03-01.log`.
    Rotated,
    /// `app.log.1.gz` or `app-1.log.gz`.
    Compressed,
    /// `app.log~`, or an unrelated log such as `app-2.log`.
    Other,
}

impl Name {
    /// Classifies a name, given what follows the stem in it and in the path.
    fn of(ending: &str, extension: &str) -> Name {
        let compressed = COMPRESSED_EXTENSIONS.into_iter().find_map(|it| ending.strip_suffix(it));
        let ending = compressed.unwrap_or(ending);
        let after_extension = ending.strip_prefix(extension).and_then(number);
        let before_extension = ending.strip_suffix(extension).and_then(number);
        if compressed.is_some() && after_extension.or(before_extension).is_some() {
            Name::Compressed
        } else if after_extension.is_some() || before_extension.is_some_and(is_date) {
            Name::Rotated
        } else {
            Name::Other
        }
    }
}

/// Returns the number or date of a part such as `.1` or `-2026-03-01T12`.
fn number(part: &str) -> Option<&str> {
    let number = part.strip_prefix(['.', '-', '_'])?;
    let is_number = number.starts_with(|c: char| c.is_ascii_digit())
        && number.chars().all(|c| c.is_ascii_digit() || ".-_:T".contains(c));
    is_number.then_some(number)
}

/// Returns whether a number starts with a year and a month, unlike that of an instance or a port.
fn is_date(number: &str) -> bool {
    matches!(number.as_bytes(), [b'2', b'0', b'0'..=b'9', b'0'..=b'9', ..])
        && number.bytes().filter(u8::is_ascii_digit).count() >= MIN_DATE_DIGITS
}

/// Returns the path of the sibling that is the file `id`.
pub(super) fn path_of(path: &Path, id: FileId) -> Option<PathBuf> {
    list(path).into_iter().find(|sibling| sibling.id == id).map(|sibling| sibling.path)
}

/// Returns the siblings of `path`, last modified first. An unreadable directory has none.
pub(super) fn list(path: &Path) -> Vec<Sibling> {
    let mut siblings = try_list(path).unwrap_or_default();
    siblings.sort_by_key(|sibling| Reverse(sibling.modified));
    siblings
}

fn try_list(path: &Path) -> Option<Vec<Sibling>> {
    let original = path.file_name()?.to_string_lossy();
    let stem = path.file_stem()?.to_string_lossy();
    let extension = original.strip_prefix(&*stem)?;
    let entries = std::fs::read_dir(std::path::absolute(path).ok()?.parent()?).ok()?;
    let siblings = entries.filter_map(|entry| {
        let path = entry.ok()?.path();
        let file_name = path.file_name()?.to_string_lossy().into_owned();
        let ending = file_name.strip_prefix(&*stem).filter(|ending| *ending != extension)?;
        let name = Name::of(ending, extension);
        // Opening a pipe would block.
        let metadata = std::fs::metadata(&path).ok().filter(std::fs::Metadata::is_file)?;
        let modified = metadata.modified().ok()?;
        Some(Sibling { path, id: FileId::of(&metadata), length: metadata.len(), modified, name })
    });
    Some(siblings.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_names_of_rotations_backups_and_other_logs() {
        let expect = |name: Name, endings: &[&str]| {
            for ending in endings {
                assert_eq!(Name::of(ending, ".log"), name, "app{ending}");
            }
        };
        expect(Name::Rotated, &[".log.1", ".log-20260301", ".2026-03-01.log", "-2026-03-1.log"]);
        expect(Name::Compressed, &[".log.1.gz", "-2026-03-01.log.gz", ".1.log.zip"]);
        expect(Name::Other, &[".log~", ".log.bak", ".log.~1~", ".log.20260301.bak"]);
        expect(Name::Other, &["-2.log", "-2001.log", "-2.log.1.gz", "-2-2026-03-01.log"]);
    }
}
