//! Tails a text file, reading complete lines from a byte position.
//!
//! Reading continues if an editor replaces the file with an edited copy. A different or truncated
//! file is read from the start, which is reported in the log and task status. See
//! [`super::identity`] for replacement detection and [`super::text`] for decoding.
//!
//! * `file`: tracks the open file.
//! * `buffer`: reads its bytes.
//! * `lines`: takes lines from them.
//! * `outcome`: read results.

mod buffer;
mod file;
mod lines;
mod outcome;

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use bytes::BytesMut;
use encoding_rs::{Encoding, UTF_8};

use super::changes::Stamp;
use super::identity::Identity;
use super::text::TextFormat;
use file::Opened;

pub use outcome::{Line, ReadError, Seen};

/// Maximum line length. A longer line would not fit in a record, and fails the task.
pub const MAX_LINE_BYTES: usize = 16 << 20;

/// Read buffer size.
pub const CHUNK_BYTES: usize = 64 << 10;

/// A reader that tails one file.
#[derive(Debug)]
pub struct TextReader {
    path: PathBuf,
    file: Option<File>,
    /// The configured encoding. If none is configured or detected, the file is decoded as lossy
    /// UTF-8.
    encoding: Option<&'static Encoding>,
    format: TextFormat,
    /// The position after the last delivered line.
    position: u64,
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
            file: None,
            encoding,
            format: TextFormat::of(&[], encoding.unwrap_or(UTF_8)),
            position,
            buffer: BytesMut::new(),
            searched: 0,
            identity: Identity::stored(checksum),
            failure: None,
            replaced_at: None,
            garbled: None,
        }
    }

    pub fn position(&self) -> u64 {
        self.position
    }

    /// Returns the file's current metadata stamp.
    pub fn stamp(&self) -> Stamp {
        Stamp::of(&self.path)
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

    /// Reads up to `max` complete lines. A missing file is not an error.
    ///
    /// # Errors
    /// When the file cannot be read, or the next line is longer than [`MAX_LINE_BYTES`] or not in
    /// the configured encoding.
    pub fn read(&mut self, max: usize) -> Result<(Vec<Line>, Seen), ReadError> {
        let mut lines = Vec::new();
        match self.read_into(&mut lines, max) {
            Ok(seen) => Ok((lines, seen)),
            Err(error) if lines.is_empty() => Err(error),
            Err(error) => {
                self.failure = Some(error);
                Ok((lines, Seen::More))
            }
        }
    }

    fn read_into(&mut self, lines: &mut Vec<Line>, max: usize) -> Result<Seen, ReadError> {
        if let Some(failure) = self.failure.take() {
            return Err(failure);
        }
        let opened = self.open()?;
        if opened == Opened::Missing {
            return Ok(Seen::Missing);
        }
        let mut checked = false;
        loop {
            while let Some(line) = self.take_line()? {
                lines.push(line);
                if lines.len() >= max {
                    return Ok(Seen::More);
                }
            }
            if !checked && !self.is_same()? {
                return Ok(Seen::More);
            }
            checked = true;
            if !self.fill()? {
                let unfinished = self.buffer.len() - self.mark();
                if unfinished <= CHUNK_BYTES {
                    // An unterminated line may still change, so reread it next time.
                    self.forget_buffer();
                }
                return Ok(match opened {
                    Opened::Renamed => Seen::Renamed,
                    _ => Seen::End { unfinished },
                });
            }
        }
    }

    fn io(&self, source: io::Error) -> ReadError {
        ReadError::Io { path: self.path.clone(), source }
    }
}

#[cfg(test)]
#[path = "text_reader_tests.rs"]
mod tests;
