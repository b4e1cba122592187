//! Plans partition reassignments to empty brokers ([`evacuate`]), balance load ([`spread`]) and
//! change the replication factor ([`resize`]).
//!
//! Planning is a pure function from the image and a [`Survey`] of sizes, traffic and free space to
//! a bounded number of reassignments. Moves in progress are in the image, so planning resumes after
//! any interruption.
//!
//! Plans move only the replicas that must move. They leave at least [`Disk::headroom`] free on each
//! destination, and never target a broker that has not reported its free space.

mod error;
mod evacuate;
mod even;
mod leaders;
mod load;
mod placement;
mod resize;
mod spread;
mod survey;
#[cfg(test)]
mod testing;
mod traffic;

use protocol::Str;

pub use evacuate::{Remaining, evacuate, remaining};
pub use load::{bytes_under_way, under_way};
pub use resize::{Misfits, misfits, resize};
pub use spread::spread;
pub use survey::{Disk, Report, Sizes, Survey};
pub use traffic::{Rate, Traffic};

use crate::controller::Reassignment;
use crate::image::PartitionImage;

/// The next batch of reassignments.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Plan {
    /// The reassignments to request.
    pub moves: Vec<Reassignment>,
    /// Bytes that will be copied.
    pub bytes: u64,
    /// Partitions that cannot be moved.
    pub blocked: Vec<Blocked>,
}

impl Plan {
    /// Adds a move of a partition of `bytes`; those are copied to each broker that does not hold it
    /// yet.
    fn add(
        &mut self,
        (topic, index): (&str, i32),
        before: &PartitionImage,
        replicas: Vec<i32>,
        bytes: u64,
    ) {
        let new = replicas.iter().filter(|id| !before.replicas.contains(id)).count();
        self.bytes += bytes * new as u64;
        let topic = topic.to_owned();
        self.moves.push(Reassignment { topic, partition: index, replicas: Some(replicas) });
    }
}

/// A partition that cannot be moved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocked {
    /// The topic.
    pub topic: Str,
    /// The reason and the suggested action.
    pub why: String,
}
