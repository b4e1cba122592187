//! One partition's replica on this node, as leader or follower: decisions over the storage log, without sockets, threads, clock
//! or metadata image. Whoever owns a [`Replica`] holds it under a short lock, tells it what has come, and does what it says.
//!
//! | file | what |
//! |---|---|
//! | `replica` | [`Replica`]: log, role, watermark; taking a new assignment; who may write and read here: epochs fence ([`ServeError`]); taking records as leader; what is on disk; the log goes to another directory of this node |
//! | `assignment` | [`Assignment`], [`Rules`]: what metadata and configs say |
//! | `leader` | what a leader knows of its followers |
//! | `isr` | [`IsrProposal`]: who leaves and who joins the in-sync replicas; how far records are committed |
//! | `fetch` | reading: consumers up to the high watermark, followers up to the end; where a follower diverges |
//! | `follower` | the next fetch; taking records from the leader; cutting off what the leader does not have; whether a follower can still learn what was deleted |
//! | [`throttle`] | how fast replicas that are not in sync are filled |
//!
//! Must not know: tokio, requests and responses, other partitions, who asks.
//!
//! Invariants
//! - The high watermark is the least of what the *maximal* ISR holds: the committed one and whoever an undecided proposal
//!   would add. It never goes back under one leader.
//! - Under `log.flush.before.ack` a replica holds what it has on disk, and a follower fetches from there only.
//! - Nothing is committed while the metadata, as far as it is known here, lets a replica outside the ISR lead (KIP-966): whatever
//!   `min.insync.replicas` leader and controller go by, and whenever they learn of another.
//! - A truncation is by leader epoch, never by high watermark (KIP-101, KIP-279, KIP-595).
//! - A new assignment of the same leader epoch changes nothing of what is known of the followers.
//!
//! Time: `now_ms` is by a clock that never goes back, unless it is called `wall_ms` (since 1970; what records carry).

mod assignment;
mod compat;
mod fetch;
mod follower;
mod isr;
mod leader;
#[cfg(feature = "planted")]
mod planted;
mod replica;
pub mod throttle;

pub use assignment::{Assignment, Rules};
pub use fetch::{Divergence, FollowerFetch, Noted, ReadRange, Registration};
pub use follower::{FetchPosition, FromLeader, NextFetch, TakeError, Truncation};
pub use isr::{IsrOutcome, IsrProposal};
#[cfg(feature = "planted")]
pub use planted::Planted;
pub use replica::{Changed, Replica, ServeError};

#[cfg(test)]
mod tests;
