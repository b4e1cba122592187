//! The file source task.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use encoding_rs::Encoding;
use futures_util::future::BoxFuture;
use protocol::Str;
use serde_json::json;

use super::changes::{SHORTEST_WAIT, Stamp, Unchanged};
use super::offset::{FileOffset, Origin};
use super::source::{BATCH_SIZE, ENCODING, FILENAME, FileStreamSourceConnector, TOPIC};
use super::text;
use super::text_reader::{Line, Seen, Skipped, TextReader};
use super::{FILE, READ_AGAIN};
use crate::api::config::Config;
use crate::api::{
    ConnectError, ConnectRecord, Connector, OffsetMap, Schema, SchemaAndValue, SourceBatch,
    SourceOffsets, SourceRecord, SourceTask, SourceTaskContext, Value, data_problem,
};

#[derive(Debug)]
pub(super) struct FileStreamSourceTask {
    /// `None` while a read runs on another thread.
    reader: Option<TextReader>,
    topic: Str,
    file: String,
    partition: Arc<OffsetMap>,
    batch: usize,
    encoding: Option<&'static Encoding>,
    seen: Option<Seen>,
    /// Set while there is nothing to read.
    unchanged: Option<Unchanged>,
    /// The resume position if a stop interrupts a read.
    offset: FileOffset,
    origin: Origin,
    /// The offset of the last record, initially the committed one.
    last_offset: Option<OffsetMap>,
    path: PathBuf,
    /// Whether the file is no longer being written.
    is_finished: bool,
}

impl FileStreamSourceTask {
    pub(super) fn new(is_finished: bool) -> FileStreamSourceTask {
        FileStreamSourceTask {
            reader: None,
            topic: Str::default(),
            file: String::new(),
            partition: Arc::default(),
            batch: 1,
            encoding: None,
            seen: None,
            unchanged: None,
            offset: FileOffset::default(),
            origin: Origin::default(),
            last_offset: None,
            path: PathBuf::new(),
            is_finished,
        }
    }

    fn open(&self) -> TextReader {
        let FileOffset { position, checksum } = self.offset;
        TextReader::new(&self.path, self.encoding, position, checksum).with_origin(self.origin)
    }

    async fn read(&mut self) -> Result<Vec<Line>, ConnectError> {
        let mut reader = self.reader.take().unwrap_or_else(|| self.open());
        let was_garbled = reader.garbled().is_some();
        let batch = self.batch;
        let unterminated_length = self.unterminated_length();
        let work = tokio::task::spawn_blocking(move || {
            let stamp = reader.stamp();
            let mut result = reader.read(batch);
            // The unterminated tail is unchanged since the last read, so no write is in progress.
            if let Ok((lines, Seen::End { unfinished })) = &mut result
                && lines.is_empty()
                && Some(*unfinished) == unterminated_length
            {
                match reader.take_rest() {
                    Ok(line) => lines.extend(line),
                    Err(error) => result = Err(error),
                }
            }
            (reader, stamp, result)
        });
        let (mut reader, stamp, result) =
            work.await.map_err(|e| ConnectError::fatal(format!("the reader failed: {e}")))?;
        self.report_skipped(&reader.take_skipped());
        if let Some(position) = reader.take_split() {
            let message = format!(
                "a line was still being written when a run with --once ended, so its parts before \
                 and after byte {position} are separate records; write whole lines, or run \
                 without --once"
            );
            data_problem::report("ValueSplit", &self.file, message);
        }
        let (lines, seen) = result.map_err(|e| ConnectError::fatal(e.to_string()))?;
        self.offset = FileOffset { position: reader.position(), checksum: reader.checksum() };
        self.origin = reader.origin();
        if !was_garbled && let Some(garbled) = reader.garbled() {
            let message = format!(
                "{garbled}; U+FFFD takes the place of wrong bytes, also in later lines; set \
                 'encoding' if the file has another one"
            );
            data_problem::report("InvalidText", &self.file, message);
        }
        self.reader = Some(reader);
        let is_idle = matches!(seen, Seen::End { .. } | Seen::Missing);
        self.unchanged = is_idle.then(|| Unchanged::after(self.unchanged, stamp, Instant::now()));
        self.seen = Some(seen);
        Ok(lines)
    }

    fn report_skipped(&self, all: &[Skipped]) {
        let source = &self.file;
        // Only the first few subjects of a reason are listed.
        let total = match all.len() {
            0 | 1 => String::new(),
            count => format!("; it is one of at least {count} skipped files"),
        };
        for skipped in all {
            match skipped {
                Skipped::Bytes { file, position } => {
                    // A problem keeps one message, so each file is a separate subject.
                    let name = file.as_deref().and_then(Path::file_name).and_then(OsStr::to_str);
                    let file = file.as_ref().map_or_else(
                        || "the old file, which was moved or deleted,".to_owned(),
                        |file| file.display().to_string(),
                    );
                    let message = format!(
                        "the file was replaced before its end was read; append what follows byte \
                         {position} of {file} to {source}{total}"
                    );
                    data_problem::report("RecordsSkipped", name.unwrap_or(source), message);
                }
                Skipped::Unknown { position } => {
                    let message = format!(
                        "the file was rotated and then compressed or overwritten, possibly before \
                         its end was read; append anything that follows its byte {position}, and \
                         any later rotated files, to the new file"
                    );
                    data_problem::report("RecordsMayBeSkipped", source, message);
                }
            }
        }
    }

    /// Waits for the next check of an idle file and returns whether it changed.
    async fn has_changed(&self, unchanged: Unchanged) -> Result<bool, ConnectError> {
        tokio::time::sleep(unchanged.wait(Instant::now())).await;
        let Some(reader) = &self.reader else { return Ok(true) };
        if self.unterminated_length().is_some() || reader.has_file_to_close(Instant::now()) {
            return Ok(true);
        }
        let path = self.path.clone();
        let files = reader.open_files();
        let stamp =
            tokio::task::spawn_blocking(move || Stamp::with_open_files(&path, &files)).await;
        let stamp = stamp.map_err(|e| ConnectError::fatal(format!("the reader failed: {e}")))?;
        Ok(stamp != unchanged.stamp)
    }

    /// Returns the length of a last line that will never be terminated.
    fn unterminated_length(&self) -> Option<usize> {
        match self.seen {
            Some(Seen::End { unfinished }) if self.is_finished && unfinished > 0 => {
                Some(unfinished)
            }
            _ => None,
        }
    }

    fn to_batch(&self, lines: Vec<Line>, timestamp_ms: i64) -> SourceBatch {
        let offset = |line: &Line| FileOffset { position: line.end, checksum: line.checksum };
        let offsets: Vec<_> = lines.iter().map(offset).collect();
        let origin = self.origin;
        let offsets = SourceOffsets::new(Arc::clone(&self.partition), move |index| {
            origin.add_to(offsets[index].write())
        });
        let records = lines.into_iter().map(|line| ConnectRecord {
            topic: self.topic.clone(),
            value: SchemaAndValue::new(Schema::string(), Value::String(line.text)),
            timestamp_ms: Some(timestamp_ms),
            ..ConnectRecord::default()
        });
        SourceBatch::new(records.collect(), offsets)
    }

    /// Returns a record that only stores the offset, if that changed without a line. A restart
    /// needs it to find an empty or copied file after a rotation.
    fn offset_only_batch(&self) -> Option<SourceBatch> {
        // With a checksum, a user's position inside a line would be reported as a split.
        let is_manual = self.reader.as_ref().is_some_and(TextReader::is_manual_position);
        if !self.at_end() || is_manual || self.offset.checksum.is_none() {
            return None;
        }
        let offset = self.origin.add_to(self.offset.write());
        if self.last_offset.as_ref() == Some(&offset) {
            return None;
        }
        let offsets = SourceOffsets::new(Arc::clone(&self.partition), move |_| offset.clone());
        Some(SourceBatch::new(vec![ConnectRecord::default()], offsets))
    }
}

impl SourceTask for FileStreamSourceTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let (parsed, problems) = FileStreamSourceConnector.config_def().parse(config);
            if let Some(problem) = problems.into_iter().next() {
                return Err(ConnectError::fatal(problem.message));
            }
            let file = parsed.text(FILE).unwrap_or_default();
            self.file = file.to_owned();
            self.topic = Str::copy(parsed.text(TOPIC).unwrap_or_default());
            self.batch = parsed.int(BATCH_SIZE).and_then(|n| usize::try_from(n).ok()).unwrap_or(1);
            self.partition = Arc::new(match json!({ FILENAME: file }) {
                serde_json::Value::Object(map) => map,
                _ => OffsetMap::new(),
            });
            self.path = context.connector.file(file);
            let encoding = parsed.text(ENCODING).map(text::encoding).transpose();
            self.encoding = encoding.map_err(ConnectError::fatal)?;
            if let Some(offset) = context.offsets.offset(&self.partition) {
                self.offset = FileOffset::read(&offset)
                    .ok_or_else(|| ConnectError::fatal("the stored offset has no position"))?;
                // The other fields do not describe a position that a user has changed.
                if self.offset.checksum.is_some() {
                    self.origin = Origin::read(&offset);
                }
                self.last_offset = Some(offset);
            }
            self.reader = Some(self.open());
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async { self.poll_batches().await.map(SourceBatch::flatten) })
    }

    fn poll_batches(&mut self) -> BoxFuture<'_, Result<Vec<SourceBatch>, ConnectError>> {
        Box::pin(async move {
            if let Some(unchanged) = self.unchanged
                && !self.has_changed(unchanged).await?
            {
                return Ok(Vec::new());
            }
            if self.seen == Some(Seen::Renamed) {
                // Its writer may not know yet that the file was renamed.
                tokio::time::sleep(SHORTEST_WAIT).await;
            }
            let lines = self.read().await?;
            if lines.is_empty() && self.seen == Some(Seen::More) {
                // The reader suspects a replacement and checks again.
                tokio::time::sleep(SHORTEST_WAIT).await;
            }
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let now_ms = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
            let batch = if lines.is_empty() {
                self.offset_only_batch()
            } else {
                Some(self.to_batch(lines, now_ms))
            };
            let Some(batch) = batch else { return Ok(Vec::new()) };
            self.last_offset = Some(batch.offsets().offset(batch.len() - 1));
            Ok(vec![batch])
        })
    }

    fn at_end(&self) -> bool {
        matches!(self.seen, Some(Seen::End { .. })) && self.unterminated_length().is_none()
    }

    fn note(&self) -> Option<String> {
        let file = &self.file;
        let mut notes = Vec::new();
        match self.seen {
            Some(Seen::Missing) => {
                let path = self.path.display();
                return Some(format!("waits for the file {path}, which does not exist"));
            }
            Some(Seen::End { unfinished }) if unfinished > 0 && !self.is_finished => {
                // Omit the length, which would change with every write.
                notes.push(format!("the last line of {file} waits for its line ending"));
            }
            _ => {}
        }
        let reader = self.reader.as_ref();
        if let Some(position) = reader.and_then(TextReader::replaced_at) {
            notes.push(format!(
                "{file} was truncated, replaced or changed before byte {position}, so {READ_AGAIN}"
            ));
        }
        (!notes.is_empty()).then(|| notes.join("; "))
    }
}

#[cfg(test)]
#[path = "source_task_tests.rs"]
mod tests;
