//! The renames that publish a Kafka partition's files exactly once, without I/O.
//!
//! ```text
//! topics/orders/partition=3/orders+3+0000000000+0000000099.avro
//! topics/orders/.commits/3/state/TOKEN      one empty folder; its name has the owner, the last batch and the last record
//!                          OWNER/           files that are being written
//!                          OWNER-N/         a batch: finished files, under the paths that they will have in the topic's folder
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
mod moves;
mod position;
#[cfg(test)]
mod simulation;
mod takeover;
mod token;

pub(crate) use commit::{Commit, Ownership};
pub(crate) use position::{Position, Seen};
pub(crate) use takeover::Takeover;
pub(crate) use token::{Folders, Last};

use crate::error::Failure;

/// A call to the NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Lists a directory. A missing one is empty.
    List(String),
    /// Lists files recursively, as relative paths.
    ListFiles(String),
    /// Also creates parents.
    MakeFolder(String),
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
pub(crate) enum Answer {
    Done,
    /// The path is missing. For a rename, the source or the target's parent.
    Missing,
    /// The target of a rename exists.
    Taken,
    Names(Vec<String>),
}

/// A sequence of requests. A request without a response is resent.
pub(crate) trait Steps {
    /// `None` when there is nothing left to do.
    fn request(&self) -> Option<Request>;

    fn answer(&mut self, answer: Answer) -> Result<(), Failure>;
}
