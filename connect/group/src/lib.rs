//! Kafka Connect's group protocol for distributing connectors and tasks, without sockets, threads
//! or clocks.
//!
//! | module | purpose |
//! |---|---|
//! | [`member`] | one worker's membership: its jobs, rejoins and lease |
//! | [`assignor`] | eager and incremental assignment |
//! | [`wire`] | Kafka Connect's JoinGroup and SyncGroup payloads |
//! | [`session_key`] | session key rotation |
//!
//! This crate must not depend on tokio, the client, or connector behavior.
//!
//! # Invariants
//! - The leader assigns a job only if no member claims it.
//! - A member claims a job until the job has stopped.
//! - A member's lease expires before the coordinator can form a generation without it.
//! - A suspended job resumes only if no other worker can have owned it meanwhile.
//!
//! Times are monotonic milliseconds unless stated otherwise.

pub mod assignor;
mod job;
pub mod member;
mod protocol;
pub mod session_key;
pub mod wire;

pub use job::{Job, TaskId, Work};
pub use member::{Action, Heartbeat, Member, Rebalance, Settings, Synced};
pub use protocol::{PROTOCOL_TYPE, Protocol};
pub use wire::{Assignment, WireError, WorkerState};
