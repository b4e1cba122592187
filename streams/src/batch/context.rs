//! A batch processor's access to its stores and outputs.

use super::causes::Cause;
use super::{StepId, StoreId};
use crate::platform::planted;
use crate::state::arena::Arena;
use crate::state::{Scan, TaskStores};
use crate::store::changelog::NOW;
use crate::{DropReason, Input, KeyRange, Output, ProcessError};
use bytes::Bytes;
use protocol::Str;

/// Results are sent once there are this many, or once they have this size.
const FULL_RECORDS: usize = 256;
const FULL_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug)]
pub struct BatchContext<'a> {
    /// The wall clock.
    pub now_ms: i64,
    pub stores: Stores<'a>,
    pub writer: Writer<'a>,
}

/// The stores of a task. Reads include uncommitted writes, and are not cached.
#[derive(Debug)]
pub struct Stores<'a> {
    pub(crate) stores: &'a mut TaskStores,
    /// The id of each of `stores`.
    pub(crate) ids: &'a [usize],
    pub(crate) has_changed: bool,
}

impl Stores<'_> {
    fn index(&self, StoreId(id): StoreId) -> Result<usize, ProcessError> {
        let index = self.ids.iter().position(|other| *other == id);
        index.ok_or_else(|| ProcessError::Record(format!("the task has no store number {id}")))
    }

    pub fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>, ProcessError> {
        let store = self.index(store)?;
        Ok(self.stores.get_uncached(store, key)?)
    }

    /// Returns the first `limit` keys and values of a range.
    pub fn scan(
        &mut self,
        store: StoreId,
        range: KeyRange,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ProcessError> {
        let mut scan = Scan::new(self.index(store)?, range).expecting(limit);
        let mut rows = Vec::new();
        while rows.len() < limit
            && let Some(row) = scan.next(self.stores)?
        {
            rows.push((row.key, row.value));
        }
        Ok(rows)
    }

    /// Sets a key's value, or with `None` deletes the key.
    pub fn put(
        &mut self,
        store: StoreId,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), ProcessError> {
        let store = self.index(store)?;
        planted!(StateNotWrittenBack, return Ok(()));
        planted!(DeletionsNotWrittenBack if value.is_none() => return Ok(()));
        self.has_changed = true;
        self.stores.put_slice(store, key, value, NOW)
    }
}

/// A record to write.
#[derive(Clone, Copy, Debug)]
pub struct RawRecord<'a> {
    /// `None` partitions by the key.
    pub partition: Option<i32>,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    /// The index in the batch of the record that this one derives from. That record provides the
    /// timestamp, and goes to the error handler if the topic rejects this one.
    pub origin: Option<u32>,
}

/// The stage in which a record has failed, which selects its handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    Deserialization,
    Processing,
    Production,
    /// The record is behind a watermark. It is counted, and written to the topic for late records.
    Late,
}

/// The data that has failed.
#[derive(Clone, Debug)]
pub enum Subject {
    /// The record with this index in the batch.
    Record(u32),
    /// An intermediate result, as the value of its dead letter.
    Value(Bytes),
}

/// The topic that a step writes.
#[derive(Debug)]
pub(crate) struct Destination {
    pub topic: Str,
    pub is_internal: bool,
}

#[derive(Debug)]
pub(crate) struct BatchFailure {
    pub step: StepId,
    pub kind: FailureKind,
    pub message: String,
    pub input: Input,
}

/// The kind of a data problem that a processor finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    /// A change of a table has failed, so the row's previous version may remain.
    OutdatedRows,
    /// Some changes of a table lack a column that is read.
    MissingColumn,
}

/// Everything that a processor has passed to a [`Writer`].
#[derive(Debug, Default)]
pub(crate) struct Effects {
    pub outputs: Vec<Output>,
    /// One per output.
    pub causes: Vec<Cause>,
    /// The size of the outputs.
    pub bytes: usize,
    /// The number of outputs that are not for an exchange.
    pub written: u64,
    pub failures: Vec<BatchFailure>,
    pub counts: Vec<(StepId, u64)>,
    pub drops: Vec<(StepId, DropReason)>,
    /// Each with its subject.
    pub problems: Vec<(Problem, String)>,
}

impl Effects {
    pub(crate) fn is_full(&self) -> bool {
        self.outputs.len() + self.failures.len() >= FULL_RECORDS || self.bytes >= FULL_BYTES
    }

    /// Adds an output that no record of the batch is responsible for.
    pub(crate) fn add_unattributed(&mut self, output: Output) {
        let identity = output.key.as_deref().or(output.value.as_deref());
        let cause = Cause::of_key(identity.unwrap_or_default());
        self.add(output, cause);
    }

    #[inline]
    fn add(&mut self, output: Output, cause: Cause) {
        if self.outputs.capacity() == 0 {
            self.outputs.reserve(FULL_RECORDS);
            self.causes.reserve(FULL_RECORDS);
        }
        self.bytes += output.bytes();
        self.outputs.push(output);
        self.causes.push(cause);
    }
}

/// Collects the results, failures and metrics of a task.
#[derive(Debug)]
pub struct Writer<'a> {
    /// The batch. It is empty in a flush.
    pub(crate) records: &'a [Input],
    /// One per step.
    pub(crate) destinations: &'a [Option<Destination>],
    pub(crate) arena: &'a mut Arena,
    pub(crate) effects: &'a mut Effects,
}

impl Writer<'_> {
    /// Writes a record to the topic of `step`, which must be a sink or a sender.
    #[inline]
    pub fn write(&mut self, step: StepId, record: RawRecord<'_>) -> Result<(), ProcessError> {
        let Some(Some(destination)) = self.destinations.get(step.0) else {
            return Err(ProcessError::Record(format!("step number {} writes no topic", step.0)));
        };
        self.effects.written += u64::from(!destination.is_internal);
        let mut output = Output {
            topic: destination.topic.clone(),
            partition: record.partition,
            timestamp_ms: NOW,
            key: record.key.map(|key| self.arena.copy(key)),
            value: record.value.map(|value| self.arena.copy(value)),
            headers: Vec::new(),
        };
        match record.origin.and_then(|index| Some((index, self.records.get(index as usize)?))) {
            Some((index, input)) => {
                output.timestamp_ms = input.timestamp_ms;
                self.effects.add(output, Cause::Record(index));
            }
            None => self.effects.add_unattributed(output),
        }
        Ok(())
    }

    /// Passes a failure to its handler. `message` may quote the data.
    #[cold]
    pub fn fail(&mut self, step: StepId, kind: FailureKind, subject: Subject, message: String) {
        let input = match subject {
            Subject::Record(index) => {
                self.records.get(index as usize).map_or_else(Input::none, Input::clone)
            }
            Subject::Value(value) => Input { value: Some(value), ..Input::none() },
        };
        self.effects.failures.push(BatchFailure { step, kind, message, input });
    }

    /// Counts a record that a step has dropped without an error.
    pub fn count_drop(&mut self, step: StepId, reason: DropReason) {
        self.effects.drops.push((step, reason));
    }

    /// Reports a data problem. `subject` must not quote the data.
    #[cold]
    pub fn report(&mut self, problem: Problem, subject: String) {
        self.effects.problems.push((problem, subject));
    }

    /// Adds to the number of records that have entered a step.
    pub fn count(&mut self, step: StepId, records: u64) {
        self.effects.counts.push((step, records));
    }
}
