//! A leader whose followers do not reach it for a while: it is alone in sync, and what it commits then, if it may, it alone has.
//!
//! Who may lead in its place (KIP-966) hangs on `min.insync.replicas`, which the leader and the controller may have from different
//! files, and on who is still registered. Random faults hardly ever change one of them in the few moments in which it matters.

use super::event::Event;
use super::fault::Fault;
use super::message::Message;
use super::world::World;
use super::{DATA_TOPIC, MAX_LAG_MS, SESSION_MS};

/// After so long without a fetch the followers are in sync no more.
const SHRUNK_MS: u64 = MAX_LAG_MS as u64 + 300;

/// Nobody fetches from a leader.
#[derive(Debug, Clone, Copy)]
pub(super) struct Alone {
    leader: usize,
    until: u64,
}

impl World {
    /// Followers do not reach a leader. When it is alone somebody raises the minimum, or takes a follower for gone, or does nothing;
    /// then the leader dies.
    pub(super) fn leave_alone(&mut self) {
        let newest = self.checker.metadata.newest();
        let partition = newest.and_then(|image| image.partition(DATA_TOPIC, 0));
        let Some((leader, replicas)) = partition.map(|of| (of.leader, of.replicas.to_vec())) else {
            return;
        };
        let Ok(leader) = usize::try_from(leader) else { return };
        let changed = SHRUNK_MS + self.random.u64(50..500);
        let dies = match self.random.u8(..3) {
            0 if self.plan.least_min_isr == 1 => {
                self.data_minimum(1);
                self.at(changed, Event::Minimum(self.plan.replication_factor));
                changed + self.random.u64(20..200)
            }
            1 if self.plan.scenario.has(&[Fault::Unregister]) => {
                let mut replicas = replicas.iter().filter_map(|id| usize::try_from(*id).ok());
                if let Some(follower) = replicas.find(|id| *id != leader) {
                    self.at(changed, Event::Leaves(follower));
                }
                changed + self.random.u64(1_000..4_000)
            }
            _ => changed + self.random.u64(20..700),
        };
        self.say(|| format!("nobody fetches from {leader} for {dies} ms; then it dies"));
        self.alone = Some(Alone { leader, until: self.now() + dies });
        self.at(dies, Event::Ambushed(leader));
        self.at(dies + SESSION_MS + 500, Event::AnyLeader);
    }

    /// Whether a message is a follower's fetch that does not reach its leader.
    pub(super) fn is_left_out(&self, to: usize, message: &Message) -> bool {
        let waits = |alone: Alone| alone.leader == to && self.now() < alone.until;
        matches!(message, Message::Fetch { .. }) && !self.healed && self.alone.is_some_and(waits)
    }
}
