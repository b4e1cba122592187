//! Who sends a heartbeat, and whether it may.

use std::sync::Arc;

use protocol::messages::StreamsGroupHeartbeatRequest as Request;
use protocol::{ErrorCode, Str};

use super::edit::Edit;
use super::group::Change;
use super::layout::MAX_TASKS;
use super::member::Member;
use super::task::{MAX_SUBTOPOLOGY_ID_BYTES, Tasks};
use super::topology::Topology;
use crate::consumer::{LEAVING, NO_MEMBER, Refusal};

/// What a member may say about itself: its ids, its host for interactive queries, and its tags.
const MAX_PROFILE_BYTES: usize = 16 * 1024;

const FENCED: Refusal = Refusal(
    ErrorCode::FENCED_MEMBER_EPOCH,
    "The member is not in this epoch. It must give up its tasks and join again.",
);

/// Whether a request says what it must; gives the topology of a member that joins.
///
/// # Errors
/// What is wrong with it.
pub(crate) fn check(request: &Request) -> Result<Option<Topology>, Refusal> {
    let joins = request.member_epoch == 0;
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let mut entries = lists.into_iter().flatten().flatten();
    let has_long_id = entries.any(|of| of.subtopology_id.len() > MAX_SUBTOPOLOGY_ID_BYTES);
    let [active, standby, warmup] = lists.map(|list| {
        list.as_ref().map(|list| list.iter().map(|of| of.partitions.len()).sum::<usize>())
    });
    let said = [active, standby, warmup].into_iter().flatten();
    let (lists, tasks) = (said.clone().count(), said.sum::<usize>());
    let faults = [
        (request.member_id.is_empty(), "MemberId can't be empty."),
        (request.group_id.is_empty(), "GroupId can't be empty."),
        (request.rack_id.as_ref().is_some_and(|rack| rack.is_empty()), "RackId can't be empty."),
        (request.instance_id.is_some(), "Streams groups do not support group.instance.id."),
        (request.member_epoch < LEAVING, "MemberEpoch can't be less than -1."),
        (!matches!(lists, 0 | 3), "ActiveTasks, StandbyTasks and WarmupTasks come together."),
        (warmup.is_some_and(|tasks| tasks > 0), "Streams groups do not support WarmupTasks."),
        (tasks > MAX_TASKS, "The member names more tasks than a group can have."),
        (has_long_id, "The SubtopologyId of a task exceeds 255 bytes."),
        (profile_bytes(request) > MAX_PROFILE_BYTES, "The member's ids and tags exceed 16 KiB."),
        (joins != request.topology.is_some(), "A Topology comes with a join, and only with it."),
        (joins && request.rebalance_timeout_ms < 0, "A member joins with a RebalanceTimeoutMs."),
        (joins && (lists == 0 || tasks > 0), "A member joins with empty lists of tasks."),
    ];
    if let Some((_, message)) = faults.into_iter().find(|(is_so, _)| *is_so) {
        return Err(Refusal(ErrorCode::INVALID_REQUEST, message));
    }
    request.topology.as_ref().map(Topology::of_request).transpose()
}

fn profile_bytes(request: &Request) -> usize {
    let tags = request.client_tags.iter().flatten().flat_map(|tag| [&tag.key, &tag.value]);
    let host = request.user_endpoint.iter().map(|endpoint| &endpoint.host);
    let ids = request.rack_id.iter().chain(&request.process_id).chain([&request.member_id]);
    tags.chain(host).chain(ids).map(|text| text.len() + 1).sum()
}

impl Edit<'_> {
    /// Lets a member in. The first one of an empty group says what its topology is.
    pub(super) fn join(
        &mut self,
        id: &Str,
        request: &Request,
        own: Topology,
    ) -> Result<(), Refusal> {
        let (known, settings) = (self.group.members.get(id), self.world.settings);
        if known.is_none() && self.group.members.len() >= settings.max_size {
            let message = "The group has as many members as group.streams.max.size allows.";
            return Err(Refusal(ErrorCode::GROUP_MAX_SIZE_REACHED, message));
        }
        let has_moved = known.is_some_and(|known| is_in_other_process(known, request));
        match self.group.topology.as_deref().filter(|_| !self.group.is_empty()) {
            // The member is told that its topology is stale.
            Some(topology) if topology.epoch() > own.epoch() => {}
            Some(topology) if *topology == own => {}
            Some(_) => {
                let message = "The group's members run another topology. Stop them all first.";
                return Err(Refusal(ErrorCode::INVALID_REQUEST, message));
            }
            None => {
                self.make(Change::Topology(Some(Arc::new(own))));
                (self.memory.layout, self.memory.shutdown_by) = (None, None);
                self.memory.delayed_until_ms =
                    self.world.now.monotonic_ms + settings.initial_rebalance_delay_ms;
            }
        }
        if has_moved {
            // Its new process may have copies of the same tasks.
            self.remove_records(id);
        }
        Ok(())
    }

    /// Whether a member of the group is what it says.
    pub(super) fn recognize(
        &self,
        request: &Request,
        owned: Option<&Tasks>,
    ) -> Result<(), Refusal> {
        let member = self.group.members.get(&request.member_id);
        let member = member.filter(|_| self.group.topology.is_some()).ok_or(NO_MEMBER)?;
        let (progress, epoch) = (&member.progress, request.member_epoch);
        // A member that has not got the answer with its new epoch comes once more with the one before. It has nothing then that the
        // answer would have taken from it.
        let is_retry = epoch < progress.epoch
            && epoch == progress.previous_epoch
            && owned.is_some_and(|owned| owned.iter().all(|of| progress.assigned.contains_key(of)));
        let is_known = epoch == progress.epoch || is_retry;
        if is_known && !is_in_other_process(member, request) { Ok(()) } else { Err(FENCED) }
    }

    /// A member leaves.
    pub(super) fn leave(&mut self, request: &Request) -> Result<(), Refusal> {
        let (id, _) = self.group.members.get_key_value(&request.member_id).ok_or(NO_MEMBER)?;
        let id = id.clone();
        if request.shutdown_application {
            self.memory.shutdown_by.get_or_insert_with(|| id.clone());
        }
        self.remove(&[id]);
        Ok(())
    }
}

fn is_in_other_process(member: &Member, request: &Request) -> bool {
    request.process_id.as_ref().is_some_and(|process| *process != member.profile.process_id)
}
