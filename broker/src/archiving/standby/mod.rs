//! Standby clusters: a second cluster follows the first through their archives, and can take over.
//!
//! ```text
//! primary ──► its archive ══ mirror ══► standby's archive ──► standby's replicas
//! ```
//!
//! Each cluster names the other's archive as its peer, and only reads it. The role is in the metadata
//! ([`rows`]), and the active controller changes it (`controller::standby`):
//!
//! 1. **Primary.** It watches its peer's archive, and is demoted on request or by a later promotion there.
//! 2. **Demoting.** Partitions reject writes, coordinators reject commits, and the controller rejects
//!    changes. It takes restore points until one is final, which means that it has every log's end.
//! 3. **Standby.** The controller mirrors the peer's points, and keeps topics and settings equal to the
//!    followed one. Partitions have no leaders, and each replica copies its records ([`follower`]).
//! 4. **Promoting.** The controller commits a point that names it as the new writer. Partitions get
//!    leaders among the replicas that have that point, in a far higher leader epoch.
//!
//! | module | purpose |
//! |---|---|
//! | [`rows`] | the role in the metadata, and the requests that change it |
//! | [`follower`], [`alignment`] | a replica's copy; whether its log is a prefix of the archived one |
//! | [`fencing`] | recognizes a later promotion in the peer's archive |
//!
//! # Invariants
//! - Nothing is acknowledged after the cut of a final point, and only a successor of another point
//!   cancels a demotion.
//! - The promotion's point is in the archive before any partition has a leader. It takes the next
//!   number, and the new primary deletes a later point that a delayed mirror writes.
//! - A standby keeps offsets, leader epochs and producer ids, so its archive needs no conversion.
//! - Every leader first aborts the open transactions of earlier primaries.
//! - A standby discards only records that its cluster's archive has had, unless an administrator demotes
//!   a fenced cluster that has lost its archive.
//!
//! # Caveats
//! - Fencing needs the peer's archive. A primary that cannot read it continues to serve.
//! - A replica copies a compacted partition again whenever the primary has rewritten its chunks.

pub(super) mod alignment;
pub(super) mod fencing;
pub(super) mod follower;
pub(super) mod rows;
