//! Detects input files that were edited or renamed before a run with `--once`.
//!
//! A file source would miss the edit, or read the whole file again and count its lines twice. A
//! file that was appended to, or replaced with mostly new lines, is ordinary input. An edit of a very
//! short file looks the same, so the run ends with a warning if a source has read its file again.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use connect::connectors::file::READ_AGAIN;
use connect::connectors::file::identity::{Identity, most};
use connect::connectors::file::look::look;
use crds::connector::resource::ConnectorSpec;
use serde::{Deserialize, Serialize};

use super::desired::Desired;
use super::object::{Declared, Kind, ObjectKey};
use super::platform::Platform;
use super::reconcile::{connector, file};
use super::relocation;
use super::state_file::{self, StateFileError};
use super::status::Status;

pub(super) const FILE: &str = "inputs.json";
/// Number of lines from which the similarity of two versions is estimated.
const SAMPLE_LINES: usize = 64;
/// Number of recent inputs whose lines a source's new file is compared with.
const COMPARED_INPUTS: usize = 8;

/// A file that a source has read. [`FILE`] lists them, the most recent last.
#[derive(Debug, Serialize, Deserialize)]
struct Input {
    connector: String,
    path: String,
    /// The path from the data directory, which is the same in a moved project.
    relative_path: String,
    topics: Vec<String>,
    summary: Summary,
}

impl Input {
    fn has_topic_of(&self, source: &Declared<ConnectorSpec>) -> bool {
        connector::outputs(source).iter().any(|topic| self.topics.contains(topic))
    }

    /// Returns whether `source` has read this input, possibly under an earlier name.
    fn belongs_to(&self, source: &Declared<ConnectorSpec>, desired: &Desired) -> bool {
        self.connector == source.name
            || (!desired.connectors.contains_key(&self.connector) && self.has_topic_of(source))
    }
}

/// A summary of the first `length` bytes of a file.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Summary {
    length: u64,
    checksum: u64,
    /// The checksum of the last bytes, which a source compares to recognize its file.
    end_checksum: u32,
    /// The lowest checksums of single lines, so that similar files sample the same lines.
    sample: BTreeSet<u32>,
}

impl Summary {
    fn of(content: impl Read) -> io::Result<Self> {
        let mut content = BufReader::new(content);
        let mut summary = Self::default();
        let mut line = Vec::new();
        let mut identity = Identity::default();
        while content.read_until(b'\n', &mut line)? > 0 {
            identity.remember(summary.length, &line);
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
        summary.end_checksum = crc_fast::crc32_iscsi(identity.before());
        Ok(summary)
    }

    /// Returns whether `content` starts with other bytes than these, but has most of the lines or
    /// the same end.
    fn is_edited_in(&self, content: impl Read) -> io::Result<bool> {
        let current = Self::of(content.take(self.length))?;
        let common = self.sample.intersection(&current.sample).count();
        let is_similar =
            2 * common > self.sample.len() || current.end_checksum == self.end_checksum;
        Ok(current.checksum != self.checksum && is_similar)
    }

    /// Returns whether `file` starts with these bytes. In another file, a single distinct line may
    /// be a header, so it must be the whole content.
    fn is_repeated_in(&self, file: File, is_other_file: bool) -> io::Result<bool> {
        let length = file.metadata()?.len();
        if self.length == 0 || length < self.length {
            return Ok(false);
        }
        if is_other_file && self.sample.len() == 1 && length > self.length {
            return Ok(false);
        }
        // Comparing the end first avoids reading the file for each earlier input.
        let end = look(&file, self.length, most(self.length))?.before;
        Ok(crc_fast::crc32_iscsi(&end) == self.end_checksum
            && Self::of(file.take(self.length))?.checksum == self.checksum)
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
    let mut inputs: Vec<Input> = state_file::read_json(data_dir, FILE)?;
    for source in desired.connectors.values() {
        let status = statuses.get(&ObjectKey::new(Kind::Connector, &source.name));
        if status.is_some_and(Status::is_ready)
            && let Some(path) = file::running_source_path(source)
            && path.metadata().is_ok_and(|metadata| metadata.len() <= max_bytes)
            && let Ok(summary) = open(&path).and_then(Summary::of)
        {
            let relative_path = state_file::relative_path(data_dir, &path);
            inputs
                .retain(|it| it.relative_path != relative_path || !it.belongs_to(source, desired));
            inputs.push(Input {
                connector: source.name.clone(),
                path: path.display().to_string(),
                relative_path,
                topics: connector::outputs(source),
                summary,
            });
        }
    }
    state_file::write_json(data_dir, FILE, &inputs)
}

/// Deletes the record, because a run without `--once` accepts edits, and may end abruptly.
///
/// # Errors
/// If the directory is not writable.
pub(super) fn forget(data_dir: &Path) -> Result<(), StateFileError> {
    state_file::remove(data_dir, FILE)
}

/// Describes a running source's file that was edited since it was recorded.
///
/// # Errors
/// If the record cannot be read.
pub(super) fn find_edited(
    data_dir: &Path,
    desired: &Desired,
) -> Result<Option<String>, StateFileError> {
    let inputs: Vec<Input> = state_file::read_json(data_dir, FILE)?;
    for source in desired.connectors.values() {
        let Some(path) = file::running_source_path(source) else { continue };
        let relative_path = state_file::relative_path(data_dir, &path);
        for input in inputs.iter().filter(|input| input.belongs_to(source, desired)) {
            if input.relative_path == relative_path
                && open(&path).and_then(|file| input.summary.is_edited_in(file)).unwrap_or(false)
            {
                return Ok(Some(format!(
                    "{} was edited after an earlier run read it",
                    path.display()
                )));
            }
        }
    }
    Ok(None)
}

/// Descriptions of the files that sources will read from the start, although an earlier run has
/// read their lines. That happens after a file or a connector was renamed.
#[derive(Debug, Default)]
pub(super) struct Repetitions {
    /// The file starts with the whole earlier input.
    pub(super) identical: Vec<String>,
    /// The file is either an edited copy or a new export of the same table.
    pub(super) similar: Vec<String>,
}

/// Compares the new files of sources with the earlier inputs of their topics.
///
/// # Errors
/// If the record or a source's offsets cannot be read.
pub(super) async fn find_repetitions(
    platform: &Platform,
    desired: &Desired,
) -> anyhow::Result<Repetitions> {
    let mut found = Repetitions::default();
    let Some(worker) = platform.connect.native() else { return Ok(found) };
    let inputs: Vec<Input> = state_file::read_json(&platform.env.data_dir, FILE)?;
    for source in desired.connectors.values() {
        let Some(path) = file::running_source_path(source) else { continue };
        let is_earlier = |it: &&Input| it.belongs_to(source, desired) && it.has_topic_of(source);
        let earlier_inputs: Vec<&Input> = inputs.iter().rev().filter(is_earlier).collect();
        if earlier_inputs.is_empty()
            || inputs.iter().any(|it| it.connector == source.name && Path::new(&it.path) == path)
            || relocation::has_offset(&worker.herder(), &source.name, &path).await?
        {
            continue;
        }
        let relative_path = state_file::relative_path(&platform.env.data_dir, &path);
        for (age, input) in earlier_inputs.into_iter().enumerate() {
            let Input { summary, path: earlier, .. } = input;
            let shown = path.display();
            let is_other_file = input.relative_path != relative_path;
            let is_repeated = |file| summary.is_repeated_in(file, is_other_file);
            if open(&path).and_then(is_repeated).unwrap_or(false) {
                found.identical.push(format!(
                    "Connector/{} would read {shown} from its start, although an earlier run read \
                     the same lines from {earlier}",
                    source.name,
                ));
            } else if age < COMPARED_INPUTS
                && open(&path).and_then(|file| summary.is_edited_in(file)).unwrap_or(false)
            {
                found
                    .similar
                    .push(format!("{shown} has most lines of the earlier input {earlier}"));
            }
        }
    }
    Ok(found)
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
            (original.replacen("9.90", "9.50", 400), true),
            (rows(2).replace('\n', "\r\n"), false),
        ] {
            assert_eq!(summary.is_edited_in(content.as_bytes()).unwrap(), is_edit, "{content}");
        }
    }
}
