//! `setTimestamp`: sets the event time of each record.

use crate::compiler::{Flow, Operator, StepCompiler, TimeUnitCheck, event_time, expressions};
use crate::processor::Supplier;
use crate::record::Record;
use crate::topology::TimestampExtractor;
use crate::{Context, Datum, KStream, ProcessError, Processor, Type};
use app_spec::operations::SetTimestamp;
use std::sync::Arc;

/// Passes no watermarks on, because they refer to the previous timestamps.
struct TimestampSetter(TimestampExtractor);

impl Processor for TimestampSetter {
    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        let timestamp_ms = (self.0)(&record, context.origin())?;
        if timestamp_ms < 0 {
            return Err(ProcessError::Record("its new timestamp is before 1970".to_owned()));
        }
        if context.stores.expire_by_stream_time
            && let Some(message) = context.timers.check_ahead(timestamp_ms)
        {
            return Err(ProcessError::Record(message));
        }
        context.forward(Record { timestamp_ms, ..record });
        Ok(())
    }
}

fn supplier(extractor: TimestampExtractor) -> Supplier {
    Arc::new(move || Box::new(TimestampSetter(extractor.clone())))
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Sets each event's time, which `time_of` computes in milliseconds from its key, value and
    /// current timestamp. A negative time fails the event.
    pub fn set_timestamp(
        &self,
        time_of: impl Fn(K, V, i64) -> i64 + Send + Sync + 'static,
    ) -> KStream<K, V> {
        let extractor: TimestampExtractor = Arc::new(move |record, _| {
            Ok(time_of(
                K::from_value(&record.key)?,
                V::from_value(&record.value)?,
                record.timestamp_ms,
            ))
        });
        let stream = self.with_same_keys("set-timestamp", supplier(extractor.clone()));
        self.graph.lock().set_timestamp_extractor(stream.node, extractor);
        stream
    }
}

impl Operator for SetTimestamp {
    const EXAMPLE: &'static str = "
sources: [{name: uploads, topic: uploads, value: json}]
pipelines:
- name: readings
  from: uploads
  steps:
  - {name: each, flatMapValues: {value: value.readings}}
  - {name: measured, setTimestamp: {timestamp: value.at}}
  to: {topic: readings}
tests:
- name: a reading has the time of its measurement
  input:
  - {from: uploads, value: {readings: [{at: '2025-03-01T10:00:00Z'}]}}
  - {from: uploads, value: {readings: [{at: yesterday}]}, expectError: is not a time}
  expect: [{to: readings, value: {at: '2025-03-01T10:00:00Z'}, timestamp: 1740823200000}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        step.stream(&flow)?;
        let source = &self.timestamp;
        let expression = step.expression(source, "timestamp", &flow.scope())?;
        let ty = expression.type_of();
        if !matches!(ty, Type::Int | Type::String | Type::Dyn) {
            return step
                .reject("timestamp", format!("`{source}` is {ty}: {}", event_time::TIME_FORMS));
        }
        let time = expressions::value(expression);
        let unit = TimeUnitCheck::new(step.path("timestamp"));
        let extractor: TimestampExtractor = Arc::new(move |record, origin| {
            event_time::milliseconds(&time(record, origin)?).inspect(|ms| unit.check(*ms))
        });
        let flow = step.stateless(supplier(extractor.clone()), flow);
        // This enables watermarks in the repartition topics that follow.
        step.graph().set_timestamp_extractor(flow.node, extractor);
        Some(flow)
    }
}

#[cfg(test)]
mod tests {
    use crate::StreamsBuilder;
    use crate::operators::testing::{assert_rejected, run};
    use std::time::Duration;

    #[test]
    fn watermarks_of_previous_timestamps_make_no_record_late() {
        let builder = StreamsBuilder::new();
        builder
            .stream::<String, String>("in")
            .sort("by-arrival", Duration::ZERO)
            .set_timestamp(|_, value, _| value.parse().unwrap())
            .sort("by-value", Duration::from_millis(5))
            .to("out");
        assert_eq!(run(builder, &["k=2@900", "k=1@901", "k=9@902"]), ["k=1@1", "k=2@2"]);
    }

    #[test]
    fn requires_a_stream_and_a_time() {
        let steps = "[{name: s, setTimestamp: {timestamp: 'true'}}]";
        assert_rejected("rows", steps, "setTimestamp needs a stream");
        assert_rejected("events", steps, "`true` is bool: a time is");
    }
}
