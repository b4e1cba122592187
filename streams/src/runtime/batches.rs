//! Drives the tasks of a topology that has batch processors. See [`crate::batch`].
//!
//! Positions, the clock and the conditions for a commit are handled once per batch.

use client::TopicPartition;

use super::error::SessionError;
use super::process::check_stopped;
use super::results::Results;
use super::thread::{Session, StreamThread};
use crate::platform::{now_ms, planted};
use crate::topology::TaskId;
use crate::watermark::IdleSource;

impl StreamThread {
    /// Processes all queued records.
    pub(super) fn process_batches(&self, session: &mut Session) -> Result<(), SessionError> {
        session.tasks.share_batch_caches(self.context.topology.batch_cache_bytes());
        for id in session.tasks.ids() {
            self.finish_work(session, id)?;
            while let Some(was_rejected) = self.begin_batch(session, id)? {
                self.finish_work(session, id)?;
                // Commit a skipped result immediately, so that the next rejection does not roll it
                // back.
                if was_rejected || self.is_commit_due(session) {
                    self.commit(session)?;
                    if self.context.stop.is_cancelled() || !session.consumer.is_member() {
                        return Ok(());
                    }
                }
            }
        }
        Ok(())
    }

    /// Gives a task its next batch, if there is one. Returns whether a result of that batch has
    /// aborted a transaction.
    fn begin_batch(&self, session: &mut Session, id: TaskId) -> Result<Option<bool>, SessionError> {
        let Session { tasks, sender, .. } = session;
        let Some((task, queues)) = tasks.tasks.get_mut(&id).zip(tasks.queues.get_mut(&id)) else {
            return Ok(None);
        };
        let Some((records, leader_epoch)) = queues.next_batch() else { return Ok(None) };
        if self.context.registry_formats.are_read() {
            records.iter().try_for_each(|record| self.context.await_schemas(record))?;
        }
        let has_rejections = sender.transactions().is_some_and(|open| !open.rejections.is_empty());
        let was_rejected = has_rejections && records.iter().any(|it| sender.has_rejected(it));
        task.set_leader_epoch(leader_epoch);
        task.begin_batch(records);
        Ok(Some(was_rejected))
    }

    /// Sends the pending results of all batch processors, and moves their changes to the stores.
    pub(super) fn flush_batches(&self, session: &mut Session) -> Result<(), SessionError> {
        if self.context.topology.batch_graph.is_none() {
            return Ok(());
        }
        for id in session.tasks.ids() {
            // A send that failed because the partitions were lost can leave work behind.
            self.finish_work(session, id)?;
            planted!(CommitWithoutFlush, continue);
            if session.tasks.tasks.get_mut(&id).is_some_and(|task| task.begin_flush(now_ms())) {
                self.finish_work(session, id)?;
            }
        }
        Ok(())
    }

    /// Completes a task's batch or flush, and sends the results in chunks.
    fn finish_work(&self, session: &mut Session, id: TaskId) -> Result<(), SessionError> {
        while let Some(task) = session.tasks.tasks.get_mut(&id) {
            let mut failures = Vec::new();
            let chunk = task.next_chunk(now_ms(), &mut failures)?;
            check_stopped(task)?;
            let Some(chunk) = chunk else { break };
            self.send(session, &mut Results::of_chunk(chunk, failures))?;
        }
        Ok(())
    }
}

impl Session {
    /// Reports an idle writer to each reader that has processed all of its records.
    pub(super) fn set_idle_source(&mut self, idle: &IdleSource) {
        let readers = self.tasks.ids().into_iter().filter(|id| id.subtopology == idle.reader);
        for id in readers {
            let input = TopicPartition::new(idle.exchange.clone(), id.partition);
            let next = self.tasks.first_queued(&input).or_else(|| self.consumer.position(&input));
            if next.is_some_and(|next| next >= idle.since.end(&input))
                && let Some(task) = self.tasks.tasks.get_mut(&id)
            {
                task.set_idle_writer(idle.receiver, idle.writer);
            }
        }
    }
}
