//! The leader and follower state machine for one partition's log, without sockets, threads, a clock
//! or the metadata image. The owner of a [`Replica`] locks it briefly, passes in events and acts on
//! the results.
//!
//! | file | purpose |
//! |---|---|
//! | `replica` | [`Replica`]: log, role, watermark; taking a new assignment; who may write and read here: epochs fence ([`ServeError`]); taking records as leader; what is on disk; the log goes to another directory of this node |
//! | `assignment` | [`Assignment`], [`Rules`]: metadata and configs |
//! | `leader` | follower progress |
//! | `isr` | [`IsrProposal`]: who leaves and who joins the in-sync replicas; how far records are committed |
//! | `fetch` | reading: consumers up to the high watermark, followers up to the end; where a follower diverges |
//! | `follower` | the next fetch; taking records from the leader; cutting off what the leader does not have; whether a follower can still learn what was deleted |
//! | `invariant` | run-time checks of the invariants below |
//! | [`throttle`] | replication throttling |
//!
//! This crate must not depend on tokio, requests, other partitions or the identity of callers.
//!
//! # Invariants
//! - The high watermark is the minimum end offset of the *maximal* ISR, which includes pending
//!   additions. It never decreases under one leader.
//! - With `log.flush.before.ack`, only flushed records count, and followers fetch from their
//!   flushed offset.
//! - Nothing is committed while the known ELR is non-empty (KIP-966), even if the leader and
//!   controller disagree on `min.insync.replicas`.
//! - A truncation is by leader epoch, never by high watermark (KIP-101, KIP-279, KIP-595).
//! - A new assignment in the same leader epoch preserves follower progress.
//!
//! `now_ms` is monotonic time. `wall_ms` is Unix time, as used in records.

mod assignment;
mod compat;
mod fetch;
mod follower;
mod invariant;
mod isr;
mod leader;
mod replica;
pub mod throttle;

pub use assignment::{Assignment, Rules};
pub use fetch::{Divergence, FollowerFetch, Noted, ReadRange, Registration};
pub use follower::{FetchPosition, FromLeader, NextFetch, TakeError, Truncation};
pub use isr::{IsrOutcome, IsrProposal};
pub use replica::{Changed, Replica, ServeError};

#[cfg(test)]
mod tests;
