//! Non-fatal failures and stop requests reported by processors.

use super::{Context, ProcessError};
use crate::record::{Headers, Origin, Record};
use crate::window::WindowedKeys;
use crate::{Value, Window};
use bytes::Bytes;
use protocol::Str;

/// A forwarded record. It stays in place until the next step takes it, to avoid large moves.
#[derive(Debug)]
pub(crate) struct Forwarded {
    /// `None` once it is taken.
    pub record: Option<Record>,
    /// Window to add to the key lazily. An update that the cache replaces never needs its windowed
    /// key.
    pub window: Option<Window>,
    /// Index of the only child that receives the record.
    pub child: Option<usize>,
    /// Set if the record was released from a store.
    pub held: Option<Box<HeldRecord>>,
}

impl Forwarded {
    #[inline]
    pub(crate) fn new(record: Record) -> Forwarded {
        Forwarded { record: Some(record), window: None, child: None, held: None }
    }

    /// Builds the windowed key if it is still pending.
    #[inline]
    pub(crate) fn complete_key(&mut self, keys: &mut WindowedKeys) {
        if let Some(window) = self.window.take()
            && let Some(record) = &mut self.record
        {
            record.key = keys.build(window, std::mem::take(&mut record.key));
        }
    }
}

/// A buffered record in stored form. If it fails, the error handler receives it instead of the
/// record that triggered its release.
#[derive(Clone, Debug)]
pub(crate) struct HeldRecord {
    pub key: Bytes,
    pub value: Option<Bytes>,
    pub timestamp_ms: i64,
    pub headers: Headers,
    /// The position that the record was read from. Without it, the following steps and the dead
    /// letter have the position of the record that triggered the release.
    pub origin: Option<Origin>,
}

/// The work that a processor has requested for after its call.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resume {
    AfterParents,
    AfterSending,
    /// Passes this watermark to the node's children.
    Watermark(i64),
}

/// The period that a late record has missed. Those that route the record sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Late {
    Window,
    History,
    Sort,
    /// The watermark of a batch processor.
    Watermark,
    Deduplicate,
    Timer,
    Retention,
    /// A table's row is older than an event that was joined without it.
    Row,
}

impl Late {
    /// Returns whether the record goes to the topic for late records. One that the step processes
    /// nevertheless must not, because replaying that topic would duplicate it.
    pub(crate) fn is_routed(self) -> bool {
        matches!(self, Late::Window | Late::History | Late::Sort | Late::Watermark)
    }

    /// Returns the effect on the results, and the setting that avoids it.
    pub(crate) fn advice(self) -> &'static str {
        match self {
            Late::Window => {
                "its window has closed: increase the step's `grace` (or a later join's, if this side trails the other)"
            }
            Late::History => "it predates the table's history: increase the table's `versioned`",
            Late::Sort => "later records were already emitted: increase the step's `grace`",
            Late::Watermark => {
                "it is behind the watermark: increase the delay in the source's WATERMARK, its \
                 `idle.timeout`, or processing.maxTaskIdleMs if its partition was idle"
            }
            Late::Deduplicate => "it and its duplicates are emitted: increase the step's `within`",
            Late::Timer => "a timer can miss its cancellation: increase the step's `grace`",
            Late::Retention => {
                "the window that it joins has expired, so a result can be missing: increase the \
                 other side's `retention`"
            }
            Late::Row => {
                "a later event was joined without this row: make the table `versioned` and set the \
                 join's `grace`, or raise processing.maxTaskIdleMs"
            }
        }
    }
}

/// A step's failure to process its input.
#[derive(Debug)]
pub(crate) struct StepFailure {
    pub step: Str,
    pub message: String,
    /// Whether to stop regardless of the error handler.
    pub stops_app: bool,
    /// Set if the record is only late, in which case no error handler applies.
    pub late: Option<Late>,
    /// The failed record and the step that buffered it, if it was buffered.
    pub held: Option<(Str, HeldRecord)>,
}

impl StepFailure {
    pub(crate) fn new(step: &Str, message: String) -> StepFailure {
        StepFailure { step: step.clone(), message, stops_app: false, late: None, held: None }
    }
}

impl Context<'_> {
    /// Sends the record to the error handler. Unlike returning an error, this keeps records already
    /// forwarded.
    pub fn fail(&mut self, message: impl Into<String>) {
        self.failures.push(StepFailure::new(self.name, message.into()));
    }

    /// Stops the app after the processor returns, regardless of error handlers. The worker enters
    /// the `ERROR` state and discards uncommitted work.
    pub fn stop(&mut self, message: impl Into<String>) {
        let failure = StepFailure::new(self.name, message.into());
        self.failures.push(StepFailure { stops_app: true, ..failure });
    }

    /// Counts the record as late. See [`Late::is_routed`].
    pub(crate) fn report_late(&mut self, late: Late) {
        self.failures
            .push(StepFailure { late: Some(late), ..StepFailure::new(self.name, String::new()) });
    }

    /// On a record error, calls [`Context::fail`] and returns `None`.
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

    /// Stops the app if a result could not be stored. Skipping a table's valid change, or the valid
    /// records in a partial aggregate, would leave the group permanently wrong.
    pub(crate) fn or_stop(
        &mut self,
        stored: Result<bool, ProcessError>,
    ) -> Result<bool, ProcessError> {
        if let Err(ProcessError::Record(message)) = stored {
            self.stop(message);
            return Ok(false);
        }
        stored
    }

    /// Returns the new and old rows of a derived table. A failed row is treated as absent, so that
    /// downstream steps retract its predecessor. Only the new row's error is reported, as the old
    /// one's already was. Returns `None` if a row fails and there is nothing to retract.
    pub(crate) fn derived_change(
        &mut self,
        value: Result<Value, ProcessError>,
        old: Result<Value, ProcessError>,
    ) -> Result<Option<(Value, Value)>, ProcessError> {
        let value = self.or_fail(value)?;
        let old = old.unwrap_or_default();
        Ok((value.is_some() || !old.is_null()).then(|| (value.unwrap_or_default(), old)))
    }

    /// Forwards a buffered record. If `read` is an error, only that record fails.
    pub(crate) fn release(&mut self, held: HeldRecord, read: Result<Record, ProcessError>) {
        match read {
            Ok(mut record) => {
                if let Some(&store) = self.connected.first() {
                    self.stores.restore_key_types(store, &mut record.key);
                }
                self.out.push(Forwarded { held: Some(Box::new(held)), ..Forwarded::new(record) });
            }
            Err(error) => {
                let failure = StepFailure::new(self.name, error.to_string());
                self.failures
                    .push(StepFailure { held: Some((self.name.clone(), held)), ..failure });
            }
        }
    }

    /// Advances the following steps to `watermark_ms`, after the records forwarded in this call.
    pub(crate) fn forward_watermark(&mut self, watermark_ms: i64) {
        *self.resume = Some(Resume::Watermark(watermark_ms));
    }

    /// Requests a call to [`super::Processor::resume`] after pending results are sent, before the
    /// task reads input or commits.
    pub(crate) fn resume_later(&mut self) {
        *self.resume = Some(Resume::AfterSending);
    }

    /// Requests a call to [`super::Processor::resume`] once all upstream steps have handled the
    /// current input.
    pub(crate) fn resume_after_parents(&mut self) {
        *self.resume = Some(Resume::AfterParents);
    }
}
