//! The thread of a worker: one session after another, until it is stopped.

use super::attempt::Attempt;
use super::cache_limit::CacheLimit;
use super::dead_letters::DeadLetters;
use super::error::SessionError;
use super::new_topics::NewTopics;
use super::opening::Restoration;
use super::plan;
use super::purge::Purge;
use super::session::Session;
use super::standby::Standbys;
use super::status::WorkerState;
use super::tasks::Tasks;
use super::workshop::Workshop;
use crate::topology::Guarantee;
use backoff::Backoff;
use parking_lot::Mutex;
use protocol::Str;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

/// First and longest pause after a session failed.
const BACKOFF: Backoff = Backoff::from_millis(500, 10_000);
/// A session that lasted so long begins a new row of pauses.
const STEADY: Duration = Duration::from_secs(60);

/// What the thread is given.
#[derive(Debug)]
pub(super) struct StreamThread {
    pub workshop: Workshop,
    pub process_id: String,
    pub instance_id: String,
    /// Has the id of the worker's last member of a streams group.
    pub member_file: PathBuf,
    pub commit_interval: Duration,
    /// Commit as soon as there is nothing to read.
    pub eager: Arc<AtomicBool>,
    pub carried: Mutex<Carried>,
}

/// What a session leaves to the next one.
#[derive(Debug, Default)]
pub(super) struct Carried {
    pub cache_limit: CacheLimit,
    pub new_topics: NewTopics,
    /// The worker's name in the group since another one has taken `instance_id`. To take that back would only go on for ever.
    pub other_name: Option<String>,
    /// The id under which the worker is in a streams group.
    pub member_id: Option<Str>,
    /// The brokers were asked for transactions in vain.
    pub got_no_transactions: bool,
    /// How often the timeout of transactions was doubled.
    pub timeout_doublings: u32,
}

impl StreamThread {
    /// Runs until it is stopped.
    pub(super) fn run(&self) {
        let _entered = self.workshop.runtime.enter();
        let board = &self.workshop.board;
        let (app, topology) = (&self.workshop.application_id, &self.workshop.topology);
        tracing::info!(%app, guarantee = %board.guarantee(), "the worker starts");
        if topology.guarantee() == Some(Guarantee::AtLeastOnce) && !topology.stores().is_empty() {
            tracing::info!(%app, "under at_least_once, state can become wrong if a changelog is compacted after a crash");
        }
        let mut backoff = BACKOFF;
        while !self.workshop.stop.is_cancelled() {
            let began = Instant::now();
            match self.session() {
                Ok(()) | Err(SessionError::Stopped) => break,
                Err(error) if error.is_final() => {
                    self.leave_group();
                    self.fail(&error);
                    break;
                }
                Err(error) => self.prepare_next(error),
            }
            if began.elapsed() > STEADY {
                backoff.reset();
            }
            self.sleep(backoff.next_delay());
        }
        self.leave_group();
        board.remove_tasks();
        if let Err(error) = self.workshop.engine.sync() {
            tracing::warn!(%error, "the state could not be written to the disk at the end");
        }
        board.set_state(WorkerState::NotRunning, None);
    }

    /// Shows why a session ended, and remembers what the next one must know.
    fn prepare_next(&self, error: SessionError) {
        let board = &self.workshop.board;
        board.remove_tasks();
        let message = error.to_string();
        if let SessionError::Replaced(_) = error {
            self.take_other_name();
        }
        if let SessionError::TopicReplaced(_) = error {
            tracing::warn!(app = %self.workshop.application_id, message);
            board.set_notice(message.clone());
            board.set_state(WorkerState::Created, Some(message));
            return;
        }
        board.restarted();
        tracing::error!(app = %self.workshop.application_id, error = message,
            "the session failed; it begins anew from the last commit");
        board.set_state(WorkerState::PendingError, Some(message));
    }

    /// Stays in the state ERROR until the worker is stopped: trying again would only repeat results.
    fn fail(&self, error: &SessionError) {
        let board = &self.workshop.board;
        board.remove_tasks();
        tracing::error!(app = %self.workshop.application_id, %error, "the app cannot go on");
        board.set_state(WorkerState::Error, Some(error.to_string()));
        self.workshop.runtime.block_on(self.workshop.stop.cancelled());
    }

    pub(super) fn sleep(&self, pause: Duration) {
        self.workshop.runtime.block_on(async {
            tokio::select! {
                () = self.workshop.stop.cancelled() => {}
                () = tokio::time::sleep(pause) => {}
            }
        });
    }

    fn session(&self) -> Result<(), SessionError> {
        let Workshop { runtime, admin, topology, application_id, board, stop, .. } = &self.workshop;
        board.set_state(WorkerState::Created, Some("looking for the cluster".to_owned()));
        let plan = runtime.block_on(async {
            tokio::select! {
                () = stop.cancelled() => Err(SessionError::Stopped),
                plan = plan::prepare(admin, topology, application_id, board) => Ok(plan?),
            }
        })?;
        self.workshop.await_written_schemas()?;
        let globals = self.workshop.open_globals(&plan)?;
        let _answering = self.workshop.answer_queries(&plan)?;
        board.set_state(WorkerState::Rebalancing, Some("joining the group".to_owned()));
        let consumer = self.new_consumer();
        let sender = self.new_sender(&plan, consumer.lease())?;
        self.join(&consumer, &plan)?;
        let mut session = Session {
            consumer,
            sender,
            plan,
            globals,
            tasks: Tasks::default(),
            restoration: Restoration::default(),
            standbys: Standbys::default(),
            dead_letters: DeadLetters::new(topology, application_id),
            purge: Purge::new(topology, application_id),
            last_commit: Instant::now(),
            guarantee_checked: Instant::now(),
            attempt: Attempt::default(),
            uncommitted: BTreeMap::new(),
            processed: BTreeMap::new(),
            unreadable: None,
        };
        let outcome = self.poll_loop(&mut session);
        session.attempt.cancel();
        self.carried.lock().new_topics.stopped(Instant::now());
        if !session.consumer.is_member() {
            // Others may have had its partitions already.
            self.carried.lock().new_topics.keep(&[]);
        }
        if outcome.is_err() {
            self.raise_timeout(&session.sender);
        }
        self.end_session(session, outcome)
    }

    fn end_session(
        &self,
        mut session: Session,
        mut outcome: Result<(), SessionError>,
    ) -> Result<(), SessionError> {
        self.workshop.queried.close_tasks();
        session.restoration.stop(&self.workshop.board);
        session.standbys.set(&self.workshop, &session.plan, BTreeSet::new())?;
        session.tasks.abandon();
        // Readers wait for an open transaction. If this fails, the next session ends it, or its timeout.
        let aborted = self.workshop.wait(session.sender.abort()).flatten();
        if !self.is_in_streams_group() {
            outcome = outcome.map_err(|error| self.unless_replaced(&session.consumer, error));
        } else if [&outcome, &aborted]
            .iter()
            .any(|of| of.as_ref().is_err_and(SessionError::is_fenced))
        {
            // A streams group does not say whether a worker with a copy of the state directory uses the same transactional id.
            self.take_other_name();
        }
        self.close_consumer(&session.consumer, &outcome);
        outcome.map_err(|error| self.explain_refusal(error))
    }

    fn take_other_name(&self) {
        let other_name = format!("{}-{:016x}", self.instance_id, fastrand::u64(..));
        self.carried.lock().other_name = Some(other_name);
    }

    /// The worker's name in the group, and its transactional id.
    pub(super) fn name(&self) -> String {
        self.carried.lock().other_name.clone().unwrap_or_else(|| self.instance_id.clone())
    }
}
