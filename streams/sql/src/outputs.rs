//! Turns the rows and failures that leave a task into records and dead letters.

use sql_codec::{Encoded, SinkEncoder};
use sql_incremental::{Batch, Cause, ExchangeId, Failure, NodeId, Outputs, Role, Row, SinkId};
use sql_types::Error;
use streams::ProcessError;
use streams::batch::{FailureKind, RawRecord, StepId, Subject, Writer};

use crate::app::App;
use crate::failed_row;

/// The number of copies that [`Sinks::write_copies`] writes in one call.
const COPIES_PER_CALL: i64 = 16;

/// The encoders of a task, and the records that it has yet to write.
#[derive(Debug)]
pub(crate) struct Sinks {
    encoders: Vec<SinkEncoder>,
    /// A row's weight has no limit, so its further copies are written in later calls.
    copies: Vec<Copies>,
}

#[derive(Debug)]
struct Copies {
    step: StepId,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    origin: Option<u32>,
    remaining: i64,
}

impl Sinks {
    pub(crate) fn new(app: &App) -> Self {
        Self { encoders: app.encoders.clone(), copies: Vec::new() }
    }

    /// Writes some of the pending copies. Returns whether there were any.
    pub(crate) fn write_copies(&mut self, writer: &mut Writer<'_>) -> Result<bool, ProcessError> {
        let Some(copies) = self.copies.last_mut() else { return Ok(false) };
        let count = copies.remaining.min(COPIES_PER_CALL);
        let key = copies.key.as_deref();
        let value = copies.value.as_deref();
        let record = RawRecord { partition: None, key, value, origin: copies.origin };
        for _ in 0..count {
            writer.write(copies.step, record)?;
        }
        copies.remaining -= count;
        self.copies.pop_if(|copies| copies.remaining == 0);
        Ok(true)
    }
}

pub(crate) struct TaskOutputs<'a, 'b> {
    pub app: &'a App,
    pub sinks: &'a mut Sinks,
    pub writer: &'a mut Writer<'b>,
    /// The first error, which the methods of [`Outputs`] cannot return.
    pub error: Option<ProcessError>,
}

impl TaskOutputs<'_, '_> {
    fn try_send(
        &mut self,
        id: ExchangeId,
        partition: u32,
        value: &[u8],
    ) -> Result<(), ProcessError> {
        let step = self.app.step(Role::Sender(id)).map_err(fatal)?;
        let partition = Some(partition.cast_signed());
        self.writer
            .write(step, RawRecord { partition, key: None, value: Some(value), origin: None })
    }

    fn try_write(&mut self, sink: SinkId, rows: &Batch) -> Result<(), ProcessError> {
        let step = self.app.step(Role::Sink(sink)).map_err(fatal)?;
        rows.rows().try_for_each(|row| self.write_row(sink, step, row))
    }

    #[inline]
    fn write_row(&mut self, sink: SinkId, step: StepId, row: Row<'_>) -> Result<(), ProcessError> {
        let Row { values, weight, origin } = row;
        let error = match self.sinks.encoders[sink.0].encode(values, weight < 0) {
            Ok(Encoded { key, value }) => {
                if weight > 1 {
                    let key = key.map(<[u8]>::to_vec);
                    let value = value.map(<[u8]>::to_vec);
                    let remaining = weight - 1;
                    self.sinks.copies.push(Copies { step, key, value, origin, remaining });
                }
                return self.writer.write(step, RawRecord { partition: None, key, value, origin });
            }
            // The insertion of this key has failed too, and has been reported.
            Err(_) if weight < 0 => return Ok(()),
            Err(error) => error,
        };
        let dataflow = &self.app.dataflow;
        let columns = &dataflow.sinks[sink.0].columns;
        let subject = subject(origin, || failed_row::to_json(columns, values, &dataflow.zone));
        self.writer.fail(step, FailureKind::Production, subject, describe(&error));
        if dataflow.sinks[sink.0].is_append_only {
            return Ok(());
        }
        // The key's previous row is outdated, so it must not stay in the topic.
        self.write_row(sink, step, Row { weight: -1, ..row })
    }
}

impl Outputs for TaskOutputs<'_, '_> {
    fn send(&mut self, exchange: ExchangeId, partition: u32, record: &[u8]) {
        if let Err(error) = self.try_send(exchange, partition, record) {
            self.error.get_or_insert(error);
        }
    }

    fn write(&mut self, sink: SinkId, rows: &Batch) {
        if let Err(error) = self.try_write(sink, rows) {
            self.error.get_or_insert(error);
        }
    }

    fn fail(&mut self, node: NodeId, failure: Failure) {
        let dataflow = &self.app.dataflow;
        let subject = subject(failure.origin, || {
            let columns = dataflow.failed_columns(node, &failure);
            failed_row::to_json(columns, &failure.values, &dataflow.zone)
        });
        let (kind, message) = match &failure.cause {
            Cause::Error(error) => (FailureKind::Processing, describe(error)),
            Cause::Late => (FailureKind::Late, String::new()),
        };
        self.writer.fail(StepId(node.0), kind, subject, message);
    }
}

/// Returns the record that a row comes from, or else its description.
fn subject(origin: Option<u32>, describe: impl FnOnce() -> String) -> Subject {
    origin.map_or_else(|| Subject::Value(describe().into()), Subject::Record)
}

/// Returns the cause of a failed record. It quotes data, which the runtime keeps out of its log.
pub(crate) fn describe(error: &Error) -> String {
    match error.value() {
        Some(value) => format!("{error} (value: {value:?})"),
        None => error.to_string(),
    }
}

/// Converts an error that stops the app. It omits the value, because it reaches the app's status.
pub(crate) fn fatal(error: Error) -> ProcessError {
    ProcessError::Record(error.to_string())
}
