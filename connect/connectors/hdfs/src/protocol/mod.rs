//! The renames that publish a Kafka partition's files exactly once, without I/O.
//!
//! ```text
//! topics/orders/partition=3/orders+3+0000000000+0000000099.avro
//! topics/orders/.commits/3/state/TOKEN      one empty directory; its name has the owner, the last batch and the last record
//!                          OWNER/           files that are being written
//!                          OWNER-N/         a batch: finished files, under the paths that they will have in the topic's directory
//! ```
//!
//! A rename fails if its source is missing, so only one task can rename a given token.
//!
//! * [`Commit`] moves files into a batch, renames the token so that it names the batch, and moves
//!   the files to their places.
//! * [`Takeover`] renames the token to a new owner, finishes its batch and cleans up. A stale owner
//!   cannot commit, and no lease has to expire.
//! * [`Position`] checks that the topic is the one that the files were written from.
//!
//! # Invariants
//! * Any request may be sent again, and may arrive at any later time.
//! * A batch is committed exactly when a token has named it. It is empty before the next one is
//!   committed.
//! * An owner removes only its own directories and those of lower epochs.

mod commit;
mod position;
mod renames;
#[cfg(test)]
mod simulation;
mod takeover;
mod token;

pub(crate) use commit::{Commit, Ownership};
pub(crate) use position::{Position, RecordStatus};
pub(crate) use takeover::Takeover;
pub(crate) use token::{LastRecord, PartitionDirs};

use crate::error::SinkError;

/// A call to the NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Lists a directory. A missing one is empty.
    List(String),
    /// Lists files recursively, as relative paths.
    ListFiles(String),
    /// Also creates parents.
    MakeDir(String),
    /// Never overwrites.
    Rename {
        from: String,
        to: String,
    },
    Exists(String),
    /// Removes recursively.
    Remove(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    Done,
    /// The path is missing. For a rename, the source or the target's parent.
    NotFound,
    /// The target of a rename exists.
    AlreadyExists,
    Names(Vec<String>),
}

/// A sequence of requests. A request without a response is resent.
pub(crate) trait Steps {
    /// `None` when there is nothing left to do.
    fn request(&self) -> Option<Request>;

    fn handle_response(&mut self, response: Response) -> Result<(), SinkError>;
}
