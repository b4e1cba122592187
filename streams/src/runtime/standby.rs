//! Standby tasks: one thread follows their changelogs into the local stores, and writes checkpoints. A task that becomes active here is
//! opened like any other, and finds little left to read.
//!
//! The thread works in passes. Each one opens the states anew, and so finds those whose changelogs have lost records or that are too old.

use super::background::Background;
use super::error::SessionError;
use super::feed::{Feed, Reading, limit_memory};
use super::plan::Plan;
use super::workshop::{Workshop, now_ms};
use crate::topology::TaskId;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::{Duration, Instant};

/// By the wall clock, which also counts the time for which the machine was suspended.
const PASS_MS: i64 = 60_000;
const POLL: Duration = Duration::from_millis(100);
/// What a task that is up to date has read in this time is read again after a crash.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Standbys {
    tasks: BTreeSet<TaskId>,
    thread: Option<Background<Infallible>>,
}

impl Standbys {
    /// Follows these tasks from now on. The states of the others are written and closed when this returns.
    pub(super) fn set(
        &mut self,
        workshop: &Workshop,
        plan: &Plan,
        tasks: BTreeSet<TaskId>,
    ) -> Result<(), SessionError> {
        if tasks == self.tasks {
            return Ok(());
        }
        self.thread = None;
        workshop.board.set_standbys(&tasks);
        self.tasks.clone_from(&tasks);
        if !tasks.is_empty() {
            let plan = plan.clone();
            let follow = move |workshop: &Workshop, _: &_| workshop.follow(&plan, &tasks);
            self.thread = Some(Background::start(workshop, "standby", follow)?);
        }
        Ok(())
    }

    /// Fails if the database has, or a changelog was made anew. Other errors concern the standby tasks alone.
    pub(super) fn check(&self) -> Result<(), SessionError> {
        self.thread.as_ref().map_or(Ok(()), |thread| thread.next().map(drop))
    }
}

impl Workshop {
    fn follow(&self, plan: &Plan, ids: &BTreeSet<TaskId>) -> Result<(), SessionError> {
        loop {
            match self.follow_once(plan, ids) {
                Ok(()) => {}
                Err(
                    error @ (SessionError::Stopped
                    | SessionError::Store(_)
                    | SessionError::TopicReplaced(_)),
                ) => return Err(error),
                Err(error) => {
                    tracing::warn!(%error, "the standby tasks go on from their checkpoints");
                    ids.iter().for_each(|id| self.board.set_standby_lag(*id, None));
                    self.wait(tokio::time::sleep(PAUSE_AFTER_ERROR))?;
                }
            }
        }
    }

    fn follow_once(&self, plan: &Plan, ids: &BTreeSet<TaskId>) -> Result<(), SessionError> {
        let opened = ids.iter().map(|id| self.open_state(plan, *id)).collect::<Result<_, _>>()?;
        self.check_task_topics(plan)?;
        let mut tasks = self.begin_reading(opened)?;
        for of in tasks.iter_mut().filter(|of| !of.task.follows_changelogs()) {
            self.read_to_ends(std::slice::from_mut(of))?;
        }
        // Such a state is later than its changelogs, and may be the only copy.
        tasks.retain(|of| of.task.follows_changelogs());
        let until_ms = now_ms().saturating_add(PASS_MS);
        let outcome = match self.open_feed(&tasks, |_, _| true)? {
            Some(feed) => self.read_on(&feed, &mut tasks, until_ms),
            None => self.wait(tokio::time::sleep(Duration::from_millis(PASS_MS.unsigned_abs()))),
        };
        for Reading { task, .. } in &mut tasks {
            self.board.add_unreadable(task.take_unreadable());
            if task.is_cut() {
                tracing::warn!(task = %task.id(), "a changelog has lost records: the standby copy is rebuilt");
                task.clear_local()?;
            } else if !matches!(outcome, Err(SessionError::Store(_))) {
                task.checkpoint()?;
            }
        }
        outcome
    }

    /// Reads until the pass is over, or a changelog has begun again.
    fn read_on(
        &self,
        feed: &Feed,
        tasks: &mut [Reading],
        until_ms: i64,
    ) -> Result<(), SessionError> {
        let mut behind: BTreeSet<TaskId> = tasks.iter().map(|of| of.task.id()).collect();
        let mut written = Instant::now();
        loop {
            let records = feed.poll(self, POLL)?;
            if now_ms() > until_ms {
                return Ok(());
            }
            self.board.add_standby_records(records.len() as u64);
            feed.apply(records, tasks)?;
            if tasks.iter().any(|of| of.task.is_cut()) {
                return Ok(());
            }
            limit_memory(tasks)?;
            let is_due = written.elapsed() >= CHECKPOINT_INTERVAL;
            for of in tasks.iter_mut() {
                let (id, (to_ends, lag)) = (of.task.id(), lags(feed, of));
                if to_ends == 0 && behind.contains(&id) && of.task.note_caught_up() {
                    behind.remove(&id);
                }
                if to_ends == 0 && is_due {
                    of.task.checkpoint()?;
                }
                self.board.set_standby_lag(id, Some(lag));
            }
            if is_due {
                written = Instant::now();
            }
        }
    }
}

/// How many offsets a task is before the ends that its changelogs had when the pass began, and before the latest that are known.
fn lags(feed: &Feed, of: &Reading) -> (u64, u64) {
    of.changelogs.iter().fold((0, 0), |(to_ends, lag), log| {
        let before = log.end - feed.consumer.position(&log.id).unwrap_or(0);
        let now = feed.consumer.current_lag(&log.id).unwrap_or(0).max(before);
        (to_ends + u64::try_from(before).unwrap_or(0), lag + u64::try_from(now).unwrap_or(0))
    })
}
