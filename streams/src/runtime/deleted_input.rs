//! Reports input that was deleted before the app read it.
//!
//! The consumer has no reset policy, so it fails where it would skip to the log start. Compaction
//! and transaction markers leave gaps in the offsets too, but cause no such failure.

use super::context::WorkerContext;
use super::error::SessionError;
use super::thread::{Session, StreamThread};
use crate::platform::{now_ms, timeout};
use crate::task::Reason;
use crate::task::position::{Basis, Start};
use client::{OffsetSpec, TopicPartition};
use std::collections::BTreeMap;
use std::time::Duration;

/// An offline partition must not block the tasks of the others.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

impl WorkerContext {
    /// Returns the log start offsets that are available in time. The consumer fails again for any
    /// other partition whose position is out of range.
    pub(super) fn available_log_starts(
        &self,
        inputs: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, i64>, SessionError> {
        let requests = Vec::from_iter(inputs.iter().map(|id| (id.clone(), OffsetSpec::Earliest)));
        let list = async { timeout(LOOKUP_TIMEOUT, self.admin.list_offsets(&requests)).await };
        let listed = self.wait(list)?.unwrap_or_default();
        Ok(listed.into_iter().filter_map(|(id, listed)| Some((id, listed.ok()?.offset))).collect())
    }

    /// Reports a loss of records in an exchange. A purge never passes the group's offset, which is
    /// read after the log start, and so tells the two apart even in a worker that was replaced.
    fn check_exchange(&self, id: &TopicPartition, log_start: i64) -> Result<(), SessionError> {
        if !self.topology.is_exchange(&id.topic, &self.application_id) {
            return Ok(());
        }
        let read = async {
            timeout(LOOKUP_TIMEOUT, self.admin.committed_offsets(&self.application_id)).await
        };
        let committed = match self.wait(read)? {
            Ok(Ok(committed)) => committed.get(id).copied(),
            _ => None,
        };
        // If the offset is unavailable, a false report is better than a silent loss.
        if committed.is_none_or(|next| next < log_start) {
            let message = format!(
                "records before offset {log_start} of partition {} were deleted before the app \
                 read them, so its views are wrong: reset the app",
                id.partition
            );
            let problem = Reason::MissedInput.problem(&id.topic, &message, now_ms());
            self.report_recurring(Some(id), problem);
        }
        Ok(())
    }

    fn report_deleted_input(
        &self,
        id: &TopicPartition,
        log_start: i64,
    ) -> Result<(), SessionError> {
        // The app purges its repartition topics, possibly ahead of a replaced worker.
        if !self.topology.source_topics().contains(&id.topic) {
            return self.check_exchange(id, log_start);
        }
        let message = format!(
            "records before offset {log_start} of partition {} were deleted before the app read \
             them, so its results lack them: raise the topic's retention",
            id.partition
        );
        self.report_recurring(Some(id), Reason::MissedInput.problem(&id.topic, &message, now_ms()));
        Ok(())
    }
}

impl StreamThread {
    /// Moves a task whose `start` precedes `log_start`. The start's basis shows whether the deleted
    /// offsets held unread records.
    pub(super) fn skip_deleted_input(
        &self,
        session: &mut Session,
        id: &TopicPartition,
        start: &Start,
        log_start: i64,
    ) -> Result<(), SessionError> {
        let deleted = log_start - start.position.next;
        let has_missed_records = match start.basis {
            Basis::Group | Basis::Edit => true,
            // A state's position excludes a trailing transaction marker.
            Basis::OffsetBehind | Basis::StateBehind => deleted > 1,
            // An administrator can choose any low offset to rewind to the beginning.
            Basis::Reset => false,
        };
        if has_missed_records {
            self.context.report_deleted_input(id, log_start)?;
        }
        session.consumer.seek(id, log_start)?;
        self.begin_at(session, id, log_start);
        session.uncommitted.insert(id.clone(), log_start);
        Ok(())
    }

    /// Resumes from the log start of a partition for which the consumer has found no position.
    pub(super) fn reset_position(
        &self,
        session: &Session,
        id: &TopicPartition,
    ) -> Result<(), SessionError> {
        let consumer = &session.consumer;
        // The failure can be older than a seek or a rebalance.
        if consumer.position(id).is_some() || !consumer.assignment().contains(id) {
            return Ok(());
        }
        let Some(&processed) = session.processed.get(id) else {
            // The partition is paused until its task seeks. Any position ends the failures.
            return Ok(consumer.seek(id, 0)?);
        };
        let log_starts = self.context.available_log_starts(std::slice::from_ref(id))?;
        let Some(&log_start) = log_starts.get(id) else { return Ok(()) };
        consumer.seek(id, log_start)?;
        let planned = session.plan.topic_id(&id.topic);
        if processed < log_start && consumer.topic_id(id).is_none_or(|found| found == planned) {
            self.context.report_deleted_input(id, log_start)?;
        }
        Ok(())
    }
}
