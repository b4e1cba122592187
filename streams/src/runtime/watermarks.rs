//! Connects [`crate::watermark`] to the cluster: sends markers, moves the consumer, and fetches the
//! offsets that reveal idle writers and the end of input.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use client::ClientError;

use super::context::WorkerContext;
use super::error::SessionError;
use super::lag;
use super::plan::Plan;
use super::process::check_stopped;
use super::results::Results;
use super::thread::{Session, StreamThread};
use crate::platform::{JoinHandle, now_ms};
use crate::raw_record::Input;
use crate::task::{InputQueues, Task};
use crate::topology::TaskId;
use crate::watermark::{CaughtUp, IdleSources, Monitor, Offsets, Stalls};

/// Interval between offset snapshots while a task is waiting.
const SNAPSHOT_INTERVAL_MS: i64 = 100;
/// The interval while only the idle timeout or batch processors need them.
const IDLE_SNAPSHOT_INTERVAL_MS: i64 = 500;

/// Shared between the worker's thread and its handle.
#[derive(Debug, Default)]
pub(super) struct EndOfInput {
    pub is_declared: AtomicBool,
    /// Set whenever the thread finds all input processed and all tasks flushed.
    pub is_reached: AtomicBool,
}

#[derive(Debug)]
pub(super) struct Watermarks {
    monitor: Monitor,
    stalls: Stalls,
    caught_up: Option<CaughtUp>,
    idle_sources: Option<IdleSources>,
    request: Option<JoinHandle<Result<Offsets, ClientError>>>,
    requested_ms: i64,
    is_failing: bool,
}

impl Watermarks {
    pub(super) fn new(context: &WorkerContext, plan: &Plan) -> Watermarks {
        let monitor = Monitor::new(&context.topology, &context.application_id, &plan.inputs);
        Watermarks {
            monitor,
            stalls: Stalls::default(),
            caught_up: CaughtUp::new(&context.topology, &context.application_id, &plan.inputs),
            idle_sources: IdleSources::new(&context.topology, &context.application_id),
            request: None,
            requested_ms: 0,
            is_failing: false,
        }
    }

    /// Requests snapshots in the background, so that an offline partition does not block the loop.
    fn poll(
        &mut self,
        context: &WorkerContext,
        plan: &Plan,
        interval_ms: i64,
    ) -> Result<Option<Offsets>, SessionError> {
        if let Some(request) = self.request.take_if(|request| request.is_finished()) {
            let Ok(offsets) = context.wait(request)? else { return Ok(None) };
            if let (Err(error), false) = (&offsets, self.is_failing) {
                tracing::warn!(%error, "cannot read the app's offsets; records are waiting for idle partitions");
            }
            self.is_failing = offsets.is_err();
            return Ok(offsets.ok());
        }
        let now_ms = now_ms();
        if self.request.is_none() && !(0..interval_ms).contains(&(now_ms - self.requested_ms)) {
            let admin = context.admin.clone();
            let group = context.application_id.clone();
            let topics: Vec<String> = plan.inputs.keys().map(ToString::to_string).collect();
            let rebuild = plan.rebuild.clone();
            let request =
                async move { lag::offsets(&admin, &group, &topics, rebuild.as_deref()).await };
            self.request = Some(context.runtime.spawn(request));
            self.requested_ms = now_ms;
        }
        Ok(None)
    }
}

impl StreamThread {
    /// Sends the watermarks that belong to the next commit.
    pub(super) fn send_watermarks(&self, session: &mut Session) -> Result<(), SessionError> {
        let mut out = Vec::new();
        let mut results = Results::default();
        for (task, queues) in session.tasks.tasks.values_mut().zip(session.tasks.queues.values()) {
            task.prepare_commit(queues, &mut out);
        }
        results.add(&mut out, Input::none());
        self.send(session, &mut results)
    }

    /// Unblocks the tasks that wait for a writer, and flushes those whose input has ended.
    pub(super) fn advance_watermarks(&self, session: &mut Session) -> Result<(), SessionError> {
        let Session { tasks, consumer, watermarks, plan, restoration, .. } = session;
        for (id, offset) in tasks.queues.values_mut().flat_map(InputQueues::take_seeks) {
            consumer.seek(id, offset)?;
        }
        let is_bounded = self.end_of_input.is_declared.load(Ordering::Relaxed);
        tasks.queues.values_mut().for_each(|queues| queues.is_bounded = is_bounded);
        if is_bounded && watermarks.idle_sources.take().is_some() {
            // A snapshot that was requested to detect idleness can lack the last records.
            watermarks.request = None;
        }
        let needs_offsets = match is_bounded {
            true => restoration.tasks.is_empty() && !tasks.is_empty(),
            false => tasks.queues.values().any(InputQueues::awaits_writers),
        };
        let detects_idleness = watermarks.caught_up.is_some() || watermarks.idle_sources.is_some();
        if !needs_offsets && (is_bounded || !detects_idleness) {
            return Ok(());
        }
        let interval_ms =
            if needs_offsets { SNAPSHOT_INTERVAL_MS } else { IDLE_SNAPSHOT_INTERVAL_MS };
        let Some(offsets) = watermarks.poll(&self.context, plan, interval_ms)?.map(Arc::new) else {
            return Ok(());
        };
        if !is_bounded && let Some(sources) = &mut watermarks.idle_sources {
            for idle in sources.update(&offsets, watermarks.requested_ms, now_ms()) {
                session.set_idle_source(&idle);
            }
            return Ok(());
        }
        let partitions = watermarks.stalls.check(&offsets, watermarks.requested_ms);
        if !partitions.is_empty() {
            tracing::warn!(app = %self.context.application_id, ?partitions,
                "records are waiting for watermarks, and these partitions make no progress: check \
                 their workers, and their producers for open transactions");
        }
        let open = tasks.tasks.values().filter(|task| is_bounded && !task.is_flushed());
        let mut open: Vec<TaskId> = open.map(Task::id).collect();
        let unflushed: BTreeSet<usize> = open.iter().map(|id| id.subtopology).collect();
        for idle in watermarks.monitor.idle_writers(&offsets, watermarks.requested_ms, &unflushed) {
            tasks.queues.values_mut().for_each(|queues| queues.set_idle(&idle));
        }
        if !is_bounded {
            return self.advance_idle_steps(session, &offsets);
        }
        let is_reached = open.is_empty() && offsets.is_caught_up();
        self.end_of_input.is_reached.store(is_reached, Ordering::Relaxed);
        open.retain(|id| watermarks.monitor.is_complete(id.subtopology, &offsets, &unflushed));
        // A flush would close the state to all later input, although it has no results to release.
        if !open.is_empty() && self.is_empty_batch_input(&offsets) {
            for id in open {
                if let Some(task) = session.tasks.tasks.get_mut(&id) {
                    task.skip_flush();
                }
            }
            return self.commit(session);
        }
        open.into_iter().try_for_each(|id| self.flush_task(session, id))
    }

    /// Returns whether the app has batch processors, and its source topics have never had a record.
    fn is_empty_batch_input(&self, offsets: &Offsets) -> bool {
        if self.context.topology.batch_graph.is_none() {
            return false;
        }
        let sources = self.context.topology.source_topics();
        offsets.ends.iter().all(|(id, end)| *end == 0 || !sources.contains(&id.topic))
    }

    fn advance_idle_steps(
        &self,
        session: &mut Session,
        offsets: &Arc<Offsets>,
    ) -> Result<(), SessionError> {
        let Watermarks { caught_up: Some(caught_up), requested_ms, .. } = &mut session.watermarks
        else {
            return Ok(());
        };
        let elapsed = |id: &TaskId| Some((*id, caught_up.elapsed_ms(*id, offsets, *requested_ms)?));
        let idle: Vec<_> = session.tasks.tasks.keys().filter_map(elapsed).collect();
        for (id, elapsed_ms) in idle {
            let Some(task) = session.tasks.tasks.get_mut(&id) else { continue };
            let mut out = Vec::new();
            let mut results = Results::default();
            task.advance_idle_steps(elapsed_ms, &mut out, &mut results.failures)?;
            check_stopped(task)?;
            results.add(&mut out, Input::none());
            self.send(session, &mut results)?;
            self.send_remaining_results(session, id)?;
        }
        Ok(())
    }

    /// Commits after each chunk, so that the next snapshot includes the results.
    fn flush_task(&self, session: &mut Session, id: TaskId) -> Result<(), SessionError> {
        while let Some(task) = session.tasks.tasks.get_mut(&id).filter(|task| !task.is_flushed()) {
            let mut out = Vec::new();
            let mut results = Results::default();
            task.flush(&mut out, &mut results.failures)?;
            check_stopped(task)?;
            results.add(&mut out, Input::none());
            self.send(session, &mut results)?;
            self.send_remaining_results(session, id)?;
            self.commit(session)?;
        }
        Ok(())
    }
}
