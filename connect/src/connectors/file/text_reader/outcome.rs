//! What a read came to.

use std::io;
use std::path::PathBuf;

use protocol::Str;

use super::MAX_LINE_BYTES;

/// Why a file cannot be followed.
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

/// A line without its ending, and where to go on after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub text: Str,
    /// The position after it.
    pub end: u64,
    /// The checksum of the bytes before that position.
    pub checksum: Option<u32>,
}

/// Why a read delivered no more lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// There may be more.
    More,
    /// The end of the file; so many bytes of a line without an ending wait there.
    End { unfinished: usize },
    /// The end of a file that has lost its name. The next read opens the file that has the name then.
    Renamed,
    /// There is no such file.
    Missing,
}
