//! One membership in the group: poll, process, commit, until something fails or the worker is stopped.

use super::attempt::Attempt;
use super::dead_letters::DeadLetters;
use super::error::SessionError;
use super::globals::Globals;
use super::opening::Restoration;
use super::plan::Plan;
use super::purge::Purge;
use super::read::{check_member, check_topics};
use super::sender::Sender;
use super::standby::Standbys;
use super::status::WorkerState;
use super::tasks::Tasks;
use super::thread::StreamThread;
use super::workshop::now_ms;
use client::{Consumer, TopicPartition};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// Longest wait for records before the loop looks after commits and a stop.
const POLL: Duration = Duration::from_millis(100);
/// The same while a task is restored, or waits for one of its inputs: a poll does not return when it only learns that there is nothing to wait for.
const POLL_WHILE_QUEUED: Duration = Duration::from_millis(5);

/// One membership in the group, with its producer.
pub(super) struct Session {
    pub consumer: Consumer,
    pub sender: Sender,
    pub plan: Plan,
    pub tasks: Tasks,
    pub restoration: Restoration,
    pub standbys: Standbys,
    pub globals: Globals,
    pub dead_letters: DeadLetters,
    pub purge: Purge,
    pub last_commit: Instant,
    pub guarantee_checked: Instant,
    pub attempt: Attempt,
    /// Up to where each input is processed, or where it begins.
    pub processed: BTreeMap<TopicPartition, i64>,
    /// Those of `processed` that the group may not know yet.
    pub uncommitted: BTreeMap<TopicPartition, i64>,
    /// A record that could not be read, and is read once more before it is left out.
    pub unreadable: Option<(TopicPartition, i64)>,
}

impl StreamThread {
    pub(super) fn poll_loop(&self, session: &mut Session) -> Result<(), SessionError> {
        loop {
            let is_last = self.workshop.stop.is_cancelled();
            let done = match is_last {
                true => {
                    self.workshop.board.set_state(WorkerState::PendingShutdown, None);
                    self.commit(session)
                }
                false => self.round(session),
            };
            match done {
                Err(SessionError::RefusedInTransaction) if is_last => return Ok(()),
                Err(SessionError::RefusedInTransaction) => self.roll_back(session)?,
                Ok(()) if !is_last => {}
                done => return done,
            }
        }
    }

    fn round(&self, session: &mut Session) -> Result<(), SessionError> {
        let polled = self.workshop.wait(session.consumer.poll(self.poll_wait(session)))?;
        let events = session.consumer.take_rebalance_events();
        if !events.is_empty() {
            let polled = match polled {
                // Those of tasks that go on. The others are read again when their tasks start.
                Ok(records) if !session.tasks.is_empty() => {
                    check_topics(&session.consumer, &session.plan, &records)?;
                    let records = self.workshop.with_schemas(session, records)?;
                    session.tasks.enqueue(records, &session.consumer);
                    Ok(Vec::new())
                }
                polled => polled,
            };
            self.rebalance(session, events)?;
            return check_member(polled);
        }
        let records = self.readable(session, polled)?;
        let records = self.workshop.with_schemas(session, records)?;
        let idle = records.is_empty();
        session.tasks.enqueue(records, &session.consumer);
        session.standbys.check()?;
        self.start_restored(session)?;
        self.workshop.update_globals(&session.plan, &session.globals)?;
        let processed = self.process(session);
        session.unless_lost(processed)?;
        session.tasks.pause_full_queues(&session.consumer);
        if idle && !session.tasks.is_dirty() {
            session.note_positions();
            self.show_positions(session);
        }
        let eager = idle && self.eager.load(Ordering::Relaxed);
        if eager || self.is_commit_due(session) {
            self.commit(session)?;
        }
        self.check_guarantee(session)
    }

    pub(super) fn is_commit_due(&self, session: &Session) -> bool {
        session.last_commit.elapsed() >= self.commit_interval(session.sender.guarantee())
            || session.tasks.want_commit()
    }

    /// How long a poll may wait: until the next commit or timer.
    fn poll_wait(&self, session: &Session) -> Duration {
        let is_waiting = session.tasks.has_queued() || !session.restoration.tasks.is_empty();
        let mut wait = if is_waiting { POLL_WHILE_QUEUED } else { POLL };
        if session.tasks.is_dirty() {
            let interval = self.commit_interval(session.sender.guarantee());
            wait = wait.min(interval.saturating_sub(session.last_commit.elapsed()));
        }
        if let Some(due_ms) = session.tasks.next_timer_ms() {
            let left_ms = u64::try_from(due_ms.saturating_sub(now_ms())).unwrap_or(0);
            wait = wait.min(Duration::from_millis(left_ms));
        }
        wait
    }
}
