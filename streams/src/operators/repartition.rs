//! `repartition`: sends a stream through a repartition topic.

use crate::compiler::{Flow, Operator, Shape, StepCompiler};
use crate::topology::{GraphBuilder, NodeId};
use crate::{Datum, KStream};
use app_spec::operations::Repartition;
use std::num::NonZeroU16;

/// Sets the partition count of the repartition topic that `source` reads, if specified.
fn with_partitions(
    graph: &mut GraphBuilder,
    source: NodeId,
    partitions: Option<NonZeroU16>,
) -> NodeId {
    if let Some(partitions) = partitions {
        graph.set_partitions(source, partitions.get().into());
    }
    source
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Repartitions by key through the topic `<app>-<name>-repartition`, dropping events without a
    /// key. `partitions` defaults to the stream's count and cannot be changed later.
    pub fn repartition(&self, name: &str, partitions: Option<NonZeroU16>) -> KStream<K, V> {
        let mut graph = self.graph.lock();
        let source = graph.repartition_stream_with(name, self.node, K::format());
        KStream::at(&self.graph, with_partitions(&mut graph, source, partitions), false)
    }
}

impl Operator for Repartition {
    const EXAMPLE: &'static str = "
sources: [{name: orders, topic: orders, value: json}]
pipelines:
- name: orders-per-user
  from: orders
  steps:
  - {name: user, selectKey: {key: string(value.user)}}
  - {name: spread, repartition: {partitions: 12}}
  - {name: by-user, groupByKey: {}}
  - {name: counts, count: {}}
  to: {topic: order-counts}
tests:
- name: orders are counted behind the topic
  input: [{from: orders, value: {user: anna}}]
  expect: [{to: order-counts, key: anna, value: 1}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        step.stream(&flow)?;
        let partitions = self.partitions.and_then(|count| NonZeroU16::new(count.try_into().ok()?));
        if partitions.is_none() && self.partitions.is_some() {
            return step.reject("partitions", format!("it must be between 1 and {}", u16::MAX));
        }
        let name = step.name();
        let source = step.graph().repartition_stream(name, flow.node);
        let node = with_partitions(step.graph(), source, partitions);
        Some(Flow { node, shape: Shape::Stream { key_changed: false }, ..flow })
    }
}

#[cfg(test)]
mod tests {
    use crate::datum::DatumError;
    use crate::operators::testing::{assert_rejected, pipe, written};
    use crate::{Datum, Format, Serde, StreamsBuilder, TestDriver, Value, Window};

    /// A key that is written with a window.
    struct Early(String);

    impl Datum for Early {
        const SERDE: Serde = Serde::Json;

        fn format() -> Format {
            Format::time_windowed(Serde::String.into(), 1)
        }

        fn from_value(value: &Value) -> Result<Early, DatumError> {
            String::from_value(Window::split_key(value).map_or(value, |(key, _)| key)).map(Early)
        }

        fn into_value(self) -> Value {
            Window { start_ms: 0, end_ms: 1 }.with_key(self.0.into())
        }
    }

    #[test]
    fn keys_keep_their_topic_format() {
        let builder = StreamsBuilder::new();
        let stream = builder.stream::<String, String>("in").select_key(|key, _| Early(key));
        stream.repartition("r", None).to("out");
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        driver.pipe_bytes("in", Some("k".into()), Some("v".into()), 0).unwrap();
        assert_eq!(driver.written("test-r-repartition")[0].key, driver.written("out")[0].key);
    }

    #[test]
    fn drops_null_keys_and_avoids_further_repartition() {
        let builder = StreamsBuilder::new();
        let stream =
            builder.stream::<Option<String>, Option<String>>("in").select_key(|key, _| key);
        let spread = stream.repartition("spread", None);
        spread.to("out");
        spread.group_by_key("g").count("c");
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        assert_eq!(driver.topology().subtopologies().len(), 2);
        pipe(&mut driver, &["k=-@1", "-=v@2"]);
        assert_eq!(written(&driver, "out"), ["k=-@1"]);
    }

    #[test]
    fn rejects_zero_partitions() {
        let steps = "[{name: r, repartition: {partitions: 0}}]";
        assert_rejected("events", steps, "repartition.partitions: it must be between 1 and");
    }
}
