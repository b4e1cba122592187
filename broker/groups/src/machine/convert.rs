//! A group that changes to the protocol of KIP-848, or comes back from it.

use protocol::{ErrorCode, Str};

use super::{Effect, Group, GroupSettings, JoinAnswer, Member, Now, State, SyncAnswer};
use crate::subscription::CONSUMER;

impl Group {
    /// A group of consumers that has come back from the new protocol. [`Group::restart`] it when it is in the log. It has no leader before
    /// its members have joined again, and its record says so: the next coordinator then asks them too.
    pub(crate) fn reverted(id: Str, generation: i32, members: Vec<Member>, now: Now) -> Self {
        let protocol = (Some(CONSUMER.into()), None);
        let mut group = Self::restore(id, generation, protocol, None, members, now.wall_ms, now);
        group.protocol_name = group.choose_protocol();
        group
    }

    /// Whether its members have not joined since the group has come back from the new protocol: nobody has assigned them the partitions
    /// of those that have gone.
    pub(crate) fn needs_rebalance(&self) -> bool {
        self.state == State::Stable && self.leader.is_none()
    }

    /// Asks all members to join again.
    pub(crate) fn restart(&mut self, settings: &GroupSettings, now: Now, out: &mut Vec<Effect>) {
        self.rebalance_if_possible(settings, now, out);
    }

    /// The group goes on without this: whoever waits joins again, and finds it.
    pub(crate) fn dissolve(mut self, out: &mut Vec<Effect>) {
        let error = ErrorCode::REBALANCE_IN_PROGRESS;
        for member in self.members.values_mut() {
            if let Some(request) = member.joining.take() {
                out.push(Effect::Joined(request, JoinAnswer::error(member.id.clone(), error)));
            }
            if let Some(request) = member.syncing.take() {
                out.push(Effect::Synced(request, SyncAnswer::error(error)));
            }
        }
    }
}
