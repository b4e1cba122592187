//! Kafka's file connectors: a text file's lines become records, and records become lines.
//!
//! * [`text_reader`]: tails a file by byte position. [`reader`] does so without encodings and
//!   checksums.
//! * [`text`]: encodings and line endings.
//! * [`identity`]: detection of replaced files.
//! * [`look`]: file sampling.
//! * [`offset`]: the position that is stored for a file.
//! * [`changes`]: change detection from metadata.
//! * [`source`]: the source connector; `source_task`: its task.
//! * [`format`]: line formatting.
//! * [`journal`]: exactly-once output for the sink.
//! * [`sink`]: the sink connector and its task.

pub mod changes;
mod compat;
pub mod format;
pub mod identity;
pub mod journal;
pub mod look;
pub mod offset;
pub mod sink;
pub mod source;
mod source_task;
pub mod text;
pub mod text_reader;
mod writer_registry;

#[allow(deprecated)]
pub use compat::reader;
pub use sink::FileStreamSinkConnector;
pub use source::{FileStreamSourceConnector, FinishedFileSourceConnector};

/// Part of the note of a source task whose file was truncated, replaced or edited.
#[doc(hidden)]
pub const READ_AGAIN: &str = "it was read from its start";

use crate::api::config::Config;

/// The key for the file path, relative to the worker's file directory.
pub const FILE: &str = "file";

fn non_empty_value(config: &Config, key: &str) -> Vec<String> {
    let value = config.get(key).map(|value| value.trim()).filter(|value| !value.is_empty());
    value.map(str::to_owned).into_iter().collect()
}

fn check_file(path: &str) -> Result<(), String> {
    if path.is_empty() {
        return Err("a worker has no standard input or output; name a file".to_owned());
    }
    if path.contains('\0') {
        return Err("a path must not contain NUL".to_owned());
    }
    Ok(())
}
