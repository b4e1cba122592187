//! Tails a text file, reading complete lines from a byte position.
//!
//! Reading continues if an editor replaces the file with an edited copy. A different or truncated
//! file is read from the start, which is reported in the log and task status. See
//! [`super::identity`] for replacement detection and [`super::text`] for decoding.
//!
//! * `rotation`: decides which open file to read.
//! * `file`: applies those decisions.
//! * `skipped`: finds the bytes that a rotation skips.
//! * `handle`: an open file.
//! * `siblings`: rotated files in the same directory.
//! * `outcome`: read results.

mod file;
mod handle;
mod outcome;
#[cfg(test)]
mod replacement_tests;
mod rotation;
#[cfg(test)]
mod rotation_tests;
mod siblings;
mod skipped;

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use bytes::{Bytes, BytesMut};
use encoding_rs::{Encoding, UTF_8};
use file::Anchor;
use handle::Handle;
use protocol::Str;
use rotation::Rotation;

use super::changes::Stamp;
use super::identity::Identity;
use super::look::{lines_before, read_at};
use super::offset::Origin;
use super::text::{DECISIVE_BYTES, TextFormat};

pub(super) use outcome::Skipped;
pub use outcome::{Line, ReadError, Seen};

/// Maximum bytes scanned to find a line number for a warning. Later lines are reported by position.
const MAX_COUNTED_BYTES: u64 = 1 << 30;

/// Maximum line length. A longer line would not fit in a record, and fails the task.
pub const MAX_LINE_BYTES: usize = 16 << 20;

/// Read buffer size.
pub const CHUNK_BYTES: usize = 64 << 10;

/// A reader that tails one file.
#[derive(Debug)]
pub struct TextReader {
    path: PathBuf,
    rotation: Rotation,
    /// The files to which the position refers.
    origin: Origin,
    anchor: Anchor,
    /// The newest modification time of the open files when the path last named one of them.
    last_write: Option<SystemTime>,
    /// The configured encoding. If none is configured or detected, the file is decoded as lossy
    /// UTF-8.
    encoding: Option<&'static Encoding>,
    format: TextFormat,
    /// The position after the last delivered line.
    position: u64,
    /// Whether the position came without a checksum, as a user sets it. It may be inside a line.
    is_manual_position: bool,
    /// Buffered bytes after the position.
    buffer: BytesMut,
    /// Length of the prefix of `buffer` known to contain no line ending.
    searched: usize,
    identity: Identity,
    /// The next line's error, deferred until earlier lines are delivered.
    failure: Option<ReadError>,
    /// The position at which the last replacement was detected.
    replaced_at: Option<u64>,
    /// Description of the first line that needed U+FFFD replacement.
    garbled: Option<String>,
    /// Losses that the task has not reported yet.
    skipped: Vec<Skipped>,
    /// The position inside a line that was delivered in two parts, until the task reports it.
    split_at: Option<u64>,
}

impl TextReader {
    /// Creates a reader at a position, with an optional `checksum` of the preceding bytes. Invalid
    /// text is an error only if an encoding is given.
    pub fn new(
        path: &Path,
        encoding: Option<&'static Encoding>,
        position: u64,
        checksum: Option<u32>,
    ) -> TextReader {
        TextReader {
            path: path.to_owned(),
            rotation: Rotation::default(),
            origin: Origin::default(),
            anchor: Anchor::Stored,
            last_write: None,
            encoding,
            format: TextFormat::of(&[], encoding.unwrap_or(UTF_8)),
            position,
            is_manual_position: position > 0 && checksum.is_none(),
            buffer: BytesMut::new(),
            searched: 0,
            identity: Identity::stored(checksum),
            failure: None,
            replaced_at: None,
            garbled: None,
            skipped: Vec::new(),
            split_at: None,
        }
    }

    /// Sets the files to which the position refers, so that they are found after a rename.
    pub(super) fn with_origin(self, origin: Origin) -> TextReader {
        TextReader { origin, ..self }
    }

    pub(super) fn origin(&self) -> Origin {
        self.origin
    }

    pub fn position(&self) -> u64 {
        self.position
    }

    pub(super) fn is_manual_position(&self) -> bool {
        self.is_manual_position
    }

    /// Returns the current metadata stamp of the path and the open files.
    pub fn stamp(&self) -> Stamp {
        Stamp::with_open_files(&self.path, &self.open_files())
    }

    pub(super) fn open_files(&self) -> Vec<Arc<File>> {
        self.rotation.handles().map(|handle| Arc::clone(&handle.file)).collect()
    }

    /// Returns whether the next read would close a rotated or deleted file.
    pub(super) fn has_file_to_close(&self, now: Instant) -> bool {
        self.rotation.has_expired(now)
    }

    /// Returns the checksum of the bytes before the position, if known.
    pub fn checksum(&self) -> Option<u32> {
        self.identity.checksum(self.position)
    }

    /// Returns the position at which a replacement was detected and reading restarted.
    pub fn replaced_at(&self) -> Option<u64> {
        self.replaced_at
    }

    /// Describes the first line that needed U+FFFD replacement: `line 4 is not UTF-8 text`.
    pub fn garbled(&self) -> Option<&str> {
        self.garbled.as_deref()
    }

    /// Returns the losses that were found since the last call.
    pub(super) fn take_skipped(&mut self) -> Vec<Skipped> {
        std::mem::take(&mut self.skipped)
    }

    /// Returns the position at which a line that [`Self::take_rest`] delivered has continued, once.
    pub(super) fn take_split(&mut self) -> Option<u64> {
        self.split_at.take()
    }

    /// Reads up to `max` complete lines. A missing file is not an error.
    ///
    /// # Errors
    /// When the file cannot be read, or the next line is longer than [`MAX_LINE_BYTES`] or not in
    /// the configured encoding.
    pub fn read(&mut self, max: usize) -> Result<(Vec<Line>, Seen), ReadError> {
        self.read_at_time(max, Instant::now())
    }

    fn read_at_time(&mut self, max: usize, now: Instant) -> Result<(Vec<Line>, Seen), ReadError> {
        let mut lines = Vec::new();
        let result = self.read_into(&mut lines, max, now);
        let result = result.or_else(|error| self.leave_if_stale(error, now));
        self.check_watched(now);
        if self.position == 0 && matches!(result, Ok(Seen::End { .. })) {
            self.exclude_earlier_rotations();
        }
        match result {
            Ok(seen) => Ok((lines, seen)),
            Err(error) if lines.is_empty() => Err(error),
            Err(error) => {
                self.failure = Some(error);
                Ok((lines, Seen::More))
            }
        }
    }

    fn read_into(
        &mut self,
        lines: &mut Vec<Line>,
        max: usize,
        now: Instant,
    ) -> Result<Seen, ReadError> {
        if let Some(failure) = self.failure.take() {
            return Err(failure);
        }
        // An unreadable replacement fails the read only after the open files are drained.
        let path_exists = self.follow_path(now);
        let mut is_verified = false;
        loop {
            while let Some(line) = self.take_line()? {
                lines.push(line);
                if lines.len() >= max {
                    return Ok(Seen::More);
                }
            }
            if !is_verified && !self.verify(now)? {
                return Ok(Seen::More);
            }
            is_verified = true;
            if self.fill()? {
                continue;
            }
            let has_successor = self.rotation.has_successor();
            // The lines of one read come from one file.
            if has_successor && lines.is_empty() {
                self.switch(now);
                is_verified = false;
                continue;
            }
            if !has_successor && self.rotation.record_drained(now) {
                self.leave();
            }
            let unfinished = self.buffer.len() - self.mark();
            if unfinished <= CHUNK_BYTES {
                // An unterminated line may still change, so reread it next time.
                self.clear_buffer();
            }
            if has_successor {
                return Ok(Seen::Renamed);
            }
            return Ok(if path_exists? { Seen::End { unfinished } } else { Seen::Missing });
        }
    }

    fn io(&self, source: io::Error) -> ReadError {
        ReadError::Io { path: self.current_path(), source }
    }

    /// Reads more into the buffer. Returns `false` at EOF.
    fn fill(&mut self) -> Result<bool, ReadError> {
        if self.buffer.len() > MAX_LINE_BYTES {
            let line = self.line_number()?;
            return Err(ReadError::LineTooLong { path: self.current_path(), line });
        }
        let Some(Handle { file, .. }) = self.rotation.current() else { return Ok(false) };
        let old_length = self.buffer.len();
        self.buffer.resize(old_length + CHUNK_BYTES, 0);
        let read = read_at(file, &mut self.buffer[old_length..], self.position + old_length as u64);
        self.buffer.truncate(old_length + read.as_ref().copied().unwrap_or(0));
        let read = read.map_err(|e| self.io(e))?;
        if old_length == 0 && read > 0 {
            // Check after reading, since the file may have been empty until now.
            let mut first = [0; DECISIVE_BYTES];
            let length = read_at(file, &mut first, 0).map_err(|e| self.io(e))?;
            self.format = TextFormat::of(&first[..length], self.encoding.unwrap_or(UTF_8));
            self.align();
        }
        Ok(read > 0)
    }

    /// Advances to a character boundary. Older versions stored positions inside a UTF-16 line feed.
    fn align(&mut self) {
        if !self.position.is_multiple_of(self.format.unit() as u64) {
            let half = self.buffer.split_to(1);
            self.identity.remember(self.position, &half);
            self.position += 1;
        }
    }

    fn clear_buffer(&mut self) {
        self.buffer.clear();
        self.searched = 0;
    }

    fn take_line(&mut self) -> Result<Option<Line>, ReadError> {
        loop {
            match self.format.line_end(&self.buffer, self.searched) {
                Err(searched) => {
                    self.searched = searched;
                    return Ok(None);
                }
                Ok(end) => {
                    if let Some(line) = self.take(end.text, end.next)? {
                        return Ok(Some(line));
                    }
                }
            }
        }
    }

    /// Returns the unterminated last line of a finished file.
    ///
    /// # Errors
    /// As [`TextReader::read`].
    pub fn take_rest(&mut self) -> Result<Option<Line>, ReadError> {
        while self.fill()? {}
        if self.buffer.len() == self.mark() || self.format.line_end(&self.buffer, 0).is_ok() {
            return Ok(None);
        }
        let last = self.buffer.len().saturating_sub(self.format.unit());
        let has_terminator = self.format.ending_at(&self.buffer, last).is_some();
        self.take(if has_terminator { last } else { self.buffer.len() }, self.buffer.len())
    }

    /// Consumes bytes up to `next` as a line whose text ends at `text`. Returns `None` if they only
    /// terminate an already delivered line.
    fn take(&mut self, text: usize, next: usize) -> Result<Option<Line>, ReadError> {
        let is_ending = text == 0 && self.ends_last_line(next);
        let mark = self.mark().min(text);
        let bytes = self.buffer.split_to(next).freeze();
        self.searched = 0;
        let decoded = self.decode(bytes.slice(mark..text))?;
        if text > 0 && !self.is_manual_position && self.is_inside_line() {
            self.split_at = Some(self.position);
        }
        self.is_manual_position = false;
        self.identity.remember(self.position, &bytes);
        self.position += bytes.len() as u64;
        let line = Line { text: decoded, end: self.position, checksum: self.checksum() };
        Ok((!is_ending).then_some(line))
    }

    fn decode(&mut self, bytes: Bytes) -> Result<Str, ReadError> {
        if let Some(text) = self.format.decode(bytes.clone()) {
            return Ok(text);
        }
        let encoding = self.format.name();
        if self.encoding.is_some() {
            let line = self.line_number()?;
            return Err(ReadError::OtherEncoding { path: self.current_path(), line, encoding });
        }
        if self.garbled.is_none() {
            self.garbled = Some(format!("{} is not {encoding} text", self.describe_location()?));
        }
        Ok(self.format.decode_with_replacement(&bytes))
    }

    /// Returns whether text, and not a line ending, precedes the position.
    fn is_inside_line(&self) -> bool {
        let before = self.identity.before();
        let last = before.len().checked_sub(self.format.unit());
        last.is_some_and(|last| self.format.ending_at(before, last).is_none())
    }

    /// Whether an ending of this length at the position belongs to the line before it.
    fn ends_last_line(&self, length: usize) -> bool {
        let before = self.identity.before();
        let Some(last) = before.len().checked_sub(self.format.unit()) else { return false };
        match self.format.ending_at(before, last) {
            None => true,
            Some(b'\r') => {
                length == self.format.unit()
                    && self.format.ending_at(&self.buffer, 0) == Some(b'\n')
            }
            Some(_) => false,
        }
    }

    /// Returns the length of any byte order mark before the next line.
    fn mark(&self) -> usize {
        if self.position == 0 { self.format.mark().min(self.buffer.len()) } else { 0 }
    }

    /// Describes the current line's location.
    fn describe_location(&self) -> Result<String, ReadError> {
        if self.position > MAX_COUNTED_BYTES {
            return Ok(format!("the line at byte {}", self.position));
        }
        Ok(format!("line {}", self.line_number()?))
    }

    fn line_number(&self) -> Result<u64, ReadError> {
        let Some(Handle { file, .. }) = self.rotation.current() else { return Ok(1) };
        let before = lines_before(file, self.format, self.position).map_err(|e| self.io(e))?;
        Ok(before + 1)
    }
}

#[cfg(test)]
#[path = "text_reader_tests.rs"]
mod tests;
