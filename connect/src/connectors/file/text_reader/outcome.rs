//! Read results.

use std::io;
use std::path::PathBuf;

use protocol::Str;

use super::MAX_LINE_BYTES;

/// An error reading a file.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("cannot read {path}: {source}")]
    Io { path: PathBuf, source: io::Error },
    #[error("{path} is not a regular file; name a text file")]
    NotAFile { path: PathBuf },
    #[error("line {line} of {path} is longer than {MAX_LINE_BYTES} bytes; is this a text file?")]
    LineTooLong { path: PathBuf, line: u64 },
    #[error(
        "line {line} of {path} is not {encoding} text; set 'encoding' to the one that the file has, or remove it to read the file as UTF-8 with U+FFFD in place of other bytes"
    )]
    OtherEncoding { path: PathBuf, line: u64, encoding: &'static str },
}

/// Bytes of a rotated file that will not be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Skipped {
    /// The bytes from `position` on. `file` is `None` if it was deleted or moved elsewhere.
    Bytes { file: Option<PathBuf>, position: u64 },
    /// The file was compressed or overwritten, so its length is unknown.
    Unknown { position: u64 },
}

/// A line without its terminator, and the resume position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub text: Str,
    /// The position after the line.
    pub end: u64,
    /// The checksum of the bytes before that position.
    pub checksum: Option<u32>,
}

/// The reason a read stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// There may be more.
    More,
    /// End of file, with the length of any unterminated line.
    End { unfinished: usize },
    /// End of a renamed or deleted file. The next read continues in its replacement.
    Renamed,
    /// There is no such file.
    Missing,
}
