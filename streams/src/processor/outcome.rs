//! What a processor reports beside its results: failures that do not end its call, and reasons to stop the app.

use super::{Context, ProcessError};
use crate::record::{Headers, Record};
use crate::{Value, Window};
use bytes::Bytes;
use protocol::Str;

/// A record that a processor has forwarded. It stays in its place until the next step takes it: a record is too large to be moved often.
#[derive(Debug)]
pub(crate) struct Forwarded {
    /// `None` once it is taken.
    pub record: Option<Record>,
    /// The window that the key still has to be put into. An update that the cache replaces never needs its windowed key.
    pub window: Option<Window>,
    /// The only child that gets it, by its position among the node's children.
    pub child: Option<usize>,
    /// There if the processor has released it from a store.
    pub held: Option<Box<HeldRecord>>,
}

impl Forwarded {
    #[inline]
    pub(crate) fn new(record: Record) -> Forwarded {
        Forwarded { record: Some(record), window: None, child: None, held: None }
    }

    /// Gives the record its windowed key, if it lacks that.
    #[inline]
    pub(crate) fn complete_key(&mut self) {
        if let Some(window) = self.window.take()
            && let Some(record) = &mut self.record
        {
            record.key = window.with_key(std::mem::take(&mut record.key));
        }
    }
}

/// A record that a step has held back, as its store had it. If it fails, the error handler gets it in place of the record that has
/// released it.
#[derive(Clone, Debug)]
pub(crate) struct HeldRecord {
    pub key: Bytes,
    pub value: Option<Bytes>,
    pub timestamp_ms: i64,
    pub headers: Headers,
}

/// A step could not handle what it was given.
#[derive(Debug)]
pub(crate) struct StepFailure {
    pub step: Str,
    pub message: String,
    /// Whatever the error handler is.
    pub stops_app: bool,
    /// What has failed, if a step had held it back; with that step's name.
    pub held: Option<(Str, HeldRecord)>,
}

impl StepFailure {
    pub(crate) fn new(step: &Str, message: String) -> StepFailure {
        StepFailure { step: step.clone(), message, stops_app: false, held: None }
    }
}

impl Context<'_> {
    /// Gives the record to the error handler. Unlike an error that the processor returns, this keeps what it has forwarded.
    pub fn fail(&mut self, message: impl Into<String>) {
        self.failures.push(StepFailure::new(self.name, message.into()));
    }

    /// Stops the app once the processor returns, whatever its error handlers are. The worker goes to the state `ERROR`, and commits nothing
    /// that it has done since its last commit.
    pub fn stop(&mut self, message: impl Into<String>) {
        let failure = StepFailure::new(self.name, message.into());
        self.failures.push(StepFailure { stops_app: true, ..failure });
    }

    /// `None`, after [`Context::fail`], if the record is at fault.
    pub(crate) fn or_fail<T>(
        &mut self,
        result: Result<T, ProcessError>,
    ) -> Result<Option<T>, ProcessError> {
        match result {
            Err(ProcessError::Record(message)) => {
                self.fail(message);
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// The new and the old row of a joined table, of what was computed for each. A row that cannot be computed is absent, so that the
    /// steps below take back the row before it; only the new one is reported, since the old one was when it was new. `None` when a row fails
    /// and there is nothing to take back.
    pub(crate) fn derived_change(
        &mut self,
        value: Result<Value, ProcessError>,
        old: Result<Value, ProcessError>,
    ) -> Result<Option<(Value, Value)>, ProcessError> {
        let (value, old) = (self.or_fail(value)?, old.unwrap_or_default());
        Ok((value.is_some() || !old.is_null()).then(|| (value.unwrap_or_default(), old)))
    }

    /// [`Context::forward`] with the record's key in `window`.
    #[inline]
    pub(crate) fn forward_in(&mut self, window: Window, record: Record) {
        self.out.push(Forwarded { window: Some(window), ..Forwarded::new(record) });
    }

    /// Forwards what was `read` of a record that was held back. One that could not be read fails alone.
    pub(crate) fn release(&mut self, held: HeldRecord, read: Result<Record, ProcessError>) {
        match read {
            Ok(record) => {
                self.out.push(Forwarded { held: Some(Box::new(held)), ..Forwarded::new(record) });
            }
            Err(error) => {
                let failure = StepFailure::new(self.name, error.to_string());
                self.failures
                    .push(StepFailure { held: Some((self.name.clone(), held)), ..failure });
            }
        }
    }

    /// Has [`super::Processor::resume`] called once the results so far are sent, before the task takes input or commits.
    pub(crate) fn resume_later(&mut self) {
        *self.is_unfinished = true;
    }
}
