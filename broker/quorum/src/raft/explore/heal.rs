//! Liveness check: the cluster must make progress once faults stop.

use std::rc::Rc;

use super::super::random::Random;
use super::bounds::Bounds;
use super::step::Step;
use super::world::World;
use crate::record::MetadataRecord;

/// Timeouts per node before the cluster is considered stuck.
const ROUNDS: usize = 12;
/// Leader discovery attempts between timeouts.
const MAX_RETRIES: u64 = 4;
/// Maximum messages between timeouts.
const MAX_MESSAGES: usize = 500;

impl World {
    /// Checks that, without further faults, a leader commits an entry and all nodes replicate it.
    pub(super) fn check_liveness(&self, bounds: &Bounds) -> Result<(), String> {
        let mut world = self.clone();
        for _ in 0..ROUNDS {
            for node in self.nodes() {
                world.run(bounds)?;
                if world.is_healthy(bounds)? {
                    return Ok(());
                }
                if !world.has_leader(node) {
                    world.time_out(node)?;
                    world.normalize();
                }
            }
        }
        let roles = world.replicas.iter().map(|replica| {
            let raft = &replica.raft;
            (raft.me().id, raft.epoch(), raft.leader(), raft.log().end())
        });
        let roles: Vec<_> = roles.collect();
        Err(format!("no progress after all faults were healed (id, epoch, leader, end): {roles:?}"))
    }

    /// Whether a node follows a leader that answers, or is the newest one.
    fn has_leader(&self, node: i32) -> bool {
        let newest = self.nodes().map(|of| self.raft(of).epoch()).max();
        let leader = self.raft(node).leader().filter(|of| self.raft(*of).leadership().is_some());
        leader.is_some() && Some(self.raft(node).epoch()) == newest
    }

    /// Delivers messages until none is in flight.
    pub(super) fn run(&mut self, bounds: &Bounds) -> Result<(), String> {
        for attempt in 0..MAX_RETRIES {
            for _ in 0..MAX_MESSAGES {
                if self.network.is_empty() {
                    break;
                }
                *self = self.after(bounds, Step::Deliver { index: 0, late_response: false })?;
            }
            let waiting: Vec<i32> =
                self.nodes().filter(|of| self.awaits_lost_response(*of)).collect();
            if waiting.is_empty() {
                break;
            }
            for node in waiting {
                // With a frozen clock, the random choice would always pick the same contact.
                let replica = Rc::make_mut(&mut self.replicas[node as usize]);
                replica.raft.random = Random::new(attempt);
                *self = self.after(bounds, Step::Retry(node))?;
            }
        }
        Ok(())
    }

    fn is_healthy(&mut self, bounds: &Bounds) -> Result<bool, String> {
        let leaders = self.nodes().filter(|node| self.raft(*node).is_active());
        let newest = leaders.max_by_key(|node| self.raft(*node).epoch());
        let Some(leader) = newest else { return Ok(false) };
        let record = MetadataRecord::ProducerIds { next_producer_id: 99 };
        self.act(leader, false, |raft| {
            let appended = raft.append(vec![record]);
            debug_assert!(appended.is_ok());
        })?;
        self.normalize();
        self.run(bounds)?;
        let end = self.raft(leader).log().end();
        Ok(self.replicas.iter().map(Rc::as_ref).all(|of| of.raft.high_watermark() == end))
    }
}
