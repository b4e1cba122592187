//! StreamsGroupHeartbeat: a member joins, stays or leaves.

use protocol::messages::streams_group_heartbeat_response::TaskIds;
use protocol::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use protocol::{ErrorCode, Str};

use super::edit::Edit;
use super::group::Change;
use super::layout::InternalTopic;
use super::task::{Role, Tasks, by_subtopology, of_partitions};
use super::topology::Topology;
use crate::consumer::{LEAVING, MemberState, NO_MEMBER, Refusal};
use crate::timers::Timer;

/// Internal topics that one heartbeat has created; the next ones create the others.
const MAX_CREATED: usize = 200;

/// A StreamsGroupHeartbeat request with what the connection says about its sender.
#[derive(Debug, Clone, Default)]
pub struct StreamsHeartbeat {
    pub request: StreamsGroupHeartbeatRequest,
    pub client_id: Str,
    pub client_host: Str,
}

/// The answer to a [`StreamsHeartbeat`].
#[derive(Debug, Clone, Default, PartialEq)]
pub struct StreamsAnswer {
    pub response: StreamsGroupHeartbeatResponse,
    /// Whoever sends the response is to create them: the group runs no task until they exist.
    pub missing_topics: Vec<InternalTopic>,
}

impl StreamsAnswer {
    /// The answer to a request that has changed nothing.
    pub fn refused(error: ErrorCode, message: impl Into<Str>) -> Self {
        let response = StreamsGroupHeartbeatResponse {
            error_code: error.0,
            error_message: Some(message.into()),
            ..StreamsGroupHeartbeatResponse::default()
        };
        Self { response, missing_topics: Vec::new() }
    }
}

impl Edit<'_> {
    /// A heartbeat that was checked, with the topology that the check gave.
    ///
    /// # Errors
    /// Whatever has changed until then must be undone.
    pub(crate) fn heartbeat(
        &mut self,
        beat: &StreamsHeartbeat,
        topology: Option<Topology>,
    ) -> Result<StreamsAnswer, Refusal> {
        let (request, owned) = (&beat.request, owned(&beat.request));
        let id = Str::copy(&request.member_id);
        let mut answer = StreamsAnswer::default();
        let response = &mut answer.response;
        (response.member_id, response.status) = (id.clone(), Some(Vec::new()));
        if request.member_epoch == LEAVING {
            response.member_epoch = LEAVING;
            return self.leave(request).map(|()| answer);
        }
        match topology {
            Some(topology) => self.join(&id, request, topology)?,
            None => self.recognize(request, owned.as_ref())?,
        }
        let has_new_profile = self.update_profile(&id, beat);
        self.update_epoch(has_new_profile);
        let delay = self.update_target();
        let has_new_tasks = self.reconcile(&id, owned.as_ref())?;
        self.touch(&id);
        if request.shutdown_application {
            self.memory.shutdown_by.get_or_insert_with(|| id.clone());
        }

        let layout = self.layout();
        let member = self.group.members.get(&id).ok_or(NO_MEMBER)?;
        let assigned = &member.progress.assigned;
        // An answer may have been lost. A member that has missed one says what it runs.
        let knows_less = request.member_epoch != member.progress.epoch
            || owned.is_some_and(|owned| !owned.iter().eq(assigned.keys()));
        if has_new_tasks || knows_less {
            let entry = |subtopology_id, partitions| TaskIds { subtopology_id, partitions };
            response.active_tasks = Some(by_subtopology(assigned.keys(), Role::Active, entry));
            response.standby_tasks = Some(by_subtopology(assigned.keys(), Role::Standby, entry));
            response.warmup_tasks = Some(Vec::new());
        }
        response.member_epoch = member.progress.epoch;
        response.heartbeat_interval_ms = self.world.settings.heartbeat_interval_ms;
        response.status = Some(self.statuses(member, delay, layout.problem.clone()));
        response.endpoint_information_epoch = self.group.endpoints_epoch();
        if response.endpoint_information_epoch != request.endpoint_information_epoch {
            response.partitions_by_user_endpoint = Some(self.group.endpoints(self.world.topics));
        }
        answer.missing_topics = layout.missing.iter().take(MAX_CREATED).cloned().collect();
        Ok(answer)
    }

    /// Takes a member one step further; whether it may run other tasks then.
    fn reconcile(&mut self, id: &Str, owned: Option<&Tasks>) -> Result<bool, Refusal> {
        let (Some(next), Some(member)) = (self.group.step(id, owned)?, self.group.members.get(id))
        else {
            return Ok(false);
        };
        let has_new_tasks = next.assigned != member.progress.assigned;
        if next.state == MemberState::Unrevoked {
            let at_ms = self.world.now.monotonic_ms + member.rebalance_timeout_ms();
            self.memory.timers.set(id, Timer::Revocation, at_ms);
        } else {
            self.memory.timers.cancel(id, Timer::Revocation);
        }
        self.make(Change::Progress(id.clone(), Some(next)));
        Ok(has_new_tasks)
    }
}

/// The tasks that a member says it runs; `None`: the same as before.
fn owned(request: &StreamsGroupHeartbeatRequest) -> Option<Tasks> {
    let mut owned = Tasks::new();
    for (role, ids) in
        [(Role::Active, &request.active_tasks), (Role::Standby, &request.standby_tasks)]
    {
        for of in ids.as_ref()? {
            owned.extend(of_partitions(role, &of.subtopology_id, &of.partitions));
        }
    }
    Some(owned)
}
