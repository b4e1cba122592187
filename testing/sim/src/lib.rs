//! Deterministic simulation: a world made from a seed, and scenarios that check what must never
//! happen in it.
//!
//! | module | what |
//! |---|---|
//! | [`log_crash`] | a partition's log through crashes: nothing durable is lost, nothing false is read |
//! | [`many`] | many seeds over all cores |
//! | [`metadata_crash`] | the metadata log through crashes: every answered command is there, none is half there |
//! | [`cluster`] | whole clusters: quorum, controllers, replicas, producers, consumers, groups, reassignments |
//! | [`connect`] | Connect workers and their group's coordinator: no task runs twice at a time, all run after healing |
//! | [`streams`](mod@streams) | the workers of a Streams app on such a cluster: counts and joins are exact |
//! | [`quorum`](mod@quorum) | a whole metadata quorum: network, clocks, disks, changes of the voters |
//! | `network`, `clock`, `seams`, `metadata_check` | what the worlds share |
//!
//! The scenarios run the product's own code (`storage`, `quorum`, `connect-group`, `streams`) and
//! know no time but their own steps: the same seed gives the same run.
//!
//! A scenario that cannot fail proves nothing, so each can be told to break a rule ([`Planted`],
//! [`quorum::Bug`](mod@quorum)); tests check that the broken rule is found.

#![cfg(feature = "hooks")]

mod clock;
pub mod cluster;
pub mod connect;
pub mod log_crash;
pub mod many;
mod metadata_check;
pub mod metadata_crash;
mod network;
pub mod quorum;
mod seams;
pub mod streams;

pub use sim_disk::SimDisk;

/// A bug made on purpose, to see that the checks find it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// The disk says "synced" and does nothing.
    SyncDoesNothing,
    /// What was only appended is taken for acknowledged.
    AcknowledgeBeforeSync,
    /// After a crash nobody checks the CRCs of what was not flushed: a disk may have written the
    /// end of a batch, and not its middle.
    TailsTrusted,
    /// A log's first flush leaves out one of its syncs.
    FirstSyncLeftOut(storage::planted::FirstSync),
    /// A log forgets something of its transactions.
    Forgotten(storage::planted::Forgotten),
}

/// What a scenario found to be wrong, with the step at which it did.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed}, step {step}: {what}")]
pub struct Violation {
    /// Gives this very run again.
    pub seed: u64,
    /// Counts from 0.
    pub step: u32,
    /// The broken rule.
    pub what: String,
}
