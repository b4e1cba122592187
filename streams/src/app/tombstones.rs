//! Assigns a time to the tombstones of a table whose `timestamp` is read from the value.
//!
//! Their Kafka timestamp is of no use: in a replay of old events, it would make all later records
//! late. The source marks them as [`UNTIMED_MS`] instead. The table's node, which may be behind a
//! repartition topic, replaces that with a time that it has already reached.

use crate::processor::{Context, ProcessError, Processor};
use crate::record::Record;
use crate::store::StoreKind;

/// The timestamp of a record without an event time. It never advances stream time.
pub(super) const UNTIMED_MS: i64 = 0;

/// Wraps the processor that stores a table's rows.
pub(super) fn with_times(table: Box<dyn Processor>) -> Box<dyn Processor> {
    Box::new(TimedTombstones(table))
}

struct TimedTombstones(Box<dyn Processor>);

fn assign_time(context: &mut Context<'_>, record: &mut Record) -> Result<(), ProcessError> {
    if record.value.is_null() && record.timestamp_ms == UNTIMED_MS {
        let time_ms = match context.store_definition(0)?.kind {
            // A joined stream can be ahead, and a deletion at its time would hide the next version.
            StoreKind::Versioned { .. } => context.versioned_store(0)?.newest_ms(),
            _ => context.stream_time_ms(),
        };
        record.timestamp_ms = time_ms.unwrap_or(UNTIMED_MS);
    }
    Ok(())
}

impl Processor for TimedTombstones {
    fn init(&mut self, context: &mut Context<'_>) -> Result<(), ProcessError> {
        self.0.init(context)
    }

    fn process(
        &mut self,
        context: &mut Context<'_>,
        mut record: Record,
    ) -> Result<(), ProcessError> {
        assign_time(context, &mut record)?;
        self.0.process(context, record)
    }

    fn on_watermark(
        &mut self,
        context: &mut Context<'_>,
        watermark_ms: i64,
    ) -> Result<bool, ProcessError> {
        self.0.on_watermark(context, watermark_ms)
    }
}

#[cfg(test)]
mod tests {
    use crate::TestDriver;
    use crate::app::compile_app;
    use crate::operators::testing::{assert_passes, pipe, spec, written};

    /// Restarts the app after each record.
    fn run(table: &str, pipeline: &str, input: &[&str]) -> Vec<String> {
        let app = spec(&format!(
            "sources: [{{name: events, topic: events}}]
tables: [{{name: rows, topic: in, {table}}}]
pipelines: [{{name: p, {pipeline}, to: {{topic: out}}}}]"
        ));
        let mut driver = TestDriver::new(compile_app(&app).unwrap()).unwrap();
        for record in input {
            pipe(&mut driver, &[record]);
            driver.restart().unwrap();
        }
        assert_eq!(driver.take_failures(), []);
        written(&driver, "out")
    }

    #[test]
    fn tombstone_deletes_row_without_advancing_time() {
        for table in ["timestamp: int(value)", "timestamp: int(value), versioned: 5ms"] {
            let results =
                run(table, "from: rows", &["a=10@900", "b=20@901", "a=-@902", "a=21@903"]);
            assert_eq!(results, ["a=10@10", "b=20@20", "a=-@20", "a=21@21"]);
        }
    }

    #[test]
    fn expression_can_give_tombstone_a_time() {
        let table = "timestamp: 'value == null ? timestamp : int(value)'";
        assert_eq!(run(table, "from: rows", &["a=10@900", "a=-@902"]), ["a=10@10", "a=-@902"]);
    }

    #[test]
    fn tombstone_does_not_hide_next_version_when_stream_is_ahead() {
        let join = "from: events, steps: [{name: j, join: {with: rows, value: right}}]";
        let input =
            ["a=10@900", "events:a=x@50", "a=-@901", "events:a=x@51", "a=20@902", "events:a=x@52"];
        let results = run("timestamp: int(value), versioned: 1s", join, &input);
        assert_eq!(results, ["a=10@50", "a=20@52"]);
    }

    #[test]
    fn repartitioned_table_deletes_row_and_stream_reports_remedy() {
        assert_passes(
            "
sources: [{name: events, topic: events, value: json, timestamp: value.at}]
tables: [{name: rows, topic: rows, key: list(int), value: json, timestamp: value.at, versioned: 1ms}]
pipelines: [{name: p, from: rows, to: {topic: out}}, {name: q, from: events, to: {topic: copies}}]
tests:
- name: tombstones
  input:
  - {from: rows, key: [1], value: {at: 7}}
  - {from: rows, key: [1], value: null, timestamp: 99}
  - {from: events, key: a, value: null, expectError: list its topic in `tables`}
  expect: [{to: out, key: [1], value: {at: 7}}, {to: out, key: [1], value: null, timestamp: 7}]",
        );
    }
}
