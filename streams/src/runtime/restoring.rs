//! Restores active and standby tasks from their changelogs.
//!
//! Active tasks are restored on a small thread pool, which reads committed records up to the high
//! watermark. It thus waits for any transaction that the previous owner left open, which may still
//! commit. Changelogs that a crash left inconsistent are repaired before the task starts.
//!
//! For standby tasks, one thread replicates the changelogs into local stores and writes
//! checkpoints. A promoted task is opened normally and has little left to restore. The thread works
//! in passes. Each pass reopens the state, which detects truncated changelogs and outdated state.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;

use super::background::{Background, Outcomes};
use super::changelogs::{ChangelogConsumer, RestoringTask, limit_memory};
use super::context::WorkerContext;
use super::error::SessionError;
use super::limits::MIN_OUTAGE_MS;
use super::plan::Plan;
use super::sender::Sender;
use crate::platform::thread::available_parallelism;
use crate::platform::{Instant, now_ms, sleep};
use crate::store::CACHE_BYTES;
use crate::task::{Commit, Reason, Restoring, Task};
use crate::topology::{Guarantee, TaskId};

/// Each thread has its own connections and buffers.
const MAX_THREADS: usize = 4;
/// The cache size derives from the memory limit, so this allows one thread per 128 MiB of memory.
const CACHE_BYTES_PER_THREAD: u64 = 8 * 1024 * 1024;
/// Tasks are batched up to this total lag. A task with more lag is restored alone.
const BATCH_OFFSETS: i64 = 50_000;
/// Rows that a restored task may leave to the processing thread to write.
const MAX_UNWRITTEN_BYTES: usize = 1024 * 1024;
/// Poll timeout. A poll that sees only transaction markers takes this long.
const RESTORE_POLL: Duration = Duration::from_millis(20);
/// Number of empty polls before the end offsets are refreshed.
const IDLE_POLLS: u32 = 10;
/// Measured by the wall clock, which includes time spent suspended.
const PASS_MS: i64 = 60_000;
const STANDBY_POLL: Duration = Duration::from_millis(100);
/// Bounds how much a caught-up standby rereads after a crash.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
const ERROR_BACKOFF: Duration = Duration::from_secs(2);

/// Returns how long the tasks can stop reading without missing a tombstone.
fn max_outage_ms(tasks: &[RestoringTask]) -> i64 {
    tasks
        .iter()
        .map(|restoring| restoring.retention_ms)
        .min()
        .unwrap_or(i64::MAX)
        .max(MIN_OUTAGE_MS)
}

/// Batches tasks by ascending lag. Up-to-date tasks do not wait for the others.
fn batches(mut tasks: Vec<RestoringTask>) -> Vec<Vec<RestoringTask>> {
    tasks.sort_by_cached_key(RestoringTask::lag);
    let mut batches = Vec::<Vec<RestoringTask>>::new();
    let mut sum = 0;
    for task in tasks {
        let lag = task.lag();
        match batches.last_mut() {
            Some(batch) if (sum == 0) == (lag == 0) && sum + lag <= BATCH_OFFSETS => {
                batch.push(task);
                sum += lag;
            }
            _ => {
                batches.push(vec![task]);
                sum = lag;
            }
        }
    }
    batches
}

#[derive(Debug, Default)]
pub(super) struct Standbys {
    tasks: BTreeSet<TaskId>,
    thread: Option<Background<!>>,
}

impl Standbys {
    /// Sets the standby tasks. Removed tasks are flushed and closed before this returns.
    pub(super) fn set(
        &mut self,
        context: &WorkerContext,
        plan: &Plan,
        tasks: BTreeSet<TaskId>,
    ) -> Result<(), SessionError> {
        if tasks == self.tasks {
            return Ok(());
        }
        self.thread = None;
        context.shared_status.set_standbys(&tasks);
        self.tasks.clone_from(&tasks);
        if !tasks.is_empty() {
            let plan = plan.clone();
            let follow = move |context: &WorkerContext, _: &_| context.follow(&plan, &tasks);
            self.thread = Some(Background::start(context, "standby", follow)?);
        }
        Ok(())
    }

    /// Fails if the database failed or a changelog was recreated. Other errors affect only
    /// standbys.
    pub(super) fn check(&self) -> Result<(), SessionError> {
        self.thread.as_ref().map_or(Ok(()), |thread| thread.next().map(drop))
    }
}

impl WorkerContext {
    /// Sends each task to `restored` when its changelogs are read to their ends.
    pub(super) fn restore(
        &self,
        tasks: Vec<Restoring>,
        restored: &Outcomes<Restoring>,
    ) -> Result<(), SessionError> {
        let batches = batches(self.begin_restoring(tasks)?);
        let cores = available_parallelism().map_or(1, usize::from);
        let max_threads =
            usize::try_from(*CACHE_BYTES / CACHE_BYTES_PER_THREAD).unwrap_or(usize::MAX);
        let threads = batches.len().min(cores).min(max_threads).min(MAX_THREADS);
        let batches = Mutex::new(batches.into_iter());
        let next_batch = || batches.lock().next();
        let work = || {
            let _entered = self.runtime.enter();
            while let Some(batch) = next_batch() {
                // The receiver is gone if the restoration was stopped.
                let sent = match self.restore_batch(batch) {
                    Ok(tasks) => {
                        tasks.into_iter().all(|restoring| restored.send(Ok(restoring.task)).is_ok())
                    }
                    Err(error) => restored.send(Err(error)).is_ok(),
                };
                if !sent || self.stop.is_cancelled() {
                    return;
                }
            }
        };
        std::thread::scope(|scope| {
            for _ in 1..threads {
                let thread = std::thread::Builder::new().name("restore".to_owned());
                thread.spawn_scoped(scope, work).map_err(SessionError::Thread)?;
            }
            work();
            Ok(())
        })
    }

    fn restore_batch(
        &self,
        mut tasks: Vec<RestoringTask>,
    ) -> Result<Vec<RestoringTask>, SessionError> {
        let outcome = self.read_to_ends(&mut tasks);
        for RestoringTask { task, .. } in &mut tasks {
            match outcome {
                Err(SessionError::Stopped) => task.checkpoint()?,
                Ok(()) if task.unwritten_bytes() > MAX_UNWRITTEN_BYTES => task.checkpoint()?,
                _ => task.shrink_buffers(),
            }
        }
        outcome.map(|()| tasks)
    }

    /// Reads the changelogs from where the local states end to their ends.
    pub(super) fn read_to_ends(&self, tasks: &mut [RestoringTask]) -> Result<(), SessionError> {
        for RestoringTask { task, changelogs, .. } in tasks.iter_mut() {
            // Empty changelogs are not read, so use the current leader epoch for the next write.
            for (store, log) in changelogs.iter().enumerate().filter(|(_, log)| log.end == 0) {
                task.advance_to(store, log.end, log.epoch);
            }
        }
        loop {
            if let Some(changelog_consumer) =
                self.open_changelog_consumer(tasks, |log, next| next < log.end)?
            {
                self.read_changelogs(changelog_consumer, tasks)?;
            }
            let mut is_done = true;
            for RestoringTask { task, .. } in tasks.iter_mut() {
                self.shared_status.add_unreadable(task.take_unreadable());
                is_done &= !task.must_reread()?;
            }
            if is_done {
                return Ok(());
            }
        }
    }

    fn read_changelogs(
        &self,
        mut changelog_consumer: ChangelogConsumer,
        tasks: &mut [RestoringTask],
    ) -> Result<(), SessionError> {
        let mut idle_polls = 0;
        let mut read_ms = now_ms();
        while !changelog_consumer.store_indexes.is_empty() {
            let records = changelog_consumer.poll(self, RESTORE_POLL)?;
            if !records.is_empty() {
                let silent_since_ms = std::mem::replace(&mut read_ms, now_ms());
                if read_ms - silent_since_ms > max_outage_ms(tasks) {
                    return Err(SessionError::Outdated("a restoring store".to_owned()));
                }
            }
            idle_polls = if records.is_empty() { idle_polls + 1 } else { 0 };
            if idle_polls == IDLE_POLLS {
                idle_polls = 0;
                self.lower_ends(&changelog_consumer, tasks)?;
            }
            self.shared_status.add_restored(records.len() as u64);
            changelog_consumer.apply(records, tasks)?;
            limit_memory(tasks)?;
            changelog_consumer.store_indexes.retain(|id, &mut (index, store)| {
                let Some(RestoringTask { task, changelogs, .. }) = tasks.get_mut(index) else {
                    return false;
                };
                // The awaited transaction's marker lies past the end offset.
                let read = task
                    .next_offset(store)
                    .max(changelog_consumer.consumer.position(id).unwrap_or(0));
                let reached = changelogs.get(store).filter(|log| read >= log.end);
                reached.inspect(|log| task.advance_to(store, read, log.epoch)).is_none()
            });
        }
        Ok(())
    }

    /// Refreshes the end offsets when reading stalls. A truncated changelog would never reach its
    /// old end, since only the waiting task writes to it.
    fn lower_ends(
        &self,
        changelog_consumer: &ChangelogConsumer,
        tasks: &mut [RestoringTask],
    ) -> Result<(), SessionError> {
        let ends = match self.ends(&changelog_consumer.store_indexes) {
            Err(SessionError::Client(error)) if error.is_retriable() => return Ok(()),
            ends => ends?,
        };
        for (id, listed) in ends {
            let Some(&(index, store)) = changelog_consumer.store_indexes.get(&id) else { continue };
            let Some(RestoringTask { task, changelogs, .. }) = tasks.get_mut(index) else {
                continue;
            };
            let Some(log) = changelogs.get_mut(store).filter(|log| listed.offset < log.end) else {
                continue;
            };
            log.end = listed.offset;
            log.epoch = listed.leader_epoch;
            if task.position(store).0 > log.end {
                task.truncate_to(store, log.end);
            }
        }
        Ok(())
    }

    /// Writes restored state that the changelogs lack. This changes no state, so it needs no
    /// transaction. Fails if rows are missing, unless an administrator `accepts_loss`.
    pub(super) fn repair(
        &self,
        restored: Restoring,
        accepts_loss: bool,
        sender: &mut Sender,
    ) -> Result<Task, SessionError> {
        let mut ready = restored.finish()?;
        if let Some(store) = &ready.incomplete {
            let task = ready.task().id();
            if !accepts_loss {
                return Err(self.state_lost(task, Some(store)));
            }
            tracing::warn!(%task, %store, "continuing without the rows deleted from the changelog");
        }
        if let Some(store) = &ready.uncertain {
            let message = "the state may have lost rows, because its changelog was compacted after a \
                           write without transactions was interrupted: rebuild or reset the app, \
                           and enable transactions on the brokers";
            self.report(Reason::UncertainState, store, message);
        }
        if let Some(task) = ready.compensation() {
            let claims = task.changelog_outputs(task.claims(), &self.application_id).collect();
            task.record_claims(&self.write_claims(sender, claims)?)?;
        }
        while let Some(mut part) = ready.next_part()? {
            let ends = self.write_repair(sender, ready.task(), &mut part)?;
            ready.record_written(&part, &ends)?;
        }
        let (mut task, mut commit) = ready.begin();
        let ends = self.write_repair(sender, &task, &mut commit)?;
        task.finish_commit(commit, &ends)?;
        Ok(task)
    }

    fn write_repair(
        &self,
        sender: &mut Sender,
        task: &Task,
        commit: &mut Commit,
    ) -> Result<Vec<Option<i64>>, SessionError> {
        let records = std::mem::take(&mut commit.changelog);
        let outputs = task.changelog_outputs(records, &self.application_id);
        let offsets = self.write_changelogs(sender, outputs, Guarantee::AtLeastOnce)?;
        Ok(commit.ends(&mut offsets.into_iter()))
    }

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
                    tracing::warn!(%error, "the standby tasks resume from their checkpoints");
                    ids.iter().for_each(|id| self.shared_status.set_standby_lag(*id, None));
                    self.wait(sleep(ERROR_BACKOFF))?;
                }
            }
        }
    }

    fn follow_once(&self, plan: &Plan, ids: &BTreeSet<TaskId>) -> Result<(), SessionError> {
        let opened = ids.iter().map(|id| self.open_state(plan, *id)).collect::<Result<_, _>>()?;
        self.check_task_topics(plan)?;
        let mut tasks = self.begin_restoring(opened)?;
        for restoring in tasks.iter_mut().filter(|restoring| !restoring.task.follows_changelogs()) {
            self.read_to_ends(std::slice::from_mut(restoring))?;
        }
        // Such state is ahead of its changelogs and may be the only copy.
        tasks.retain(|restoring| restoring.task.follows_changelogs());
        let until_ms = now_ms().saturating_add(PASS_MS.min(max_outage_ms(&tasks) / 4));
        let outcome = match self.open_changelog_consumer(&tasks, |_, _| true)? {
            Some(changelog_consumer) => self.read_pass(&changelog_consumer, &mut tasks, until_ms),
            None => self.wait(sleep(Duration::from_millis(PASS_MS.unsigned_abs()))),
        };
        for RestoringTask { task, .. } in &mut tasks {
            self.shared_status.add_unreadable(task.take_unreadable());
            if task.is_truncated() {
                tracing::warn!(task = %task.id(), "a changelog has lost records: the standby copy is rebuilt");
                task.clear_local()?;
            } else if !matches!(outcome, Err(SessionError::Store(_))) {
                task.checkpoint()?;
            }
        }
        outcome
    }

    /// Reads until the pass ends or a changelog restarts.
    fn read_pass(
        &self,
        changelog_consumer: &ChangelogConsumer,
        tasks: &mut [RestoringTask],
        until_ms: i64,
    ) -> Result<(), SessionError> {
        let mut behind: BTreeSet<TaskId> =
            tasks.iter().map(|restoring| restoring.task.id()).collect();
        let mut written = Instant::now();
        loop {
            let records = changelog_consumer.poll(self, STANDBY_POLL)?;
            if now_ms() > until_ms {
                return Ok(());
            }
            self.shared_status.add_standby_records(records.len() as u64);
            changelog_consumer.apply(records, tasks)?;
            if tasks.iter().any(|restoring| restoring.task.is_truncated()) {
                return Ok(());
            }
            limit_memory(tasks)?;
            let is_due = written.elapsed() >= CHECKPOINT_INTERVAL;
            for restoring in tasks.iter_mut() {
                let (id, (to_ends, lag)) =
                    (restoring.task.id(), lags(changelog_consumer, restoring));
                if to_ends == 0 && behind.contains(&id) && restoring.task.record_caught_up() {
                    behind.remove(&id);
                }
                if to_ends == 0 && is_due {
                    restoring.task.checkpoint()?;
                }
                self.shared_status.set_standby_lag(id, Some(lag));
            }
            if is_due {
                written = Instant::now();
            }
        }
    }
}

/// Returns a task's lag against the end offsets from the start of the pass, and against the latest.
fn lags(changelog_consumer: &ChangelogConsumer, restoring: &RestoringTask) -> (u64, u64) {
    restoring.changelogs.iter().fold((0, 0), |(to_ends, lag), log| {
        let before = log.end - changelog_consumer.consumer.position(&log.id).unwrap_or(0);
        let now = changelog_consumer.consumer.current_lag(&log.id).unwrap_or(0).max(before);
        (to_ends + u64::try_from(before).unwrap_or(0), lag + u64::try_from(now).unwrap_or(0))
    })
}
