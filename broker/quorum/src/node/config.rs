//! Node configuration: [`NodeConfig`], [`Founding`] and [`Limits`].

use protocol::Uuid;

use crate::controller::ControllerSettings;
use crate::raft::{MAX_FETCH_BYTES, Timing, Voter};

/// Configuration of a quorum node.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// The node id, at least 0.
    pub node_id: i32,
    /// The `directory.id` from `meta.properties`. Never zero.
    pub directory_id: Uuid,
    /// The cluster id. Messages from other clusters are rejected.
    pub cluster_id: String,
    /// The voters until the log names some (`controller.quorum.voters`). Must match on all nodes.
    pub initial_voters: Vec<Voter>,
    /// Whether the node may vote and lead when in the voter set. If `false`, it is always an
    /// observer.
    pub is_voter: bool,
    /// Timeouts and intervals.
    pub timing: Timing,
    /// Settings of the controller that runs while this node leads.
    pub controller: ControllerSettings,
    /// Seed for election timeout jitter. Must differ between nodes.
    pub seed: u64,
}

/// Whether a replica with an empty log may bootstrap a new cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Founding {
    /// [`NodeConfig::initial_voters`] vote until the log names voters.
    #[default]
    Allowed,
    /// The replica only joins. Until the log names voters it does not campaign, and asks
    /// [`NodeConfig::initial_voters`] for the leader. This choice is persisted.
    Forbidden,
}

/// Size limits, which simulations reduce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// A log of fewer bytes is never compacted.
    pub compact_from_bytes: u64,
    /// Bytes of log kept before a snapshot, so slightly lagging followers need no snapshot.
    pub keep_bytes: u64,
    /// Maximum bytes per fetch. At least one frame is always sent.
    pub max_fetch_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            compact_from_bytes: 4 * 1024 * 1024,
            keep_bytes: 1024 * 1024,
            max_fetch_bytes: MAX_FETCH_BYTES,
        }
    }
}
