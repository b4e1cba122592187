//! Topics that were deleted and made anew during a session.

use super::error::SessionError;
use super::plan::Plan;
use super::workshop::Workshop;
use client::ApiError;
use protocol::Str;
use std::collections::BTreeSet;

impl Workshop {
    /// Ends the session if one of `topics` is another topic than the plan's. Returns the error of one that the brokers do not describe.
    pub(super) fn check_topic_ids(
        &self,
        plan: &Plan,
        topics: impl Iterator<Item = Str>,
    ) -> Result<Option<ApiError>, SessionError> {
        let names: BTreeSet<String> = topics.map(|topic| topic.to_string()).collect();
        if names.is_empty() {
            return Ok(None);
        }
        let mut missing = None;
        for topic in self.wait(self.admin.describe_topics(&Vec::from_iter(names)))?? {
            let name = Str::from(topic.name);
            if topic.error.is_some() {
                missing = topic.error;
            } else if plan.topic_id(&name) != topic.topic_id {
                return Err(SessionError::TopicReplaced(name));
            }
        }
        Ok(missing)
    }

    /// Before a task starts or is copied. A new changelog, as after a reset of the app, must not be taken for one that has lost its records
    /// and be written again: the next session clears the local state. Of a new input, the group may have offsets that another worker has
    /// committed: they count if this one has never begun to read the old topic.
    pub(super) fn check_task_topics(&self, plan: &Plan) -> Result<(), SessionError> {
        let changelogs = self.topology.stores().iter().map(|s| s.changelog(&self.application_id));
        self.check_topic_ids(plan, changelogs.chain(plan.inputs.keys().cloned())).map(drop)
    }
}
