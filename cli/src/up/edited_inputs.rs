//! Detects input files that were edited before a run with `--once`.
//!
//! A file source would miss the edit, or read the whole file again and count its lines twice. A
//! file that was appended to, or replaced with mostly new lines, is ordinary input. An edit of a very
//! short file looks the same, so the run ends with a warning if a source has read its file again.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use connect::connectors::file::READ_AGAIN;
use serde::{Deserialize, Serialize};

use super::desired::Desired;
use super::object::{Kind, ObjectKey};
use super::reconcile::file;
use super::state_file::{self, StateFileError};
use super::status::Status;

pub(super) const FILE: &str = "inputs.json";
/// Number of lines from which the similarity of two versions is estimated.
const SAMPLE_LINES: usize = 64;

/// A summary of the first `length` bytes of a file.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Summary {
    length: u64,
    checksum: u64,
    /// The lowest checksums of single lines, so that similar files sample the same lines.
    sample: BTreeSet<u32>,
}

impl Summary {
    fn of(content: impl Read) -> io::Result<Self> {
        let mut content = BufReader::new(content);
        let mut summary = Self::default();
        let mut line = Vec::new();
        while content.read_until(b'\n', &mut line)? > 0 {
            let checksum = crc_fast::crc32_iscsi(&line);
            summary.length += line.len() as u64;
            summary.checksum = summary.checksum.wrapping_mul(31).wrapping_add(u64::from(checksum));
            // An editor may change the line endings.
            summary.sample.insert(crc_fast::crc32_iscsi(line.trim_ascii_end()));
            if summary.sample.len() > SAMPLE_LINES {
                summary.sample.pop_last();
            }
            line.clear();
        }
        Ok(summary)
    }

    /// Returns whether `content` starts with other bytes than these, but with most of the lines.
    fn is_edited_in(&self, content: impl Read) -> io::Result<bool> {
        let current = Self::of(content.take(self.length))?;
        let common = self.sample.intersection(&current.sample).count();
        Ok(current.checksum != self.checksum && 2 * common > self.sample.len())
    }
}

/// Opens a regular file. Reading a pipe would block, or take the source's input.
fn open(path: &Path) -> io::Result<File> {
    if !path.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    File::open(path)
}

/// Records the files of the running sources at the end of a run, except those above `max_bytes`.
///
/// # Errors
/// If the record cannot be read or written.
pub(super) fn record(
    data_dir: &Path,
    desired: &Desired,
    statuses: &BTreeMap<ObjectKey, Status>,
    max_bytes: u64,
) -> Result<(), StateFileError> {
    let mut summaries: BTreeMap<String, Summary> = state_file::read_json(data_dir, FILE)?;
    for connector in desired.connectors.values() {
        let status = statuses.get(&ObjectKey::new(Kind::Connector, &connector.name));
        if status.is_some_and(Status::is_ready)
            && let Some(path) = file::running_source_path(connector)
            && path.metadata().is_ok_and(|metadata| metadata.len() <= max_bytes)
            && let Ok(summary) = open(&path).and_then(Summary::of)
        {
            summaries.insert(path.display().to_string(), summary);
        }
    }
    state_file::write_json(data_dir, FILE, &summaries)
}

/// Deletes the record, because a run without `--once` accepts edits, and may end abruptly.
///
/// # Errors
/// If the directory is not writable.
pub(super) fn forget(data_dir: &Path) -> Result<(), StateFileError> {
    state_file::remove(data_dir, FILE)
}

/// Returns a running source's file that was edited since it was recorded.
///
/// # Errors
/// If the record cannot be read.
pub(super) fn find(data_dir: &Path, desired: &Desired) -> Result<Option<PathBuf>, StateFileError> {
    let summaries: BTreeMap<String, Summary> = state_file::read_json(data_dir, FILE)?;
    Ok(desired.connectors.values().filter_map(file::running_source_path).find(|path| {
        summaries.get(&path.display().to_string()).is_some_and(|summary| {
            open(path).and_then(|file| summary.is_edited_in(file)).unwrap_or(false)
        })
    }))
}

/// Returns the files that their sources have read again from the start in this run.
pub(super) fn reread(desired: &Desired, statuses: &BTreeMap<ObjectKey, Status>) -> Vec<PathBuf> {
    let sources = desired.connectors.values().filter(|connector| {
        let status = statuses.get(&ObjectKey::new(Kind::Connector, &connector.name));
        status.and_then(|it| it.note.as_deref()).is_some_and(|note| note.contains(READ_AGAIN))
    });
    sources.filter_map(file::running_source_path).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_edits_from_appends_and_replacements() {
        let rows = |day: u32| {
            let rows: Vec<String> = (0..500).map(|id| format!("{day},{id},9.90\n")).collect();
            format!("day,id,price\n{}", rows.concat())
        };
        let original = rows(1);
        let summary = Summary::of(original.as_bytes()).unwrap();
        for (content, is_edit) in [
            (original.clone(), false),
            (format!("{original}1,500,9.90\n"), false),
            (rows(2), false),
            (String::new(), false),
            (original.replace("1,0,9.90", "1,0,9.50"), true),
            (original.replace("1,499,9.90", "1,499,19.90"), true),
            (original.replace("1,7,9.90\n", ""), true),
            (original.replace('\n', "\r\n"), true),
            (rows(2).replace('\n', "\r\n"), false),
        ] {
            assert_eq!(summary.is_edited_in(content.as_bytes()).unwrap(), is_edit, "{content}");
        }
    }
}
