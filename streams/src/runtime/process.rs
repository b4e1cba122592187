//! Gives the tasks the wall clock and their queued records, and sends what they make.

use super::error::SessionError;
use super::results::Results;
use super::session::Session;
use super::thread::StreamThread;
use super::workshop::now_ms;
use crate::task::{Failure, Input, Task};
use crate::topology::{ErrorHandler, Guarantee, TaskId};
use std::time::Instant;

/// Why a task has stopped processing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pause {
    /// It has no record, or waits for one of its inputs.
    Idle,
    /// Its results are to be sent first.
    Send,
    /// What it has done is to be committed first.
    Commit,
    /// It has set a timer that needs transactions.
    Transactions,
}

impl StreamThread {
    pub(super) fn process(&self, session: &mut Session) -> Result<(), SessionError> {
        let ids: Vec<TaskId> = session.tasks.tasks.keys().copied().collect();
        // A refused result is recognised by its input, which for a merged update depends on when the cache is flushed.
        let merges =
            session.sender.transactions().is_none_or(|open| !open.refusals.concern_any_input());
        let cache_bytes = if merges { self.workshop.topology.cache_max_bytes() } else { 0 };
        let cache_bytes = self.carried.lock().cache_limit.bytes(cache_bytes, Instant::now());
        session.tasks.share_caches(cache_bytes);
        let mut results = Results::default();
        for id in ids {
            loop {
                let pause = self.run_task(session, id, &mut results)?;
                self.send(session, &mut results)?;
                self.timed_flush(session, |session| self.send_remaining_results(session, id))?;
                match pause {
                    Pause::Idle => break,
                    Pause::Send => {}
                    Pause::Commit if self.workshop.stop.is_cancelled() => {
                        return self.commit(session);
                    }
                    Pause::Commit => self.commit(session)?,
                    Pause::Transactions => {
                        self.change_to_transactions(session, "a processor has set a timer")?;
                    }
                }
            }
        }
        Ok(())
    }

    fn run_task(
        &self,
        session: &mut Session,
        id: TaskId,
        results: &mut Results,
    ) -> Result<Pause, SessionError> {
        let Session { tasks, sender, last_commit, .. } = session;
        let Some((task, queues)) = tasks.tasks.get_mut(&id).zip(tasks.queues.get_mut(&id)) else {
            return Ok(Pause::Idle);
        };
        let guarantee = sender.guarantee();
        let is_transactional = guarantee == Guarantee::ExactlyOnceV2;
        let may_change = !is_transactional && self.workshop.topology.guarantee().is_none();
        // Slow steps must not keep a transaction open until it times out.
        let due = is_transactional.then(|| *last_commit + self.commit_interval(guarantee));
        let (mut out, now_ms) = (Vec::new(), now_ms());
        task.advance_wall_clock(now_ms, &mut out, &mut results.failures)?;
        check_stopped(task)?;
        results.add(&mut out, Input::none());
        loop {
            if task.has_more_results() {
                return Ok(Pause::Send);
            }
            if may_change && !task.is_repeatable() {
                return Ok(Pause::Transactions);
            }
            let Some((input, leader_epoch)) = queues.next(now_ms) else { return Ok(Pause::Idle) };
            self.workshop.await_schemas(&input)?;
            task.set_leader_epoch(leader_epoch);
            task.process(&input, &mut out, &mut results.failures)?;
            check_stopped(task)?;
            // What is left out is committed at once, so that the next refusal does not take it back.
            let was_refused = sender.has_refused(&input);
            results.add(&mut out, input);
            if was_refused || due.is_some_and(|due| Instant::now() >= due) {
                return Ok(Pause::Commit);
            }
            if results.is_full() {
                return Ok(Pause::Send);
            }
        }
    }

    /// Sends all updates that the tasks' caches hold, as a commit must.
    pub(super) fn flush_caches(&self, session: &mut Session) -> Result<(), SessionError> {
        self.timed_flush(session, |session| {
            for id in session.tasks.cached.clone() {
                while session.tasks.tasks.get_mut(&id).is_some_and(Task::flush_cache) {
                    self.send_remaining_results(session, id)?;
                }
            }
            Ok(())
        })
    }

    /// The time counts also if the flush fails, as it does when its transaction has timed out.
    fn timed_flush(
        &self,
        session: &mut Session,
        flush: impl FnOnce(&mut Session) -> Result<(), SessionError>,
    ) -> Result<(), SessionError> {
        let began = Instant::now();
        let flushed = flush(session);
        if session.sender.guarantee() == Guarantee::ExactlyOnceV2 {
            let now = Instant::now();
            let due = session.last_commit + self.commit_interval(Guarantee::ExactlyOnceV2);
            self.carried.lock().cache_limit.note_flush(now - began, due, now);
        }
        flushed
    }

    /// Sends the rest of the results of the task's last record, and what its cache has released, piece by piece.
    fn send_remaining_results(
        &self,
        session: &mut Session,
        id: TaskId,
    ) -> Result<(), SessionError> {
        let (mut out, mut results) = (Vec::new(), Results::default());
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

    fn send(&self, session: &mut Session, results: &mut Results) -> Result<(), SessionError> {
        let failures = std::mem::take(&mut results.failures);
        if !results.records.is_empty() {
            self.partition_windowed_keys(results)?;
            self.workshop.wait(session.sender.send(results))??;
        }
        self.write_dead_letters(session, failures)?;
        self.handle_refused(session)
    }

    /// Handles the inputs whose results were refused since the last call.
    pub(super) fn handle_refused(&self, session: &mut Session) -> Result<(), SessionError> {
        let refused = session.sender.take_refused();
        self.handle(session, self.workshop.topology.error_handlers().production, refused)
    }

    /// Handles failures that no task has seen.
    pub(super) fn handle(
        &self,
        session: &mut Session,
        handler: ErrorHandler,
        failures: Vec<Failure>,
    ) -> Result<(), SessionError> {
        let count = failures.len() as u64;
        let Some(first) = failures.first() else { return Ok(()) };
        match handler {
            ErrorHandler::DeadLetter => self.write_dead_letters(session, failures)?,
            ErrorHandler::Skip => session.dead_letters.skip(failures),
            ErrorHandler::Stop => return Err(SessionError::Record(Box::new(first.clone()))),
        }
        self.workshop.board.add_failed(count);
        Ok(())
    }

    fn write_dead_letters(
        &self,
        session: &mut Session,
        failures: Vec<Failure>,
    ) -> Result<(), SessionError> {
        if failures.is_empty() {
            return Ok(());
        }
        let letters = &mut session.dead_letters;
        self.workshop.wait(letters.write(
            &self.workshop.admin,
            &mut session.sender,
            failures,
        ))??;
        self.workshop.board.set_dead_letter_topic(&letters.topic);
        Ok(())
    }
}

fn check_stopped(task: &Task) -> Result<(), SessionError> {
    task.stopped_by().map_or(Ok(()), |failure| Err(SessionError::Record(Box::new(failure.clone()))))
}
