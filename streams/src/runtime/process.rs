//! Drives tasks with queued records and the wall clock, and sends their results.

use client::{ConsumeError, ConsumerRecord, ProduceError, partition_for_key};
use protocol::Str;

use super::error::SessionError;
use super::plan::Plan;
use super::polled::is_same_partition;
use super::results::Results;
use super::thread::{Session, StreamThread};
use crate::platform::{Consumer, Instant, now_ms};
use crate::processor::DropReason;
use crate::raw_record::Input;
use crate::task::{Failure, Reason, Task, problem_of_skips};
use crate::topology::{ErrorHandler, Guarantee, TaskId};

/// Why a task has stopped processing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PauseReason {
    /// The task has no records or is waiting for an input.
    Idle,
    /// Results must be sent first.
    Send,
    /// Pending work must be committed first.
    Commit,
    /// The task requires transactions, for example because it set a timer.
    Transactions,
}

pub(super) fn check_stopped(task: &Task) -> Result<(), SessionError> {
    if task.lacks_responses() {
        return Err(SessionError::LookupNotFetched(task.id()));
    }
    task.stopped_by().map_or(Ok(()), |failure| Err(SessionError::Record(Box::new(failure.clone()))))
}

/// Checks a poll that coincided with a rebalance. Its records may be stale and other errors recur,
/// but a rejected join is reported only once.
pub(super) fn check_member(
    polled: Result<Vec<ConsumerRecord>, ConsumeError>,
) -> Result<(), SessionError> {
    match polled {
        Err(error @ ConsumeError::Group(_)) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Prevents records of a recreated topic from being treated as the old topic's.
pub(super) fn check_topics(
    consumer: &Consumer,
    plan: &Plan,
    records: &[ConsumerRecord],
) -> Result<(), SessionError> {
    for record in records.chunk_by(is_same_partition).filter_map(<[_]>::first) {
        let found = consumer.topic_id(&record.topic_partition());
        let expected = plan.topic_ids.get(&record.topic);
        if found.is_some() && found.as_ref() != expected {
            return Err(SessionError::TopicReplaced(record.topic.clone()));
        }
    }
    Ok(())
}

impl StreamThread {
    pub(super) fn process(&self, session: &mut Session) -> Result<(), SessionError> {
        // A rejected result is identified by its input, which for a merged update depends on flush
        // timing.
        let can_merge =
            session.sender.transactions().is_none_or(|open| !open.rejections.affects_any_input());
        let cache_bytes = if can_merge { self.context.topology.effective_cache_bytes() } else { 0 };
        let cache_bytes = self.cross_session.lock().cache_limit.bytes(cache_bytes, Instant::now());
        session.sender.count_input(session.tasks.polled_bytes());
        session.tasks.share_caches(cache_bytes);
        if self.context.topology.batch_graph.is_some() {
            return self.process_batches(session);
        }
        let mut results = Results::default();
        for id in session.tasks.ids() {
            let had_input = session.tasks.queues.get(&id).is_some_and(|queues| !queues.is_empty());
            loop {
                let pause = self.run_task(session, id, &mut results)?;
                self.send(session, &mut results)?;
                self.timed_flush(session, |session| self.send_remaining_results(session, id))?;
                match pause {
                    PauseReason::Idle => break,
                    PauseReason::Send => {}
                    PauseReason::Commit => {
                        self.commit(session)?;
                        if self.context.stop.is_cancelled() || !session.consumer.is_member() {
                            return Ok(());
                        }
                    }
                    PauseReason::Transactions => {
                        self.change_to_transactions(session, "a task cannot repeat its results")?;
                    }
                }
            }
            if had_input && session.tasks.want_commit() {
                self.commit(session)?;
            }
        }
        Ok(())
    }

    fn run_task(
        &self,
        session: &mut Session,
        id: TaskId,
        results: &mut Results,
    ) -> Result<PauseReason, SessionError> {
        let Session { tasks, sender, lookups, last_commit, .. } = session;
        let Some((task, queues)) = tasks.tasks.get_mut(&id).zip(tasks.queues.get_mut(&id)) else {
            return Ok(PauseReason::Idle);
        };
        let guarantee = sender.guarantee();
        let is_transactional = guarantee == Guarantee::ExactlyOnceV2;
        let can_enable_transactions =
            !is_transactional && self.context.topology.guarantee().is_none();
        // Slow steps must not keep a transaction open until it times out.
        let due = is_transactional.then(|| *last_commit + self.commit_interval(guarantee));
        let mut out = Vec::new();
        let now_ms = now_ms();
        task.advance_wall_clock(now_ms, &mut out, &mut results.failures)?;
        check_stopped(task)?;
        results.add(&mut out, Input::none());
        loop {
            if task.has_more_results() {
                return Ok(PauseReason::Send);
            }
            if can_enable_transactions && !task.is_repeatable() {
                return Ok(PauseReason::Transactions);
            }
            let Some((input, leader_epoch)) = lookups.next(&self.context, task, queues, now_ms)?
            else {
                return Ok(PauseReason::Idle);
            };
            self.context.await_schemas(&input)?;
            task.set_leader_epoch(leader_epoch);
            task.process(&input, &mut out, &mut results.failures)?;
            check_stopped(task)?;
            // Commit a skipped record immediately, so that the next rejection does not roll it
            // back.
            let was_rejected = sender.has_rejected(&input);
            results.add(&mut out, input);
            if was_rejected || task.wants_commit() || due.is_some_and(|due| Instant::now() >= due) {
                return Ok(PauseReason::Commit);
            }
            if results.is_full() {
                return Ok(PauseReason::Send);
            }
        }
    }

    /// Sends all cached updates before a commit.
    pub(super) fn flush_caches(&self, session: &mut Session) -> Result<(), SessionError> {
        self.flush_batches(session)?;
        self.timed_flush(session, |session| {
            for id in session.tasks.cached.clone() {
                while session.tasks.tasks.get_mut(&id).is_some_and(Task::flush_cache) {
                    self.send_remaining_results(session, id)?;
                }
            }
            Ok(())
        })
    }

    /// Also measures failed flushes, such as after a transaction timeout.
    fn timed_flush(
        &self,
        session: &mut Session,
        flush: impl FnOnce(&mut Session) -> Result<(), SessionError>,
    ) -> Result<(), SessionError> {
        let started = Instant::now();
        let flushed = flush(session);
        if session.sender.guarantee() == Guarantee::ExactlyOnceV2 {
            let now = Instant::now();
            let due = session.last_commit + self.commit_interval(Guarantee::ExactlyOnceV2);
            self.cross_session.lock().cache_limit.record_flush(now - started, due, now);
        }
        flushed
    }

    /// Sends the last record's remaining results and the cache's evictions, in chunks.
    pub(super) fn send_remaining_results(
        &self,
        session: &mut Session,
        id: TaskId,
    ) -> Result<(), SessionError> {
        let mut out = Vec::new();
        let mut results = Results::default();
        while let Some(task) = session.tasks.tasks.get_mut(&id).filter(|t| t.has_more_results()) {
            while !results.is_full()
                && let Some(input) = task.next_results(&mut out, &mut results.failures)?
            {
                check_stopped(task)?;
                results.add(&mut out, input);
            }
            self.send(session, &mut results)?;
        }
        Ok(())
    }

    pub(super) fn send(
        &self,
        session: &mut Session,
        results: &mut Results,
    ) -> Result<(), SessionError> {
        let failures = std::mem::take(&mut results.failures);
        if let Some(replay) = &session.replay {
            replay.skip_written(results);
        }
        if !results.records.is_empty() {
            for warning in session.plan.retention.check(&results.records, now_ms()) {
                self.context.report_described(Reason::ExpiredResults, &warning);
            }
            self.partition_windowed_keys(results)?;
            self.context.wait(session.sender.send(results))??;
        }
        self.write_dead_letters(session, failures)?;
        self.handle_rejected(session)
    }

    /// Handles inputs whose results were rejected since the last call.
    pub(super) fn handle_rejected(&self, session: &mut Session) -> Result<(), SessionError> {
        let rejected = session.sender.take_rejected();
        // The step of a rejected result is its topic.
        let is_required = |failure: &&Failure| {
            self.context.topology.needs_every_record(&failure.step, &self.context.application_id)
        };
        if let Some(failure) = rejected.iter().find(is_required) {
            return Err(SessionError::ChangeRejected(failure.message.clone()));
        }
        self.handle_failures(session, self.context.topology.error_handlers().production, rejected)
    }

    /// Handles failures that occurred outside a task.
    pub(super) fn handle_failures(
        &self,
        session: &mut Session,
        handler: ErrorHandler,
        failures: Vec<Failure>,
    ) -> Result<(), SessionError> {
        let Some(first) = failures.first() else { return Ok(()) };
        let steps: Vec<Str> = failures.iter().map(|failure| failure.step.clone()).collect();
        match handler {
            ErrorHandler::DeadLetter => self.write_dead_letters(session, failures)?,
            ErrorHandler::Skip => session.dead_letters.skip(failures),
            ErrorHandler::Stop => return Err(SessionError::Record(Box::new(first.clone()))),
        }
        self.context
            .shared_status
            .add_drops(steps.iter().map(|step| (step, DropReason::Failed, 1)));
        if handler == ErrorHandler::Skip {
            for step in &steps {
                self.context.report_recurring(None, problem_of_skips(step, 1, now_ms()));
            }
        }
        Ok(())
    }

    fn write_dead_letters(
        &self,
        session: &mut Session,
        failures: Vec<Failure>,
    ) -> Result<(), SessionError> {
        let Some(first) = failures.first() else { return Ok(()) };
        self.context.shared_status.note_dead_letter(first);
        let letters = &mut session.dead_letters;
        self.context.wait(letters.write(&self.context.admin, &mut session.sender, failures))??;
        self.context.shared_status.set_dead_letter_topic(&letters.topic);
        Ok(())
    }

    /// Returns the polled records, or the error if it is fatal.
    pub(super) fn records_or_error(
        &self,
        session: &mut Session,
        polled: Result<Vec<ConsumerRecord>, ConsumeError>,
    ) -> Result<Vec<ConsumerRecord>, SessionError> {
        match polled {
            Ok(records) => {
                check_topics(&session.consumer, &session.plan, &records).map(|()| records)
            }
            Err(ConsumeError::Corrupt { partition, offset, error }) => {
                let previous = session.unreadable.replace((partition.clone(), offset));
                let failed_before =
                    previous.is_some_and(|previous| previous == (partition.clone(), offset));
                if failed_before {
                    let topic = partition.topic.clone();
                    let number = partition.partition;
                    let input = Input { topic, partition: number, offset, ..Input::default() };
                    let message = format!("it cannot be read: {error}");
                    let step = Str::from_static("reading");
                    let failures = vec![Failure { step, message, input }];
                    let handler = self.context.topology.error_handlers().deserialization;
                    let handled = self.handle_failures(session, handler, failures);
                    session.ignore_if_partitions_lost(handled)?;
                }
                session.consumer.seek(&partition, offset + i64::from(failed_before))?;
                Ok(Vec::new())
            }
            Err(ConsumeError::NoPosition { partition, .. }) => {
                self.reset_position(session, &partition)?;
                Ok(Vec::new())
            }
            Err(ConsumeError::Client(error)) if error.is_retriable() => {
                tracing::warn!(%error, "reading");
                Ok(Vec::new())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Sends the windows of one key to one partition, as Kafka's `WindowedStreamPartitioner` does.
    pub(super) fn partition_windowed_keys(
        &self,
        results: &mut Results,
    ) -> Result<(), SessionError> {
        for (topic, window_bytes) in self.context.topology.windowed_outputs() {
            let outputs = results.records.iter_mut();
            let mut outputs = outputs
                .filter(|output| output.topic == *topic && output.partition.is_none())
                .peekable();
            if outputs.peek().is_none() {
                continue;
            }
            let metadata = self.context.wait(self.context.client.topic(topic))?;
            let partitions = metadata.map_err(ProduceError::Metadata)?.partitions.len();
            let partitions = i32::try_from(partitions).unwrap_or(i32::MAX);
            for output in outputs {
                let key = output
                    .key
                    .as_ref()
                    .and_then(|key| key.get(..key.len().checked_sub(window_bytes)?));
                output.partition = key.map(|key| partition_for_key(key, partitions));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::{ApiError, GroupError};
    use protocol::ErrorCode;

    #[test]
    fn rejected_join_ends_session_even_after_lost_partitions() {
        let error = ApiError::new(ErrorCode::GROUP_AUTHORIZATION_FAILED);
        let rejected = GroupError::Refused { group: "app".to_owned(), error };
        assert!(check_member(Err(rejected.into())).is_err());
        assert!(check_member(Ok(Vec::new())).is_ok());
    }
}
