//! Tails a text file by byte position. Wraps a [`TextReader`] with no configured encoding or
//! checksum.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;

pub use crate::connectors::file::text_reader::MAX_LINE_BYTES;
use crate::connectors::file::text_reader::{self, TextReader};

/// An error reading a file.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("cannot read {path}: {source}")]
    Io { path: PathBuf, source: io::Error },
    #[error("{path} is not a regular file; name a text file")]
    NotAFile { path: PathBuf },
    #[error(
        "the line at byte {position} of {path} is longer than {MAX_LINE_BYTES} bytes; is this a text file?"
    )]
    LineTooLong { path: PathBuf, position: u64 },
}

/// A line in UTF-8 without its ending, and the position after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub bytes: Bytes,
    pub end: u64,
}

/// The reason a read stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// There may be more.
    More,
    /// End of file, with the length of any unterminated line.
    End { unfinished: usize },
    /// There is no such file.
    Missing,
}

/// A reader that tails one file.
#[derive(Debug)]
pub struct FileReader(TextReader);

impl FileReader {
    pub fn new(path: &Path, position: u64) -> FileReader {
        FileReader(TextReader::new(path, None, position, None))
    }

    /// Returns the position after the last delivered line.
    pub fn position(&self) -> u64 {
        self.0.position()
    }

    /// Reads up to `max` complete lines. A missing file is not an error.
    ///
    /// # Errors
    /// When the file cannot be read or holds a line longer than [`MAX_LINE_BYTES`].
    pub fn read(&mut self, max: usize) -> Result<(Vec<Line>, Seen), ReadError> {
        let (lines, seen) = self.0.read(max).map_err(|error| self.error(error))?;
        let line = |line: text_reader::Line| Line {
            bytes: Bytes::copy_from_slice(line.text.as_bytes()),
            end: line.end,
        };
        let seen = match seen {
            text_reader::Seen::More | text_reader::Seen::Renamed => Seen::More,
            text_reader::Seen::End { unfinished } => Seen::End { unfinished },
            text_reader::Seen::Missing => Seen::Missing,
        };
        Ok((lines.into_iter().map(line).collect(), seen))
    }

    fn error(&self, error: text_reader::ReadError) -> ReadError {
        match error {
            text_reader::ReadError::Io { path, source } => ReadError::Io { path, source },
            text_reader::ReadError::NotAFile { path } => ReadError::NotAFile { path },
            text_reader::ReadError::LineTooLong { path, .. } => {
                ReadError::LineTooLong { path, position: self.position() }
            }
            text_reader::ReadError::OtherEncoding { path, .. } => {
                ReadError::Io { path, source: io::ErrorKind::InvalidData.into() }
            }
        }
    }
}
