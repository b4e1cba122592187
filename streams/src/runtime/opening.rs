//! Opens the tasks for assigned partitions: has their states restored and repaired, and starts them.
//!
//! The loop polls meanwhile, so the other tasks go on and the group does not wait for this worker. Each new task starts when it is restored.

use super::assignment::Inputs;
use super::background::Background;
use super::board::StatusBoard;
use super::error::SessionError;
use super::plan::Plan;
use super::session::Session;
use super::status::WorkerState;
use super::thread::StreamThread;
use super::workshop::Workshop;
use crate::task::{Restoring, TaskParts, store_specs};
use crate::topology::TaskId;
use std::time::Instant;

/// Tasks that are assigned and do not run yet. Their inputs are paused.
#[derive(Debug, Default)]
pub(super) struct Restoration {
    pub tasks: Inputs,
    threads: Option<Background<Restoring>>,
}

impl Restoration {
    pub(super) fn stop(&mut self, board: &StatusBoard) {
        self.threads = None;
        std::mem::take(&mut self.tasks).into_keys().for_each(|id| board.remove_task(id));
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
    /// `wanted` are all tasks that are assigned and do not run.
    pub(super) fn open_tasks(
        &self,
        session: &mut Session,
        wanted: Inputs,
    ) -> Result<(), SessionError> {
        let workshop = &self.workshop;
        if wanted.is_empty() {
            self.show_running(session);
            return Ok(());
        }
        if wanted == session.restoration.tasks {
            return Ok(());
        }
        session.restoration.stop(&workshop.board);
        let mut states = Vec::new();
        for (id, inputs) in &wanted {
            session.consumer.pause(inputs);
            let shown = inputs.iter().map(|input| (input.topic.to_string(), input.partition));
            workshop.board.task_restoring(*id, shown.collect());
            states.push(workshop.open_state(&session.plan, *id)?);
        }
        let restore = |workshop: &Workshop, restored: &_| workshop.restore(states, restored);
        let threads = Some(Background::start(workshop, "restore", restore)?);
        session.restoration = Restoration { tasks: wanted, threads };
        Ok(())
    }

    /// Starts the tasks that are restored. Whatever was polled must be in the queues.
    pub(super) fn start_restored(&self, session: &mut Session) -> Result<(), SessionError> {
        let restored = session.restoration.take_restored()?;
        if restored.is_empty() {
            return Ok(());
        }
        self.workshop.check_task_topics(&session.plan)?;
        // It must not time out while the offsets of the new tasks are waited for.
        if session.sender.is_in_transaction() {
            self.commit(session)?;
        }
        let (workshop, is_first) = (&self.workshop, session.tasks.is_empty());
        let (ids, mut all_inputs): (Vec<TaskId>, _) =
            (restored.iter().map(Restoring::id).collect(), Vec::new());
        for state in restored {
            let inputs = session.restoration.tasks.remove(&state.id()).unwrap_or_default();
            let mut task = workshop.repair(state, &mut session.sender)?;
            task.limit_timestamps(workshop.topology.max_timestamp_ahead_ms());
            task.set_output_partitions(&session.plan.partitions);
            task.connect_globals(&workshop.topology, &session.globals.stores);
            workshop.board.task_running(task.id(), task.counters());
            all_inputs.extend(inputs.iter().cloned());
            session.tasks.insert(task, inputs, workshop.topology.max_task_idle_ms());
        }
        session.consumer.resume(&all_inputs);
        self.set_positions(session, &all_inputs)?;
        workshop.answer_from_tasks(session, &ids)?;
        if is_first {
            session.last_commit = Instant::now();
        }
        if session.restoration.tasks.is_empty() {
            session.restoration.threads = None;
            self.show_running(session);
        }
        Ok(())
    }

    fn show_running(&self, session: &Session) {
        let idle = session.tasks.is_empty().then(|| "other workers have all partitions".to_owned());
        self.workshop.board.set_state(WorkerState::Running, idle);
    }
}

impl Workshop {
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
                .unwrap_or(&self.engine.with_stop(&self.stop))
                .open(&names, id.partition)?,
            incarnation: fastrand::u64(..),
        })?)
    }
}
