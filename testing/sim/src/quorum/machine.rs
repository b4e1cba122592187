//! A quorum node with its disk and clock.

use std::path::Path;
use std::sync::Arc;

use protocol::Uuid;
use quorum::controller::ControllerSettings;
use quorum::node::{Founding, Limits, NodeConfig, QuorumNode};
use quorum::raft::{Timing, Voter};
use storage::Disk;

use super::moves::Discovery;
use super::world::Plan;
use crate::clock::MachineClock;
use crate::seams::AnyConfig;
use sim_disk::{SimDisk, data_dir};

/// Short timeouts, so that short runs have many events.
pub(crate) const TIMING: Timing = Timing {
    election_timeout_ms: 300,
    election_backoff_max_ms: 300,
    fetch_timeout_ms: 600,
    request_timeout_ms: 400,
    retry_backoff_ms: 20,
    fetch_max_wait_ms: 150,
};

#[derive(Debug)]
pub(super) struct Machine {
    pub(super) id: usize,
    pub(super) directory_id: Uuid,
    pub(super) disk: SimDisk,
    /// `None` while it is down.
    pub(super) node: Option<QuorumNode>,
    /// Incremented on each start, to invalidate the previous process's ticks.
    pub(super) life: u64,
    /// Incremented for each new deadline.
    pub(super) alarm: u64,
    pub(super) paused_until: u64,
    /// Offset of the last image published by this process.
    pub(super) published: u64,
    /// The listen address, initially the machine's index.
    pub(super) address: u16,
    pub(super) discovery: Discovery,
    time: MachineClock,
    /// Whether it may bootstrap a cluster, which requires its original disk.
    bootstrap: Founding,
    seed: u64,
}

impl Machine {
    pub(super) fn new(id: usize, seed: u64, random: &mut fastrand::Rng) -> Self {
        let mut machine = Self {
            id,
            directory_id: Uuid::ZERO,
            disk: SimDisk::new(0),
            node: None,
            life: 0,
            alarm: 0,
            paused_until: 0,
            published: 0,
            address: id as u16,
            discovery: Discovery::default(),
            time: MachineClock::new(random),
            bootstrap: Founding::Allowed,
            seed,
        };
        machine.new_disk(random);
        machine.bootstrap = Founding::Allowed;
        machine
    }

    pub(super) fn new_disk(&mut self, random: &mut fastrand::Rng) {
        self.disk = SimDisk::new(random.u64(..));
        self.directory_id = Uuid::from_random(random.u128(..));
        self.bootstrap = Founding::Forbidden;
    }

    pub(super) fn replica(&self) -> Voter {
        Voter { id: self.id as i32, directory_id: self.directory_id }
    }

    pub(super) fn clock(&self, now: u64) -> u64 {
        self.time.at(now)
    }

    pub(super) fn jump(&mut self, ms: i64) {
        self.time.jump(ms);
    }

    pub(super) fn start(&mut self, now: u64, plan: &Plan) -> Result<(), String> {
        self.life += 1;
        self.published = 0;
        let config = NodeConfig {
            node_id: self.id as i32,
            directory_id: self.directory_id,
            cluster_id: "simulated".into(),
            initial_voters: plan.initial_voters.clone(),
            is_voter: self.id < plan.voters,
            timing: TIMING,
            controller: ControllerSettings::default(),
            seed: self.seed ^ self.life,
        };
        let text = |error: &dyn std::fmt::Display| format!("machine {}: {error}", self.id);
        let dir = data_dir();
        self.disk.make_durable(&dir).map_err(|e| text(&e))?;
        let limits = Limits {
            compact_from_bytes: plan.compact_from_bytes,
            keep_bytes: plan.compact_from_bytes / 4,
            max_fetch_bytes: plan.max_fetch_bytes,
        };
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        let dir = dir.join(Path::new("__cluster_metadata"));
        let now = self.clock(now);
        let schema = Arc::new(AnyConfig);
        let opened = QuorumNode::open_as(self.bootstrap, config, schema, disk, &dir, now, limits);
        let mut node = opened.map_err(|e| text(&e))?;
        if self.bootstrap == Founding::Forbidden {
            node.add_contacts(0..plan.voters as i32);
        }
        self.published = node.image().offset();
        self.node = Some(node);
        Ok(())
    }
}
