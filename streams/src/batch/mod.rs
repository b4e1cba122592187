//! Subtopologies that another engine executes, such as the one for SQL.
//!
//! A [`BatchProcessor`] does the work of all steps of one task. It takes serialized records in
//! batches, keeps bytes in stores, and writes serialized records. The runtime provides everything
//! else: groups, transactions, changelogs, error handlers, metrics and edits. A [`BatchGraph`]
//! describes the steps to it.
//!
//! ```text
//! poll ─► process(batch) ─► … ─► process(batch) ─► flush ─► commit
//! ```
//!
//! # Guarantees
//!
//! - A commit follows a complete flush, and never falls within a batch. A processor can therefore
//!   keep changes and results in memory until the flush.
//! - A graph with a store or an exchange runs in transactions, so its processors need not be
//!   deterministic. After an abort or an error, a new processor starts from the last commit.
//! - An exchange delivers each record once, in offset order. The runtime adds no headers to it.

mod causes;
mod context;
mod graph;
#[cfg(test)]
mod tests;

pub(crate) use causes::BatchCauses;
pub use context::{BatchContext, FailureKind, Problem, RawRecord, Stores, Subject, Writer};
pub(crate) use context::{Destination, Effects};
pub use graph::{BatchGraph, Exchange, ExternalTopic, Step, StepId, StepKind, Store, StoreId};

use crate::{Input, ProcessError};
use std::fmt::Debug;

/// The state of a call that does a bounded amount of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The call must be repeated with the same arguments. Results can be sent in between.
    More,
    Done,
}

/// Executes the steps of one task.
///
/// An error that a method returns stops the app, unless it is a [`ProcessError::Store`], after
/// which the task restarts. A failure of one record goes to [`Writer::fail`] instead.
pub trait BatchProcessor: Debug + Send {
    /// Processes consecutive records of one topic. `source` is the first step that reads it.
    fn process(
        &mut self,
        source: StepId,
        records: &[Input],
        context: &mut BatchContext<'_>,
    ) -> Result<Progress, ProcessError>;

    /// Returns whether there are pending changes or due timers. It is called before each commit,
    /// and once per commit interval if the task has no input.
    fn needs_flush(&self, now_ms: i64) -> bool;

    /// Writes all pending results and changes, and fires due timers.
    fn flush(&mut self, context: &mut BatchContext<'_>) -> Result<Progress, ProcessError>;

    /// Reports that `receiver` has had all records of the task `writer`, whose input is idle. See
    /// [`Exchange::has_watermarks`].
    ///
    /// The input may have resumed since. A report therefore holds only for the records of other
    /// writers that `receiver` had before the previous report. Reports repeat during the idleness.
    ///
    /// `receiver` can also be a source step, while all partitions of its topic are idle. `writer` is
    /// then one of them.
    fn set_idle(&mut self, receiver: StepId, writer: u32) -> Result<(), ProcessError>;

    /// Reports the end of a bounded input, so that the next flush emits the results that wait for
    /// time. Returns whether the task's state can then accept no more input.
    fn end_input(&mut self) -> bool;

    /// Returns the memory that cached state uses.
    fn cached_bytes(&self) -> usize;

    /// Sets the memory for cached state.
    fn set_cache_bytes(&mut self, bytes: usize);
}

/// Creates the processor of each task, after its state is restored.
pub trait BatchSupplier: Debug + Send + Sync {
    fn create(&self, task: &TaskSettings) -> Result<Box<dyn BatchProcessor>, ProcessError>;
}

#[derive(Clone, Debug)]
pub struct TaskSettings {
    pub subtopology: usize,
    pub partition: u32,
    /// The number of tasks of each subtopology, which is also that of its exchanges' partitions.
    pub task_counts: Vec<u32>,
    /// The size limit of a store's row and of an exchange's record.
    pub max_record_bytes: usize,
    /// How far an event time may be ahead of the wall clock. `None` if that clock is simulated.
    pub max_ahead_ms: Option<i64>,
    pub now_ms: i64,
}
