//! What a coordinator is asked by members with the new protocol, as `broker::group::consumers` does it.

use std::sync::Arc;

use groups::consumer::{AWAY, LEAVING};
use groups::{ConsumerHeartbeat, Join};
use protocol::messages::ConsumerGroupHeartbeatRequest;
use protocol::{ErrorCode, Str};

use super::Mistake;
use super::client::Kind;
use super::coordinator::{Coordinator, group_name};
use super::group_configs::configs;
use super::group_topics::GroupTopics;
use super::message::Key;
use super::subscriber_classic::ClassicAsk;
use super::subscriber_streams;
use super::world::World;

impl World {
    pub(super) fn subscriber_beats(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        mut request: ConsumerGroupHeartbeatRequest,
    ) {
        if request.member_epoch > 0 && self.has(Mistake::SilenceIsConsent) {
            request.topic_partitions = Some(Vec::new());
        }
        if request.member_epoch == AWAY && self.has(Mistake::StaticMembersForgotten) {
            request.member_epoch = LEAVING;
        }
        let (now, is_streams) = (self.group_now(machine), self.plan.has_streams_groups());
        let Some(coordinator) = self.informed(machine, &key, who) else { return };
        let outputs = if is_streams {
            coordinator.groups.streams_heartbeat(&subscriber_streams::heartbeat(request), who, now)
        } else {
            let beat = ConsumerHeartbeat { request, version: 1, ..ConsumerHeartbeat::default() };
            coordinator.groups.consumer_heartbeat(&beat, who, now)
        };
        self.carry_out(machine, key, outputs, None);
    }

    /// A member of the same group asks something with the classic protocol.
    pub(super) fn subscriber_joins(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        group: usize,
        ask: ClassicAsk,
    ) {
        let (now, name) = (self.group_now(machine), group_name(group));
        let fresh_member_id = Str::from(format!("m{:x}", self.random.u64(..)));
        let Some(coordinator) = self.informed(machine, &key, who) else { return };
        let outputs = match ask {
            ClassicAsk::Join(join) => {
                coordinator.groups.join(&name, Join { fresh_member_id, ..join }, who, now)
            }
            ClassicAsk::Sync(sync) => coordinator.groups.sync(&name, sync, who, now),
        };
        self.carry_out(machine, key, outputs, None);
    }

    /// The coordinator, with what this broker knows of topics and configs; `None` also when the request was given up, as its connection is
    /// closed, or was read before.
    fn informed(
        &mut self,
        machine: usize,
        key: &Key,
        (from, id): (usize, u64),
    ) -> Option<&mut Coordinator> {
        let client = from.checked_sub(self.machines.len()).and_then(|of| self.clients.get_mut(of));
        let Kind::Subscriber(member) = &mut client?.kind else { return None };
        if !member.awaits(id) || member.read.replace(id) == Some(id) {
            return None;
        }
        let image = Arc::clone(&self.process(machine)?.applied);
        let coordinator = self.coordinator(machine, key)?;
        coordinator.groups.set_configs(configs(&image, coordinator.migration));
        coordinator.groups.set_topics(Arc::new(GroupTopics(image)));
        Some(coordinator)
    }

    /// Whether somebody may read the offsets of a group.
    pub(super) fn may_read(
        &mut self,
        machine: usize,
        key: &Key,
        group: usize,
        who: Option<(&str, i32)>,
    ) -> Result<(), ErrorCode> {
        let Some((member, epoch)) = who else { return Ok(()) };
        let coordinator = self.coordinator(machine, key).ok_or(ErrorCode::NOT_COORDINATOR)?;
        coordinator.groups.check_fetch(&group_name(group), Some(member), epoch)
    }
}
