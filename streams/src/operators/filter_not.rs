//! `filterNot`: drops the records or rows for which a condition holds.

use super::filter::keep;
use crate::compiler::{Flow, Operator, StepCompiler};
use crate::{Datum, KStream, KTable};
use app_spec::operations::FilterNot;
use std::sync::Arc;

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Drops the events for which `holds` is true.
    pub fn filter_not(
        &self,
        holds: impl Fn(&K, &V) -> bool + Send + Sync + 'static,
    ) -> KStream<K, V> {
        self.filter(move |key, value| !holds(key, value))
    }
}

impl<K: Datum, V: Datum> KTable<K, V> {
    /// Deletes the rows for which `holds` is true.
    pub fn filter_not(
        &self,
        holds: impl Fn(&K, &V) -> bool + Send + Sync + 'static,
    ) -> KTable<K, V> {
        self.filter(move |key, value| !holds(key, value))
    }
}

impl Operator for FilterNot {
    const EXAMPLE: &'static str = "
sources: [{name: lines, topic: lines}]
pipelines:
- name: code
  from: lines
  steps:
  - {name: no-comments, filterNot: {where: value.startsWith('//')}}
  to: {topic: code}
tests:
- name: a comment is dropped
  input:
  - {from: lines, value: // why}
  - {from: lines, value: run()}
  expect: [{to: code, value: run()}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        step.require_ungrouped(&flow)?;
        let condition = step.condition(&self.condition, "where", &flow.scope())?;
        keep(
            step,
            flow,
            Arc::new(move |record, origin| Ok(!condition(record, origin)?)),
            self.materialized,
        )
    }
}

#[cfg(test)]
mod tests {
    use crate::StreamsBuilder;
    use crate::operators::testing::run;

    #[test]
    fn preserves_tombstones_and_evaluates_null_events() {
        let input = ["k=a@1", "k=-@2", "k=b@3"];
        let builder = StreamsBuilder::new();
        builder
            .table::<String, String>("in", "t")
            .filter_not(|_, v| v == "b")
            .to_stream()
            .to("out");
        assert_eq!(run(builder, &input), ["k=a@1", "k=-@2"]);
        let builder = StreamsBuilder::new();
        builder.stream::<String, Option<String>>("in").filter_not(|_, v| v.is_none()).to("out");
        assert_eq!(run(builder, &input), ["k=a@1", "k=b@3"]);
    }
}
