//! `to`: writes records to a topic.

use crate::processor::{ProcessError, ValueFn, supply};
use crate::topology::{GraphBuilder, NodeId};
use crate::{Datum, Format, KStream, Value};
use protocol::Str;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Writes each record to the one of `topics` that `choose` names; null means the first.
pub(crate) fn write_routed(
    graph: &mut GraphBuilder,
    name: &str,
    parent: NodeId,
    topics: Vec<(&str, (Format, Format))>,
    choose: ValueFn,
) {
    let first = topics.first().map(|(topic, _)| Str::copy(topic));
    let sinks: BTreeMap<_, _> = topics.into_iter().collect();
    let sink_of = |topic: &str| format!("{name}-{topic}");
    let children: BTreeMap<Str, String> =
        sinks.keys().map(|topic| (Str::copy(topic), sink_of(topic))).collect();
    let route = supply(move |context, record| {
        let chosen = choose(&record, context.origin())?;
        let topic = match &chosen {
            Value::String(topic) => Some(topic),
            Value::Null => first.as_ref(),
            _ => None,
        };
        let Some(child) = topic.and_then(|topic| children.get(topic)) else {
            return Err(ProcessError::Record(format!("{chosen} is not one of the allowed topics")));
        };
        context.forward_to(child, record)
    });
    let types = graph.types_of(parent);
    let router = graph.processor(name, parent, route, &[], types);
    for (topic, (key, value)) in sinks {
        graph.write_topic(&sink_of(topic), router, topic, key, value);
    }
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Writes every record to `topic`, with the serdes of `K` and `V`. Windowed keys are written as
    /// Kafka does for their windows.
    pub fn to(&self, topic: &str) {
        let key = self.graph.lock().key_format::<K>(self.node);
        self.to_with(topic, key, V::format());
    }

    /// Like [`KStream::to`], with explicit formats.
    pub fn to_with(&self, topic: &str, key: Format, value: Format) {
        let mut graph = self.graph.lock();
        let name = graph.generated_name("sink");
        graph.write_topic(&name, self.node, topic, key, value);
    }

    /// Writes each record to the topic that `choose` names. A record fails unless that is one of
    /// `topics`, which must all exist.
    pub fn to_one_of(
        &self,
        topics: &[&str],
        choose: impl Fn(&K, &V) -> String + Send + Sync + 'static,
    ) {
        let choose: ValueFn = Arc::new(move |r, _| {
            Ok(choose(&K::from_value(&r.key)?, &V::from_value(&r.value)?).into())
        });
        let mut graph = self.graph.lock();
        let name = graph.generated_name("route");
        let formats = (graph.key_format::<K>(self.node), V::format());
        let topics = topics.iter().map(|topic| (*topic, formats.clone())).collect();
        write_routed(&mut graph, &name, self.node, topics, choose);
    }
}

#[cfg(test)]
mod tests {
    use crate::app::test_app;
    use crate::operators::testing::{pipe, run, spec, written};
    use crate::{Codec, Format, FormatError, Serde, StreamsBuilder, TestDriver, Type, Value};
    use bytes::Bytes;

    #[test]
    fn routes_only_to_declared_topics() {
        let builder = StreamsBuilder::new();
        builder.stream::<String, String>("in").to_one_of(&["a", "b"], |key, _| key.clone());
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        assert_eq!(driver.topology().sink_topics().len(), 2);
        pipe(&mut driver, &["b=1@1", "c=2@2", "a=3@3"]);
        assert_eq!([written(&driver, "a"), written(&driver, "b")], [["a=3@3"], ["b=1@1"]]);
        assert_eq!(driver.take_failures()[0].message, "\"c\" is not one of the allowed topics");
    }

    #[test]
    fn null_route_uses_default_topic() {
        let report = test_app(&spec(
            "
sources: [{name: in, topic: in}]
pipelines: [{name: p, from: in, to: {topic: others, route: {by: key, topics: [a]}}}]
tests:
- name: t
  input: [{from: in, key: a, value: x}, {from: in, value: v}, {from: in, key: in, value: z, expectError: allowed topics}]
  expect: [{to: a, key: a, value: x}, {to: others, value: v}]",
        ));
        assert!(report.passed(), "{report}");
    }

    /// Encodes numbers as decimal text.
    #[derive(Debug)]
    struct Decimal;

    impl Codec for Decimal {
        fn name(&self) -> String {
            "decimal".to_owned()
        }

        fn type_of(&self) -> Type {
            Type::Int
        }

        fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
            Ok(Value::Int(str::from_utf8(bytes).unwrap().parse().unwrap()))
        }

        fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
            Ok(value.to_string().into())
        }
    }

    #[test]
    fn topics_are_read_and_written_by_codecs() {
        let decimal = || Format::new(Decimal);
        let builder = StreamsBuilder::new();
        let sums = builder
            .stream_with::<String, i64>("in", Serde::String.into(), decimal())
            .group_by_key("g");
        sums.reduce("sums", |a, b| a + b).to_stream().to_with(
            "out",
            Serde::String.into(),
            decimal(),
        );
        let rows = builder.table_with::<i64, i64>("rows", "t", decimal(), decimal());
        rows.map_values(|v| v * 2).to_stream().to_with("out", decimal(), decimal());
        let written = run(builder, &["k=40@1", "k=2@2", "rows:1=4@3", "rows:1=-@4"]);
        assert_eq!(written, ["k=40@1", "k=42@2", "1=8@3", "1=-@4"]);
    }
}
