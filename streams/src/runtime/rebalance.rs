//! Group membership under either protocol, and the tasks that follow from it.
//!
//! Rebalances and transaction rollbacks open and close tasks. Partitions can also be lost while
//! their results are in flight.
//!
//! Newly assigned tasks are restored in the background. The loop keeps polling, so other tasks and
//! the group are not blocked. Each task is repaired and started as soon as it is restored.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{
    AssignmentStrategy, AutoOffsetReset, ConfigOp, ConsumeError, ConsumerConfig, GroupError,
    Isolation, RebalanceEvent, StreamsMember, TopicPartition,
};
use protocol::{ErrorCode, Str, Uuid};

use super::assignment::{self, Inputs};
use super::background::Background;
use super::context::WorkerContext;
use super::error::SessionError;
use super::group_topology;
use super::plan::Plan;
use super::shared_status::SharedStatus;
use super::status::WorkerState;
use super::thread::{Session, StreamThread};
use crate::platform::{Consumer, Instant, now_ms};
use crate::store::buffer_bytes;
use crate::task::position::{is_reset, is_superseded};
use crate::task::{FinishError, Restoring, TaskParts, store_specs};
use crate::topology::{GroupProtocol, TaskId};

/// Small enough for the records to stay in the CPU cache until they are processed.
const MAX_POLL_RECORDS: usize = 500;
/// Scaled to a small memory limit, this bounds the fetched records. Otherwise they have no bound.
const FETCHED_BYTES: usize = 64 * 1024 * 1024;
/// In a classic group, a static member keeps its partitions this long while it restarts.
const SESSION_TIMEOUT_MS: u32 = 10_000;
/// The loop does not poll while it writes a lost changelog again, or waits for a schema registry.
const MAX_POLL_INTERVAL_MS: u32 = 3_600_000;
/// Merging by watermark involves seeks, and each waits for the fetch in flight.
const ORDERED_FETCH_WAIT_MS: u32 = 50;
const STANDBY_REPLICAS: &str = "streams.num.standby.replicas";
/// Interval for polling the group after another writer is detected.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

impl Session {
    /// Ignores write failures caused by lost partitions. The next poll reports the loss, and
    /// nothing is committed until then.
    pub(super) fn ignore_if_partitions_lost(
        &self,
        written: Result<(), SessionError>,
    ) -> Result<(), SessionError> {
        match written {
            Err(SessionError::Produce(_) | SessionError::DeadLetters { .. })
                if self.sender.has_ended() =>
            {
                Ok(())
            }
            written => written,
        }
    }
}

/// Tasks that are assigned and do not run yet. Their inputs are paused.
#[derive(Debug, Default)]
pub(super) struct Restoration {
    pub tasks: Inputs,
    threads: Option<Background<Restoring>>,
}

impl Restoration {
    pub(super) fn stop(&mut self, shared_status: &SharedStatus) {
        self.threads = None;
        std::mem::take(&mut self.tasks).into_keys().for_each(|id| shared_status.remove_task(id));
    }

    fn take_restored(&self) -> Result<Vec<Restoring>, SessionError> {
        let mut restored = Vec::new();
        while let Some(threads) = &self.threads
            && restored.len() < self.tasks.len()
            && let Some(state) = threads.next()?
        {
            restored.push(state);
        }
        Ok(restored)
    }
}

impl StreamThread {
    pub(super) fn rebalance(
        &self,
        session: &mut Session,
        events: Vec<RebalanceEvent>,
    ) -> Result<(), SessionError> {
        for event in events {
            let message = match event {
                RebalanceEvent::Revoked(revoked_partitions) => {
                    self.close_tasks(session, |_, inputs| {
                        inputs.iter().any(|id| revoked_partitions.contains(id))
                    })?;
                    "the group is rebalancing"
                }
                RebalanceEvent::Lost(_) => {
                    tracing::warn!("the group has reassigned this worker's partitions");
                    self.cross_session.lock().new_topics.retain_assigned(&[]);
                    self.revoke_tasks(session)?;
                    "joining the group again"
                }
                RebalanceEvent::Assigned(assigned) => {
                    self.assign(session, &assigned)?;
                    continue;
                }
            };
            self.context
                .shared_status
                .set_state(WorkerState::Rebalancing, Some(message.to_owned()));
        }
        Ok(())
    }

    /// Aborts the transaction and resumes from the last commit.
    pub(super) fn roll_back(&self, session: &mut Session) -> Result<(), SessionError> {
        self.revoke_tasks(session)?;
        let assigned = session.consumer.assignment();
        let desired = self.tasks_of(session, &assigned)?;
        self.open_tasks(session, desired)
    }

    /// Commits and closes the tasks that `should_close` selects. If the commit fails, abandons all
    /// tasks, since a transaction cannot be partially aborted. The next assignment reopens the
    /// retained ones.
    fn close_tasks(
        &self,
        session: &mut Session,
        should_close: impl Fn(TaskId, &[TopicPartition]) -> bool,
    ) -> Result<(), SessionError> {
        let mut revoked = session.tasks.inputs();
        revoked.retain(|id, inputs| should_close(*id, inputs));
        // A transaction must not time out while threads write their checkpoints and states are
        // opened.
        if !revoked.is_empty() || session.sender.is_in_transaction() {
            match self.commit(session) {
                Ok(()) | Err(SessionError::RejectedInTransaction) => {}
                Err(error) => return Err(error),
            }
            if session.tasks.is_dirty() || session.sender.is_in_transaction() {
                return self.revoke_tasks(session);
            }
        }
        if session.restoration.tasks.iter().any(|(id, inputs)| should_close(*id, inputs)) {
            session.restoration.stop(&self.context.shared_status);
        }
        for (id, inputs) in revoked {
            for store in store_specs(&self.context.topology, id.subtopology) {
                self.context.queried.close_store(store.name, id.partition);
            }
            session.tasks.remove(id);
            // A new owner may soon commit later offsets.
            session.uncommitted.retain(|input, _| !inputs.contains(input));
            session.processed.retain(|input, _| !inputs.contains(input));
            self.context.shared_status.remove_task(id);
        }
        Ok(())
    }

    fn revoke_tasks(&self, session: &mut Session) -> Result<(), SessionError> {
        self.context.queried.close_tasks();
        session.restoration.stop(&self.context.shared_status);
        session.tasks.abandon();
        session.uncommitted.clear();
        session.processed.clear();
        self.context.shared_status.remove_tasks();
        self.context.wait(session.sender.abort())?
    }

    fn tasks_of(
        &self,
        session: &Session,
        assigned: &[TopicPartition],
    ) -> Result<Inputs, SessionError> {
        let topology = &self.context.topology;
        let application_id = &self.context.application_id;
        assignment::tasks(topology, application_id, &session.plan.inputs, assigned)
    }

    /// Closes a task's state in one role (active or standby) before opening it in the other.
    fn assign(
        &self,
        session: &mut Session,
        assigned: &[TopicPartition],
    ) -> Result<(), SessionError> {
        self.check_routes(session)?;
        self.cross_session.lock().new_topics.on_assignment(Instant::now());
        let mut desired = self.tasks_of(session, assigned)?;
        self.close_tasks(session, |id, inputs| desired.get(&id).is_none_or(|now| now != inputs))?;
        self.cross_session.lock().new_topics.retain_assigned(assigned);
        session.sender.inherit_rejections(assigned);
        if session.tasks.is_empty() {
            self.renew_sender(session)?;
        }
        self.choose_guarantee(session)?;
        let standby =
            session.consumer.standby_tasks().into_iter().filter_map(group_topology::task_id);
        let standby = standby.filter(|id| !desired.contains_key(id)).collect();
        session.standbys.set(&self.context, &session.plan, standby)?;
        desired.retain(|id, _| !session.tasks.tasks.contains_key(id));
        if !desired.is_empty() {
            let message = Some("restoring state".to_owned());
            self.context.shared_status.set_state(WorkerState::Rebalancing, message);
        }
        self.open_tasks(session, desired)
    }

    pub(super) fn is_in_streams_group(&self) -> bool {
        self.context.topology.group_protocol() == GroupProtocol::Streams
    }

    /// A consumer that has not joined yet.
    pub(super) fn new_consumer(&self) -> Consumer {
        let consumer = self.group_consumer();
        let max_bytes = buffer_bytes(FETCHED_BYTES);
        if max_bytes < FETCHED_BYTES {
            consumer.limit_buffer(max_bytes);
        }
        consumer
    }

    fn group_consumer(&self) -> Consumer {
        let mut config = ConsumerConfig {
            group_id: Some(self.context.application_id.to_string()),
            // See `deleted_input`.
            auto_offset_reset: AutoOffsetReset::None,
            isolation: Isolation::ReadCommitted,
            max_poll_records: MAX_POLL_RECORDS,
            max_poll_interval_ms: MAX_POLL_INTERVAL_MS,
            ..ConsumerConfig::default()
        };
        if self.context.topology.ordered_links().next().is_some() {
            config.fetch_max_wait_ms = ORDERED_FETCH_WAIT_MS;
        }
        if self.is_in_streams_group() {
            return Consumer::new(&self.context.client, config);
        }
        // Static membership lets a restarted worker regain its partitions immediately, and one with
        // a copied state directory join.
        let group_instance_id = Some(self.name());
        let session_timeout_ms = SESSION_TIMEOUT_MS;
        let config = ConsumerConfig { group_instance_id, session_timeout_ms, ..config };
        // A task reads the same partition of several topics, so they must be assigned together.
        Consumer::classic(&self.context.client, config).with_strategy(AssignmentStrategy::OnlyRange)
    }

    pub(super) fn join(&self, consumer: &Consumer, plan: &Plan) -> Result<(), SessionError> {
        if !self.is_in_streams_group() {
            return Ok(consumer.subscribe(plan.inputs.keys().map(ToString::to_string).collect())?);
        }
        self.set_standby_replicas()?;
        let topology = &self.context.topology;
        let application_id = &self.context.application_id;
        let member_id = self.cross_session.lock().member_id.clone();
        let mut member = StreamsMember::new(
            member_id
                .clone()
                .unwrap_or_else(|| Uuid::from_random(fastrand::u128(..)).to_string().into()),
            Str::copy(&self.process_id),
            group_topology::describe(topology, application_id, &plan.inputs),
        );
        if member_id.is_none() {
            member.previous_member_id = self.context.volume.replace_member_id(&member.member_id);
            member.previous_instance_id = Some(self.previous_name()?.into());
            self.cross_session.lock().member_id = Some(member.member_id.clone());
        }
        Ok(consumer.join_streams_group(member)?)
    }

    /// After a failed session, the worker keeps its tasks like a static member, since it may have
    /// the only complete state. A rejected member has none to keep. Best effort if the cluster is
    /// unreachable.
    pub(super) fn close_consumer(&self, consumer: &Consumer, outcome: &Result<(), SessionError>) {
        if let Err(SessionError::Rerouted(_)) = outcome {
            // The next session has another name, and would wait for this member to time out.
            let _ = self.context.wait(consumer.close_permanently());
            return;
        }
        let should_stay_in_group = match outcome {
            Ok(()) | Err(SessionError::Stopped | SessionError::Consume(ConsumeError::Group(_))) => {
                false
            }
            Err(_) => self.is_in_streams_group(),
        };
        if should_stay_in_group {
            let _ = self.context.wait(consumer.close_without_leaving());
        } else {
            self.cross_session.lock().member_id = None;
            let _ = self.context.wait(consumer.close());
        }
    }

    /// Leaves the streams group after a failed session that will not be retried.
    pub(super) fn leave_group(&self) {
        let Some(member_id) = self.cross_session.lock().member_id.take() else { return };
        let admin = &self.context.admin;
        let group = &self.context.application_id;
        if let Ok(Err(error)) = self.context.wait(admin.remove_streams_member(group, member_id)) {
            tracing::warn!(app = %group, %error, "the worker stays in its group until its session is over");
        }
    }

    /// The app still runs if the brokers reject the setting.
    fn set_standby_replicas(&self) -> Result<(), SessionError> {
        let context = &self.context;
        let group = &self.context.application_id;
        let Some(replicas) = context.topology.standby_replicas() else { return Ok(()) };
        let change = (STANDBY_REPLICAS.to_owned(), ConfigOp::Set(replicas.to_string()));
        match context.wait(context.admin.alter_group_configs(group, vec![change]))? {
            Err(error) if !error.is_retriable() => {
                let warning = format!(
                    "the group's {STANDBY_REPLICAS} cannot be set to {replicas}, and stays as it is: {error}"
                );
                tracing::warn!(app = %group, "{warning}");
                context.shared_status.set_config_warning(STANDBY_REPLICAS, warning);
                Ok(())
            }
            set => Ok(set?),
        }
    }

    /// Adds advice to a rejection caused by the group protocol.
    pub(super) fn explain_rejection(&self, error: SessionError) -> SessionError {
        let SessionError::Consume(ConsumeError::Group(GroupError::Refused {
            error: reason, ..
        })) = &error
        else {
            return error;
        };
        match (self.is_in_streams_group(), reason.code) {
            (true, ErrorCode::UNSUPPORTED_VERSION) => SessionError::NoStreamsGroups(reason.clone()),
            (true, ErrorCode::GROUP_ID_NOT_FOUND)
            | (false, ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
                SessionError::ProtocolMismatch(reason.clone())
            }
            _ => error,
        }
    }

    /// Waits for the results of earlier assignments, to preserve ordering. If partitions were lost,
    /// replaces the sender.
    pub(super) fn renew_sender(&self, session: &mut Session) -> Result<(), SessionError> {
        let flushed = self.context.wait(session.sender.flush())?;
        if session.sender.has_ended() {
            session.sender = self.new_sender(&session.plan, session.consumer.lease())?;
            return Ok(());
        }
        drop(session.sender.take_rejected());
        flushed
    }

    /// Determines why the session ended. A foreign changelog write or failed transaction may mean
    /// that another worker has taken this member's name. A new session would take it back, so stay
    /// a member until the coordinator confirms the owner.
    pub(super) fn classify_session_error(
        &self,
        consumer: &Consumer,
        error: SessionError,
    ) -> SessionError {
        if !matches!(
            error,
            SessionError::Finish(FinishError::ConcurrentWriter { .. })
                | SessionError::Transaction(_)
        ) {
            return error;
        }
        self.context.shared_status.set_state(WorkerState::PendingError, Some(error.to_string()));
        let failed_at = Instant::now();
        while !self.context.stop.is_cancelled() && !consumer.is_confirmed_since(failed_at) {
            self.sleep(RETRY_INTERVAL);
            if let Ok(Err(rejected @ ConsumeError::Group(_))) =
                self.context.wait(consumer.poll(Duration::ZERO))
            {
                return rejected.into();
            }
        }
        error
    }

    /// `desired` are all tasks that are assigned and do not run.
    pub(super) fn open_tasks(
        &self,
        session: &mut Session,
        desired: Inputs,
    ) -> Result<(), SessionError> {
        let context = &self.context;
        if desired.is_empty() {
            self.report_running(session);
            return Ok(());
        }
        if desired == session.restoration.tasks {
            return Ok(());
        }
        session.restoration.stop(&context.shared_status);
        let mut states = Vec::new();
        for (id, inputs) in &desired {
            session.consumer.pause(inputs);
            let partitions = inputs.iter().map(|input| (input.topic.to_string(), input.partition));
            context.shared_status.task_restoring(*id, partitions.collect());
            states.push(context.open_state(&session.plan, *id)?);
        }
        let restore = |context: &WorkerContext, restored: &_| context.restore(states, restored);
        let threads = Some(Background::start(context, "restore", restore)?);
        session.restoration = Restoration { tasks: desired, threads };
        Ok(())
    }

    /// Starts the tasks that are restored. Whatever was polled must be in the queues.
    pub(super) fn start_restored(&self, session: &mut Session) -> Result<(), SessionError> {
        let restored = session.restoration.take_restored()?;
        if restored.is_empty() {
            return Ok(());
        }
        self.context.check_task_topics(&session.plan)?;
        // The transaction must not time out while fetching the new tasks' offsets.
        if session.sender.is_in_transaction() {
            self.commit(session)?;
        }
        let context = &self.context;
        let is_first = session.tasks.is_empty();
        let ids: Vec<TaskId> = restored.iter().map(Restoring::id).collect();
        let inputs = ids.iter().filter_map(|id| session.restoration.tasks.get(id));
        let all_inputs: Vec<TopicPartition> = inputs.flatten().cloned().collect();
        let committed = context.wait(session.consumer.committed_with_metadata(&all_inputs))??;
        let mut committed = BTreeMap::from_iter(committed);
        committed.retain(|id, offset| !is_superseded(session.plan.rebuild.as_deref(), id, offset));
        for state in restored {
            let inputs = session.restoration.tasks.remove(&state.id()).unwrap_or_default();
            let was_reset = inputs.iter().filter_map(|id| committed.get(id)).any(is_reset);
            let mut task = context.repair(state, was_reset, &mut session.sender)?;
            task.redacts_causes = !context.topology.logs_record_data;
            task.set_run_id(*self.cross_session.lock().run_id.get_or_insert_with(now_ms));
            task.limit_timestamps(context.topology.max_timestamp_ahead_ms());
            task.set_output_partitions(&session.plan.partitions);
            task.configure_event_time(
                &context.topology,
                &context.application_id,
                &session.plan.inputs,
            );
            task.open_batches(
                &context.topology,
                &context.application_id,
                &session.plan.inputs,
                now_ms(),
            );
            task.connect_globals(&context.topology, &session.globals.stores);
            context.shared_status.task_running(task.id(), task.counters());
            session.tasks.insert(task, inputs, context.topology.max_task_idle_ms());
        }
        self.set_positions(session, &all_inputs, &committed)?;
        // A seek would discard any earlier fetch, after waiting for it.
        session.consumer.resume(&all_inputs);
        context.serve_from_tasks(session, &ids)?;
        if is_first {
            session.last_commit = Instant::now();
        }
        if session.restoration.tasks.is_empty() {
            session.restoration.threads = None;
            self.report_running(session);
        }
        Ok(())
    }

    fn report_running(&self, session: &Session) {
        let idle = session.tasks.is_empty().then(|| "other workers have all partitions".to_owned());
        self.context.shared_status.set_state(WorkerState::Running, idle);
    }
}

impl WorkerContext {
    pub(super) fn open_state(&self, plan: &Plan, id: TaskId) -> Result<Restoring, SessionError> {
        let specs = store_specs(&self.topology, id.subtopology);
        let names: Vec<&str> = specs.iter().map(|spec| spec.name.as_str()).collect();
        Ok(Restoring::open(TaskParts {
            id,
            topology: &self.topology,
            application_id: &self.application_id,
            topic_ids: plan.topic_ids.clone(),
            engine: self
                .topology
                .engine_of(id.subtopology)
                .unwrap_or(&*self.volume.engine(&self.stop))
                .open(&names, id.partition)?,
            incarnation: fastrand::u64(..),
        })?)
    }
}
