//! Executes the steps of a commit.

use client::{ClientError, CommitError};

use super::error::SessionError;
use super::thread::{Session, StreamThread};
use crate::platform::{Instant, planted};
use crate::task::{Committer, Step};
use crate::topology::Guarantee;

impl StreamThread {
    pub(super) fn commit(&self, session: &mut Session) -> Result<(), SessionError> {
        let sent = self.flush_caches(session).and_then(|()| self.send_watermarks(session));
        let committed = sent.and_then(|()| self.commit_all(session));
        // However long a commit takes, a whole interval is left for processing.
        session.last_commit = Instant::now();
        session.ignore_if_partitions_lost(committed)
    }

    fn commit_all(&self, session: &mut Session) -> Result<(), SessionError> {
        session.record_positions();
        self.collect_problems(session);
        if !session.tasks.is_dirty() && !session.sender.is_in_transaction() {
            self.report_positions(session);
            return self.commit_offsets(session);
        }
        let context = &self.context;
        let guarantee = session.sender.guarantee();
        let state_guarantee = session.sender.state_guarantee();
        let mut committer =
            Committer::new(guarantee, state_guarantee, context.application_id.clone());
        let mut written = Vec::new();
        while let Some(step) = committer.next(&mut session.tasks.tasks, &written)? {
            match step {
                Step::FlushResults => {
                    planted!(ResultsUnflushed, continue);
                    context.wait(session.sender.flush())??;
                    self.handle_rejected(session)?;
                    if !session.consumer.is_member() {
                        tracing::warn!(
                            "the group may have reassigned this worker's partitions: nothing is committed"
                        );
                        return Ok(());
                    }
                    let tasks = session.tasks.tasks.values_mut();
                    context.record_epochs(tasks.filter(|task| task.is_dirty()).collect())?;
                }
                Step::WriteClaims(claims) => {
                    written = context.write_claims(&mut session.sender, claims)?;
                }
                Step::WriteChangelogs(records) => {
                    written =
                        context.write_changelogs(&mut session.sender, records, state_guarantee)?;
                }
                Step::SendOffsets => self.send_offsets(session)?,
                Step::CommitTransaction => {
                    context.wait(session.sender.commit(&session.processed))??;
                }
                Step::CommitOffsets => {
                    self.record_commit(session);
                    self.commit_offsets(session)?;
                }
            }
        }
        if guarantee == Guarantee::ExactlyOnceV2 {
            self.record_commit(session);
            self.record_offsets(session);
            session.uncommitted.clear();
        }
        Ok(())
    }

    /// Records that the local stores include all processed input.
    fn record_commit(&self, session: &mut Session) {
        for task in session.tasks.tasks.values_mut() {
            self.context.shared_status.add_record_counts(task.take_record_counts());
            self.context.shared_status.add_drops(task.take_drops());
            self.context.shared_status.add_join_counts(task.take_join_counts());
            self.context.shared_status.add_step_counts(task.take_step_counts());
            self.context.shared_status.task_running(task.id(), task.counters());
        }
        self.report_positions(session);
        self.context.shared_status.on_commit();
        session.dead_letters.on_commit();
    }

    /// Includes the unchanged offsets of any task that did work, so that the group confirms
    /// ownership.
    fn send_offsets(&self, session: &mut Session) -> Result<(), SessionError> {
        let mut offsets = session.uncommitted.clone();
        let processed_offset = |id| session.processed.get_key_value(id);
        offsets.extend(
            session
                .tasks
                .dirty_inputs()
                .filter_map(processed_offset)
                .map(|(id, n)| (id.clone(), *n)),
        );
        let mut group = session.consumer.group_metadata()?;
        for id in offsets.keys().filter(|id| session.tasks.first_queued(id).is_some()) {
            let task = session.tasks.of_input(id);
            group.set_leader_epoch(
                id.clone(),
                task.map_or(-1, |t| t.epoch(&id.topic, id.partition)),
            );
        }
        for (id, next) in &offsets {
            group.set_offset_metadata(id.clone(), self.receipt(session, id, *next));
        }
        let offsets: Vec<_> = offsets.into_iter().collect();
        if let Err(error) = self.context.wait(session.sender.send_offsets(&offsets, &group))? {
            // The transaction cannot continue, so the next session retries.
            self.context.omit_problems_after(&error);
            return Err(error);
        }
        // Transactional offset commits identify topics only by name. Check afterwards that the
        // names still refer to the planned topics. The same request shows whether another worker has
        // found a misplaced record, which the results may have missed.
        let mut topics: Vec<_> = offsets.into_iter().map(|(id, _)| id.topic).collect();
        if self.context.topology.has_views() {
            // The changes of a view are valid only after its earlier rows.
            topics.extend(self.context.topology.table_topics());
        }
        let routes = &session.keys.routes;
        let missing = self.context.check_topic_ids(&session.plan, topics.into_iter(), routes)?;
        missing.map_or(Ok(()), |error| Err(ClientError::Api(error).into()))
    }

    /// Marks the pending offsets as committed.
    fn record_offsets(&self, session: &mut Session) {
        for id in session.uncommitted.keys() {
            self.cross_session.lock().new_topics.on_commit(id, session.plan.topic_id(&id.topic));
            self.context.shared_status.ledger().on_commit(id);
        }
        session.purge.on_commit(session.uncommitted.iter());
        session.purge.start(&self.context.runtime, &self.context.admin);
    }

    /// Commits the state's offsets to the group. Retries even without new input, since lag
    /// monitoring depends on them.
    fn commit_offsets(&self, session: &mut Session) -> Result<(), SessionError> {
        if session.uncommitted.is_empty() || !session.consumer.is_member() {
            return Ok(());
        }
        // Use the planned topic ids, in case a topic has been recreated.
        let offsets = session
            .uncommitted
            .iter()
            .map(|(id, next)| {
                (
                    id.clone(),
                    session.plan.topic_id(&id.topic),
                    *next,
                    self.receipt(session, id, *next),
                )
            })
            .collect();
        match self.context.wait(session.consumer.commit_with_metadata(offsets))? {
            // The new owner commits its state's position. For a stateless task, it resends records
            // that readers deduplicate.
            Err(CommitError::Rebalanced(error)) => {
                tracing::info!(%error, "offsets were not committed");
                // A rebuild waits for the offsets of the tasks that this worker keeps.
                if session.plan.rebuild.is_some() {
                    return Ok(());
                }
            }
            Err(CommitError::Client(error)) if error.is_retriable() => {
                tracing::warn!(%error, "offsets were not committed; the next commit will include them");
                return Ok(());
            }
            Err(error) => {
                let error = SessionError::from(error);
                if self.context.omit_problems_after(&error) {
                    return self.commit_offsets(session);
                }
                return Err(error);
            }
            Ok(()) => self.record_offsets(session),
        }
        session.uncommitted.clear();
        Ok(())
    }
}
