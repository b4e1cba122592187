//! `selectKey`: sets a new key for each record.

use super::map_values::of_both;
use crate::compiler::{Flow, Operator, Shape, StepCompiler, expressions};
use crate::processor::{Supplier, ValueFn, in_place};
use crate::{Datum, KStream};
use app_spec::operations::SelectKey;

pub(super) fn select_key(f: ValueFn) -> Supplier {
    in_place(move |context, record| {
        record.key = f(record, context.origin())?;
        Ok(true)
    })
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Sets a new key for each event.
    pub fn select_key<L: Datum>(
        &self,
        f: impl Fn(K, V) -> L + Send + Sync + 'static,
    ) -> KStream<L, V> {
        self.with_new_keys("select-key", select_key(of_both(f)))
    }
}

impl Operator for SelectKey {
    const EXAMPLE: &'static str = "
sources: [{name: orders, topic: orders, value: json}]
pipelines:
- name: keyed
  from: orders
  steps:
  - {name: by-user, selectKey: {key: string(value.user)}}
  to: {topic: orders-by-user}
tests:
- name: the value stays
  input: [{from: orders, value: {user: anna}}]
  expect: [{to: orders-by-user, key: anna, value: {user: anna}}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        step.stream(&flow)?;
        let f = step.expression(&self.key, "key", &flow.scope())?;
        let types = (f.type_of().clone(), flow.value);
        let keyed = Flow::new(flow.node, Shape::Stream { key_changed: true }, types);
        Some(step.stateless(select_key(expressions::key(f)), keyed))
    }
}

#[cfg(test)]
mod tests {
    use crate::operators::testing::assert_rejected;

    #[test]
    fn requires_stream() {
        let message =
            "selectKey needs a stream, and this is a table: put a step {toStream: {}} before it";
        assert_rejected("rows", "[{name: s, selectKey: {key: value}}]", message);
    }
}
