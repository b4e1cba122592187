//! Why a member runs no tasks, or has to stop: the statuses in the answer to its heartbeat.

use protocol::Str;
use protocol::messages::streams_group_heartbeat_response as response;

use super::edit::Edit;
use super::member::Member;

/// What a response can say about the group, by Kafka's `StatusCode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
}

impl Edit<'_> {
    /// All that hold for a member. `delay`: why the next assignment waits; `problem`: why no task can run.
    pub(super) fn statuses(
        &self,
        member: &Member,
        delay: Option<&'static str>,
        problem: Option<(Status, Str)>,
    ) -> Vec<response::Status> {
        let own = member.profile.topology_epoch;
        let newer = self.group.topology.as_ref().map(|of| of.epoch()).filter(|epoch| *epoch > own);
        let stale = newer.map(|epoch| {
            let detail = format!("The member's topology has epoch {own}, the group's has {epoch}.");
            (Status::StaleTopology, detail.into())
        });
        let delay = delay.map(|why| (Status::AssignmentDelayed, why.into()));
        let shutdown = self.memory.shutdown_by.as_ref().map(|id| {
            let detail = format!("Member {id} has asked for the whole application to shut down.");
            (Status::ShutdownApplication, detail.into())
        });
        let status = |(status, status_detail): (Status, Str)| response::Status {
            status_code: status as i8,
            status_detail,
        };
        [stale, delay, problem, shutdown].into_iter().flatten().map(status).collect()
    }
}
