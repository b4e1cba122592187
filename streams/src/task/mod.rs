//! Tasks. Each runs one subtopology for one partition, with no I/O except to its state store.
//!
//! A [`Task`] turns input records into output records.
//!
//! * `position`: decides where each input starts.
//! * `queues`: selects the next input record; `origin`: identifies duplicates.
//! * `preview`: finds the lookup requests of queued records.
//! * `source`, `process`, `graph`, `effects`, `cache`: record processing.
//! * `batches`: processing by a [`crate::batch::BatchProcessor`] instead.
//! * `event_time`: watermarks, late records and the end of input.
//! * `initial_load`: applies a table's first rows early; `idle`: advances time without input.
//! * `audit`: reports results that have missed a record; `outliers`: finds timestamps that are far
//!   ahead; `problems`: turns these findings and drops into data problems.
//! * `committer`: the steps of a worker's commit; `commit`: one task's part in them.
//! * `restore`, `checkpoint`, `compare`, `rewrite`: restoring and standby tasks.

mod audit;
mod batches;
mod cache;
mod change;
mod checkpoint;
mod commit;
mod committer;
mod compare;
mod effects;
mod event_time;
mod graph;
mod idle;
mod initial_load;
mod origin;
mod outliers;
pub(crate) mod position;
mod preview;
mod problems;
mod process;
mod queues;
mod records;
mod reroute;
mod restore;
mod rewrite;
mod source;

pub(crate) use batches::Chunk;
pub(crate) use commit::{Commit, FinishError, changelog_output};
pub(crate) use committer::{Committer, Step};
pub(crate) use outliers::Outlier;
pub(crate) use preview::Preview;
pub(crate) use problems::{Reason, problem_of_skips};
pub(crate) use process::MAX_LOGGED;
pub(crate) use queues::InputQueues;
pub use records::{Failure, RecordCounts, TaskCounters};
pub(crate) use reroute::{POSITION_HEADER, original_position};
pub(crate) use restore::Restoring;

use crate::processor::ProcessError;
use crate::processor::{Clock, DropReason, JoinCounts, Timers};
use crate::record::Origin;
use crate::state::arena::Arena;
use crate::state::{MAX_DIRTY_BYTES, TaskStores};
use crate::state::{Row, Rows};
use crate::store::buffer_bytes;
use crate::store::changelog::CommitId;
use crate::store::meta::Progress;
use crate::store::{GlobalStores, KeyRange, StateStore, StoreSpec};
use crate::topology::{ErrorHandlers, NodeId, TaskId, Topology};
use commit::Changelog;
use graph::Graph;
use protocol::{Str, Uuid};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A task that is ready to process.
#[derive(Debug)]
pub struct Task {
    id: TaskId,
    graph: Graph,
    stores: TaskStores,
    timers: Timers,
    /// Whether the processors' `init` was called.
    is_initialized: bool,
    topic_ids: Arc<BTreeMap<Str, Uuid>>,
    progress: Progress,
    /// The latest offset reset of each input that has had one. It is part of a result's origin, so
    /// that deliberately reprocessed records are not dropped as duplicates.
    resets: BTreeMap<Str, u64>,
    changelogs: Vec<Changelog>,
    /// Whether the latest claims are the task's.
    has_claimed: bool,
    /// The unfinished commit that the next one rolls back.
    compensates: Option<CommitId>,
    is_dirty: bool,
    current: process::CurrentTopic,
    /// Position of the input that is processed now.
    origin: Origin,
    /// Leader epoch of the input that is processed now.
    leader_epoch: i32,
    /// Excludes drops, which the graph counts.
    counters: TaskCounters,
    findings: problems::Findings,
    handlers: ErrorHandlers,
    /// Skipped records that were logged since the last commit.
    skips_logged: usize,
    /// Whether the `Skip` and `Stop` handlers omit the cause, which can quote the record.
    pub(crate) redacts_causes: bool,
    /// The first failure whose handler requested a stop.
    stopped_by: Option<Failure>,
    max_result_bytes: usize,
    unfinished: Option<process::Unfinished>,
    arena: Arena,
    cache: cache::Cache,
    event_time: event_time::EventTime,
    batches: Option<batches::Batches>,
}

#[derive(Debug)]
pub(crate) struct TaskParts<'a> {
    pub id: TaskId,
    pub topology: &'a Topology,
    pub application_id: &'a str,
    /// Ids of all input and changelog topics.
    pub topic_ids: Arc<BTreeMap<Str, Uuid>>,
    pub engine: Box<dyn StateStore>,
    /// Random id of this task instance.
    pub incarnation: u64,
}

pub(crate) fn store_specs(topology: &Topology, subtopology: usize) -> Vec<StoreSpec> {
    topology
        .subtopologies
        .get(subtopology)
        .into_iter()
        .flat_map(|part| part.stores.iter().filter_map(|s| topology.stores.get(*s)).cloned())
        .collect()
}

impl Task {
    pub fn id(&self) -> TaskId {
        self.id
    }

    pub fn counters(&self) -> TaskCounters {
        self.counters.with_drops(self.graph.drops())
    }

    /// Returns the drops of each step since the last call.
    pub(crate) fn take_drops(&mut self) -> impl Iterator<Item = (&Str, DropReason, u64)> {
        self.graph.take_drops()
    }

    /// Returns the number of records that have entered each step since the last call.
    pub(crate) fn take_step_counts(&mut self) -> impl Iterator<Item = (NodeId, u64)> {
        self.graph.take_step_counts()
    }

    /// Returns the counts of each join since the last call.
    pub(crate) fn take_join_counts(&mut self) -> impl Iterator<Item = (&Str, JoinCounts)> {
        self.graph.joins.iter_mut().map(|(name, join)| (&*name, std::mem::take(&mut join.counts)))
    }

    pub fn has_state(&self) -> bool {
        !self.changelogs.is_empty()
    }

    /// Returns whether reprocessing the same input after a crash produces the same output. This is
    /// not so with several inputs, global tables, wall-clock timers, custom partitioners, timers
    /// changed after `init`, or stream-time timers without a store.
    pub(crate) fn is_repeatable(&self) -> bool {
        self.graph.has_one_source()
            && !self.event_time.reorders_origins()
            && self.event_time.idle.is_none()
            && !self.graph.has_custom_repartitioner
            && self.stores.globals.is_none()
            && self.stores.responses.is_none()
            && !self.timers.was_used(Clock::WallClock)
            && !self.timers.has_changed
            && (self.has_state() || !self.timers.was_used(Clock::StreamTime))
    }

    /// Gives the task the worker's global tables, if it reads any.
    pub(crate) fn connect_globals(&mut self, topology: &Topology, globals: &GlobalStores) {
        let part = topology.subtopologies.get(self.id.subtopology);
        self.stores.globals =
            part.filter(|part| topology.reads_global_table(part)).map(|_| globals.clone());
    }

    /// Sets the size of the committed row cache.
    pub(crate) fn set_row_cache_bytes(&mut self, bytes: usize) {
        self.stores.set_row_cache_bytes(bytes);
    }

    /// Drops the references that rows have to fetch buffers.
    pub(crate) fn release_input(&mut self) {
        self.stores.drop_idle_values();
    }

    /// Returns whether the task needs an early commit.
    pub fn wants_commit(&self) -> bool {
        self.dirty_bytes() > buffer_bytes(MAX_DIRTY_BYTES)
    }

    /// Returns the size of the rows that changed since the last commit.
    pub(crate) fn dirty_bytes(&self) -> usize {
        self.stores.dirty_bytes()
    }

    /// Whether there is anything to commit.
    pub fn is_dirty(&self) -> bool {
        self.is_dirty
    }

    /// The first `limit` rows of the store called `name`.
    pub(crate) fn rows(
        &mut self,
        name: &str,
        limit: usize,
    ) -> Option<Result<Vec<Row>, ProcessError>> {
        let store = self.stores.specs().iter().position(|spec| spec.name == *name)?;
        let mut rows = Rows::new(store, KeyRange::new(..));
        Some(
            std::iter::from_fn(|| rows.next_in(&mut self.stores).transpose()).take(limit).collect(),
        )
    }

    /// Discards uncommitted work after the task is lost or its output fails.
    pub(crate) fn abandon(mut self) {
        self.stores.roll_back();
    }
}

#[cfg(test)]
mod tests;
