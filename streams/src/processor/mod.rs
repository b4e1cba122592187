//! Processors: what a node of the topology does with a record.

mod aggregate;
mod context;
mod outcome;
mod rounded_keys;
mod stateless;
mod stores;
mod table;
mod table_view;

pub(crate) use aggregate::{stream_aggregate, table_aggregate};
pub use context::Context;
pub(crate) use outcome::{Forwarded, HeldRecord, StepFailure};
pub(crate) use stateless::{PairFn, pass_on, supply, with_value};
pub(crate) use stores::Retention;
pub use stores::{KeyValueStore, Row, Rows, SessionStore, VersionPut, VersionedStore, WindowStore};
pub(crate) use table::{table_store, versioned_table_store};
pub(crate) use table_view::{FoundRow, Lookup, TableView};

use crate::record::{Origin, Record};
use crate::store::StoreError;
use crate::{FormatError, SerdeError, Timer, Value};
use std::sync::Arc;

/// A step of a task. One instance serves one task, on one thread.
pub trait Processor: Send {
    /// Called once the task's state is restored, before the first record: the place to set timers.
    fn init(&mut self, _context: &mut Context<'_>) -> Result<(), ProcessError> {
        Ok(())
    }

    /// Handles one record, and hands on what becomes of it with [`Context::forward`].
    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError>;

    /// Called when a timer of [`Context::schedule`] is due; `now_ms` is the time of its clock.
    fn on_timer(
        &mut self,
        _context: &mut Context<'_>,
        _timer: Timer,
        _now_ms: i64,
    ) -> Result<(), ProcessError> {
        Ok(())
    }

    /// Called when a task whose `init` was called ends: its partitions have moved, its session has failed, or the worker stops. It is the
    /// place to release what the processor holds. Stores can no longer be used, and a process that is killed does not call it.
    fn close(&mut self) {}

    /// Forwards the next piece of a record's results. Only the crate's own processors can ask for this call.
    #[doc(hidden)]
    fn resume(&mut self, _context: &mut Context<'_>) -> Result<(), ProcessError> {
        Ok(())
    }
}

/// Why a record was not processed.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// The record is at fault: it goes to the error handler, and the next one is processed.
    #[error("{0}")]
    Record(String),
    /// The state store failed: the task cannot go on.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<SerdeError> for ProcessError {
    fn from(error: SerdeError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

impl From<FormatError> for ProcessError {
    fn from(error: FormatError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

impl From<crate::cel::EvalError> for ProcessError {
    fn from(error: crate::cel::EvalError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

/// A value computed of a record.
pub(crate) type ValueFn =
    Arc<dyn Fn(&Record, &Origin) -> Result<Value, ProcessError> + Send + Sync>;
/// A condition on a record.
pub(crate) type Predicate =
    Arc<dyn Fn(&Record, &Origin) -> Result<bool, ProcessError> + Send + Sync>;
/// Several values of one.
pub(crate) type ValuesFn =
    Arc<dyn Fn(&Record, &Origin) -> Result<Vec<Value>, ProcessError> + Send + Sync>;
/// The next aggregate of a record and the aggregate so far.
pub(crate) type AggregateFn =
    Arc<dyn Fn(&Record, &Value, &Origin) -> Result<Value, ProcessError> + Send + Sync>;

#[cfg(test)]
mod tests;
