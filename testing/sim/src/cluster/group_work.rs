//! What a coordinator is asked by the members of its groups.

use groups::consumer::unserved_consumer;
use groups::coordinator::unserved_heartbeat;
use groups::{JoinAnswer, Leaving, Now, SyncAnswer};
use protocol::{ErrorCode, Str};

use super::coordinator::{Coordinator, group_name};
use super::group_joins::{join, sync};
use super::message::{Ask, GroupAnswer, Key, Message};
use super::world::World;

impl World {
    pub(super) fn serve_group(
        &mut self,
        machine: usize,
        (from, id): (usize, u64),
        key: Key,
        group: usize,
        ask: Ask,
    ) {
        let shown = matches!(ask, Ask::Offsets(_)) && self.shows_offsets(machine, &key, group);
        if let Err(error) = self.coordinates(machine, &key)
            && !(shown && error == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        {
            return self.answer_member(machine, (from, id), unserved(&ask, error));
        }
        if let Ask::Offsets(member) = &ask {
            let who = member.as_ref().map(|(member, epoch)| (&**member, *epoch));
            if let Err(error) = self.may_read(machine, &key, group, who) {
                return self.answer_member(machine, (from, id), GroupAnswer::Offsets(Err(error)));
            }
            self.positions_are_told(machine, &key, group);
            let offsets = self.offsets_of(machine, &key, group);
            return self.answer_member(machine, (from, id), GroupAnswer::Offsets(Ok(offsets)));
        }
        if let Ask::Commit { member, generation, lane, topic_id, offset } = ask {
            let commit = (group, lane, topic_id, offset);
            return self.commit(machine, (from, id), key, (member, generation), commit);
        }
        if let Ask::CommitAll(offsets) = &ask {
            return self.commit_all(machine, (from, id), key, offsets);
        }
        if let Ask::Classic(ask) = ask {
            return self.subscriber_joins(machine, (from, id), key, group, *ask);
        }
        if let Ask::Beat(request) = ask {
            return self.subscriber_beats(machine, (from, id), key, *request);
        }
        let (now, name) = (self.group_now(machine), group_name(group));
        let fresh = match ask {
            Ask::Join { .. } => Str::from(format!("m{:x}", self.random.u64(..))),
            _ => Str::EMPTY,
        };
        let Some(Coordinator { groups, .. }) = self.coordinator(machine, &key) else { return };
        let (code, outputs) = match ask {
            Ask::Join { member } => {
                (None, groups.join(&name, join(member, fresh), (from, id), now))
            }
            Ask::Sync { member, generation, assignments } => {
                let sync = sync(member, generation, assignments);
                (None, groups.sync(&name, sync, (from, id), now))
            }
            Ask::Heartbeat { member, generation } => {
                (Some(groups.heartbeat(&name, (&member, None), generation, now)), Vec::new())
            }
            Ask::Leave { member } => {
                let leaving = Leaving { member_id: member, instance_id: None };
                (None, groups.leave(&name, &[leaving], (from, id), now))
            }
            Ask::Commit { .. }
            | Ask::CommitAll(_)
            | Ask::Offsets(_)
            | Ask::Beat(_)
            | Ask::Classic(_) => (None, Vec::new()),
        };
        self.carry_out(machine, key, outputs, None);
        if let Some(code) = code {
            self.answer_member(machine, (from, id), GroupAnswer::Code(code));
        }
    }

    /// Sends a member of a group the answer to its request.
    pub(super) fn answer_member(
        &mut self,
        machine: usize,
        (to, id): (usize, u64),
        told: GroupAnswer,
    ) {
        self.send(machine, to, Message::GroupAnswered { id, told });
    }

    pub(super) fn coordinator(&mut self, machine: usize, key: &Key) -> Option<&mut Coordinator> {
        self.process(machine)?.partitions.get_mut(key)?.coordinator.as_mut()
    }

    pub(super) fn group_now(&self, machine: usize) -> Now {
        let (monotonic, wall_ms) = self.clocks(machine);
        Now { monotonic_ms: u64::try_from(monotonic).unwrap_or(0), wall_ms }
    }
}

/// What a member is told by who cannot serve it, as `broker::group::operations` does.
fn unserved(ask: &Ask, error: ErrorCode) -> GroupAnswer {
    match ask {
        Ask::Join { member } => GroupAnswer::Joined(JoinAnswer::error(member.clone(), error)),
        Ask::Sync { .. } => GroupAnswer::Synced(SyncAnswer::unserved(error)),
        Ask::Heartbeat { .. } => GroupAnswer::Code(unserved_heartbeat(error)),
        Ask::Leave { .. } | Ask::Commit { .. } | Ask::CommitAll(_) => GroupAnswer::Code(error),
        Ask::Offsets(_) => GroupAnswer::Offsets(Err(error)),
        Ask::Beat(_) => GroupAnswer::Beat(Box::new(unserved_consumer(error))),
        Ask::Classic(ask) => ask.unserved(error),
    }
}
