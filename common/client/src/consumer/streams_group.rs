//! A consumer as a member of a streams group.

use std::time::Instant;

use protocol::Str;

use super::{ConsumeError, Consumer, membership};
use crate::StreamsMember;

impl Consumer {
    /// Joins the consumer's group as a streams group (KIP-1071), in place of
    /// [`Consumer::subscribe`]. The consumer is assigned the input partitions of its active tasks,
    /// and a rebalance revokes only those that move.
    ///
    /// `poll` fails with [`ConsumeError::Group`] if the coordinator rejects the member or cannot
    /// run the topology on the existing topics. The code is `UNSUPPORTED_VERSION` if streams groups
    /// are unsupported, and `GROUP_ID_NOT_FOUND` while the group has members of another protocol.
    pub fn join_streams_group(&self, streams_member: StreamsMember) -> Result<(), ConsumeError> {
        let coordinator = self.shared.coordinator.as_ref().ok_or(ConsumeError::NoGroup)?;
        self.shared.state.lock().last_poll = Instant::now();
        let member = membership::start_in_streams_group(&self.shared, coordinator, streams_member);
        self.shared.state.lock().member = Some(member);
        Ok(())
    }

    /// Like [`Consumer::close`], but stays in the streams group until the session expires. A
    /// consumer that joins with the same id before then gets its tasks.
    pub async fn close_without_leaving(&self) {
        let member = self.shared.state.lock().member.clone();
        if let Some(member) = member {
            member.stay_in_streams_group();
        }
        self.close().await;
    }

    /// Returns the standby tasks as (subtopology id, partition). A
    /// [`crate::RebalanceEvent::Assigned`] follows every change.
    pub fn standby_tasks(&self) -> Vec<(Str, i32)> {
        let member = self.shared.state.lock().member.clone();
        member.map_or_default(|member| member.standby_tasks())
    }
}
