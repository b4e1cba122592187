//! The worker thread, which runs sessions until it is stopped.
//!
//! A session is one membership in the group. It polls, processes and commits until something fails
//! or the worker is stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use backoff::Backoff;
use client::TopicPartition;
use parking_lot::Mutex;
use protocol::Str;

use super::added_partitions::PartitionWatch;
use super::cache_limit::CacheLimit;
use super::context::WorkerContext;
use super::dead_letters::DeadLetters;
use super::error::SessionError;
use super::globals::Globals;
use super::lookups::Lookups;
use super::new_topics::NewTopics;
use super::plan::{self, Plan};
use super::process::{check_member, check_topics};
use super::producer_init::PendingInit;
use super::purge::Purge;
use super::rebalance::Restoration;
use super::rebuild::Replay;
use super::rerouting::KeyChecks;
use super::restoring::Standbys;
use super::sender::Sender;
use super::status::WorkerState;
use super::tasks::Tasks;
use super::watermarks::{EndOfInput, Watermarks};
use crate::platform::{Consumer, Instant, now_ms, sleep};

/// Initial and maximum backoff after a failed session.
const BACKOFF: Backoff = Backoff::from_millis(500, 10_000);
/// A session that lasts this long resets the backoff.
const BACKOFF_RESET_AFTER: Duration = Duration::from_secs(60);
/// Maximum poll wait before checking for commits and shutdown.
const POLL: Duration = Duration::from_millis(100);
/// Poll wait while a task is restoring or idling on an input. A poll does not return early when it
/// only learns that the input has no lag.
const POLL_WHILE_QUEUED: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(super) struct StreamThread {
    pub context: WorkerContext,
    pub process_id: String,
    pub instance_id: String,
    pub commit_interval: Duration,
    /// Commit as soon as there is nothing to read.
    pub eager: Arc<AtomicBool>,
    pub end_of_input: Arc<EndOfInput>,
    pub cross_session: Mutex<CrossSessionState>,
}

/// State carried between sessions.
#[derive(Debug, Default)]
pub(super) struct CrossSessionState {
    pub cache_limit: CacheLimit,
    pub new_topics: NewTopics,
    /// Replacement name after another worker took `instance_id`. Reclaiming it would make the two
    /// fence each other indefinitely.
    pub fallback_instance_id: Option<String>,
    /// The id under which the worker is in a streams group.
    pub member_id: Option<Str>,
    /// Whether an attempt to enable transactions has failed.
    pub transactions_unavailable: bool,
    pub timeout_doublings: u32,
    /// Whether the manifest has described this version. Two versions that kept rebuilding each
    /// other's state would never finish.
    pub has_applied_edit: bool,
    /// The time at which the worker's first task started, which identifies this run.
    pub run_id: Option<i64>,
}

/// One membership in the group, with its producer.
pub(super) struct Session {
    pub consumer: Consumer,
    pub sender: Sender,
    pub plan: Plan,
    pub tasks: Tasks,
    pub restoration: Restoration,
    pub standbys: Standbys,
    pub globals: Globals,
    pub lookups: Lookups,
    pub dead_letters: DeadLetters,
    pub purge: Purge,
    pub keys: KeyChecks,
    pub watermarks: Watermarks,
    pub partition_watch: PartitionWatch,
    pub replay: Option<Replay>,
    pub last_commit: Instant,
    pub guarantee_checked: Instant,
    pub producer_init: PendingInit,
    /// Processed or starting offset of each input.
    pub processed: BTreeMap<TopicPartition, i64>,
    /// Entries of `processed` that may not be committed yet.
    pub uncommitted: BTreeMap<TopicPartition, i64>,
    /// An unreadable record, which is retried once before it is skipped.
    pub unreadable: Option<(TopicPartition, i64)>,
    pub has_logged_outlier: bool,
}

impl StreamThread {
    pub(super) fn run(&mut self) {
        let runtime = self.context.runtime.clone();
        let _entered = runtime.enter();
        let shared_status = self.context.shared_status.clone();
        let declared = self.context.topology.clone();
        let mut rerouted = BTreeSet::new();
        let app = &self.context.application_id;
        tracing::info!(%app, guarantee = %shared_status.guarantee(), "the worker starts");
        let mut backoff = BACKOFF;
        while !self.context.stop.is_cancelled() {
            let started = Instant::now();
            match self.session() {
                Ok(()) | Err(SessionError::Stopped) => break,
                Err(SessionError::Rerouted(sources)) => {
                    rerouted.extend(sources);
                    self.set_topology(declared.with_rerouted(&rerouted));
                    continue;
                }
                Err(SessionError::ManifestChanged) => continue,
                Err(error) if error.is_final() => {
                    self.leave_group();
                    self.fail(&error);
                    break;
                }
                Err(error) => self.prepare_next(error),
            }
            if started.elapsed() > BACKOFF_RESET_AFTER {
                backoff.reset();
            }
            self.sleep(backoff.next_delay());
        }
        self.leave_group();
        shared_status.remove_tasks();
        if let Err(error) = self.context.volume.sync() {
            tracing::warn!(%error, "the state could not be written to the disk at the end");
        }
        shared_status.set_state(WorkerState::NotRunning, None);
    }

    /// Reports why a session ended and updates the carried state.
    fn prepare_next(&self, error: SessionError) {
        let shared_status = &self.context.shared_status;
        shared_status.remove_tasks();
        let message = error.to_string();
        if let SessionError::Replaced(_) = error {
            self.use_fallback_instance_id();
        }
        if let SessionError::TopicReplaced(_) | SessionError::PartitionsAdded(_) = error {
            tracing::warn!(app = %self.context.application_id, message);
            shared_status.set_state(WorkerState::Created, Some(message));
            return;
        }
        shared_status.record_restart();
        tracing::error!(app = %self.context.application_id, error = message,
            "the session failed; restarting from the last commit");
        shared_status.set_state(WorkerState::PendingError, Some(message));
    }

    /// Stays in the ERROR state until stopped, since retrying would only duplicate results.
    fn fail(&self, error: &SessionError) {
        let shared_status = &self.context.shared_status;
        shared_status.remove_tasks();
        tracing::error!(app = %self.context.application_id, %error, "the app failed");
        shared_status.set_failed(error);
        self.context.runtime.block_on(self.context.stop.cancelled());
    }

    pub(super) fn sleep(&self, pause: Duration) {
        self.context.runtime.block_on(self.context.stop.run_until_cancelled(sleep(pause)));
    }

    fn session(&self) -> Result<(), SessionError> {
        let WorkerContext { runtime, admin, topology, application_id, shared_status, stop, .. } =
            &self.context;
        shared_status.set_state(WorkerState::Created, Some("looking for the cluster".to_owned()));
        let known = stop.run_until_cancelled(plan::wait_for_topics(admin, topology, shared_status));
        let known = runtime.block_on(known).ok_or(SessionError::Stopped)??;
        let edit = self.begin_edit(&known)?;
        let rebuild = edit.as_ref().and_then(|edit| edit.rebuild.as_deref());
        self.context.check_initial_keys(&known, rebuild)?;
        let plan = plan::prepare(admin, topology, application_id, shared_status, known);
        let plan = stop.run_until_cancelled(plan);
        let mut plan = runtime.block_on(plan).ok_or(SessionError::Stopped)??;
        if let Some(edit) = edit {
            self.finish_edit(edit, &mut plan)?;
        }
        let replay = Replay::start(&self.context, &plan)?;
        let lookups = Lookups::new(&self.context)?;
        self.context.await_written_schemas()?;
        let globals = self.context.open_globals(&plan)?;
        let _query_guard = self.context.serve_queries(&plan)?;
        shared_status.set_state(WorkerState::Rebalancing, Some("joining the group".to_owned()));
        let consumer = self.new_consumer();
        let sender = self.new_sender(&plan, consumer.lease())?;
        self.join(&consumer, &plan)?;
        let mut session = Session {
            consumer,
            sender,
            watermarks: Watermarks::new(&self.context, &plan),
            partition_watch: PartitionWatch::new(),
            keys: KeyChecks::new(&self.context, &plan),
            plan,
            replay,
            globals,
            lookups,
            tasks: Tasks::default(),
            restoration: Restoration::default(),
            standbys: Standbys::default(),
            dead_letters: DeadLetters::new(topology, application_id),
            purge: Purge::new(topology, application_id),
            last_commit: Instant::now(),
            guarantee_checked: Instant::now(),
            producer_init: PendingInit::default(),
            uncommitted: BTreeMap::new(),
            processed: BTreeMap::new(),
            unreadable: None,
            has_logged_outlier: false,
        };
        let outcome = self.poll_loop(&mut session);
        session.producer_init.cancel();
        self.cross_session.lock().new_topics.on_session_end(Instant::now());
        if !session.consumer.is_member() {
            // Other workers may already have owned the partitions.
            self.cross_session.lock().new_topics.retain_assigned(&[]);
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
        self.context.queried.close_tasks();
        session.replay = None;
        session.restoration.stop(&self.context.shared_status);
        session.standbys.set(&self.context, &session.plan, BTreeSet::new())?;
        session.tasks.abandon();
        // An open transaction blocks readers. If the abort fails, the next session or the timeout
        // ends it.
        let aborted = self.context.wait(session.sender.abort()).flatten();
        if !self.is_in_streams_group() {
            outcome =
                outcome.map_err(|error| self.classify_session_error(&session.consumer, error));
        } else if [&outcome, &aborted]
            .iter()
            .any(|result| result.as_ref().is_err_and(SessionError::is_fenced))
        {
            // A streams group cannot detect a copied state directory that shares the transactional
            // id.
            self.use_fallback_instance_id();
        }
        self.close_consumer(&session.consumer, &outcome);
        outcome.map_err(|error| self.explain_rejection(error))
    }

    fn use_fallback_instance_id(&self) {
        let fallback_instance_id = format!("{}-{:016x}", self.instance_id, fastrand::u64(..));
        self.cross_session.lock().fallback_instance_id = Some(fallback_instance_id);
    }

    /// The worker's name in the group, and its transactional id.
    pub(super) fn name(&self) -> String {
        self.cross_session
            .lock()
            .fallback_instance_id
            .clone()
            .unwrap_or_else(|| self.instance_id.clone())
    }

    pub(super) fn poll_loop(&self, session: &mut Session) -> Result<(), SessionError> {
        loop {
            let is_last = self.context.stop.is_cancelled();
            let done = match is_last {
                true => {
                    self.context.shared_status.set_state(WorkerState::PendingShutdown, None);
                    self.commit(session)
                }
                false => self.run_once(session),
            };
            match done {
                Err(SessionError::RejectedInTransaction) if is_last => return Ok(()),
                Err(SessionError::RejectedInTransaction) => self.roll_back(session)?,
                Ok(()) if !is_last => {}
                done => return done,
            }
        }
    }

    fn run_once(&self, session: &mut Session) -> Result<(), SessionError> {
        let polled = self.context.wait(session.consumer.poll(self.poll_wait(session)))?;
        let events = session.consumer.take_rebalance_events();
        if !events.is_empty() {
            let polled = match polled {
                // Keep the records of running tasks. The rest are refetched when their tasks start.
                Ok(records) if !session.tasks.is_empty() => {
                    check_topics(&session.consumer, &session.plan, &records)?;
                    let records = self.context.with_schemas(session, records)?;
                    session.keys.observe(&records);
                    session.tasks.enqueue(records, &session.consumer);
                    Ok(Vec::new())
                }
                polled => polled,
            };
            self.rebalance(session, events)?;
            return check_member(polled);
        }
        let records = self.records_or_error(session, polled)?;
        let records = self.context.with_schemas(session, records)?;
        let is_idle = records.is_empty();
        session.keys.observe(&records);
        session.tasks.enqueue(records, &session.consumer);
        self.handle_key_faults(session)?;
        session.standbys.check()?;
        self.start_restored(session)?;
        self.poll_rebuild(session)?;
        self.context.update_globals(&session.plan, &mut session.globals)?;
        session.lookups.maintain(&self.context, &session.tasks);
        let processed = self.process(session).and_then(|()| self.advance_watermarks(session));
        session.ignore_if_partitions_lost(processed)?;
        session.tasks.pause_full_queues(&session.consumer);
        if is_idle && !session.tasks.is_dirty() {
            session.record_positions();
            self.report_positions(session);
        }
        let is_eager = is_idle && self.eager.load(Ordering::Relaxed);
        let is_dismissed = self.context.shared_status.ledger().is_dismissed();
        if is_eager || is_dismissed || self.is_commit_due(session) {
            self.commit(session)?;
        }
        self.watch_partitions(session)?;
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
