//! Which renames make the files of one Kafka partition appear exactly once. Nothing here does I/O.
//!
//! ```text
//! topics/orders/partition=3/orders+3+0000000000+0000000099.avro
//! topics/orders/.commits/3/state/TOKEN      one empty folder; its name has the owner, the last batch and the last record
//!                          OWNER/           files that are being written
//!                          OWNER-N/         a batch: finished files, under the paths that they will have in the topic's folder
//! ```
//!
//! A rename fails when its source is gone. So of all who know the token's name, only one can rename
//! it.
//!
//! * [`Commit`] moves files into a batch, renames the token so that it names the batch, and moves
//!   the files to their places.
//! * [`Takeover`] renames the token so that it names a new owner, moves what is left of its batch,
//!   and removes what earlier owners left. An earlier owner that wakes cannot commit, and nobody
//!   waits for a lease.
//! * [`Position`] checks that the topic is the one that the files were written from.
//!
//! # Invariants
//! * Any request may be sent again, and may arrive at any later time.
//! * A batch is committed exactly when a token has named it. It is empty before the next one is
//!   committed.
//! * An owner removes only folders of lower epochs, and its own.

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
    /// The names in a folder. One that is missing has none.
    List(String),
    /// The paths of all files below a folder, relative to it.
    ListFiles(String),
    /// With the folders above it.
    MakeFolder(String),
    /// It replaces nothing.
    Rename {
        from: String,
        to: String,
    },
    Exists(String),
    /// With all that is in it.
    Remove(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Done,
    /// The path is not there. For a rename: the source, or the folder of the target.
    Missing,
    /// The target of a rename exists.
    Taken,
    Names(Vec<String>),
}

/// Work that takes one request after the other. A request without an answer is sent again.
pub(crate) trait Steps {
    /// `None` when there is nothing left to do.
    fn request(&self) -> Option<Request>;

    fn answer(&mut self, answer: Answer) -> Result<(), Failure>;
}
