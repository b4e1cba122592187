//! `peek`: inspects each record and forwards it unchanged.

use crate::compiler::{Flow, Operator, StepCompiler, expressions};
use crate::processor::supply;
use crate::{Datum, KStream};
use app_spec::operations::Peek;

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Calls `look` for each record and forwards it. Calls may repeat after a crash.
    pub fn peek(&self, look: impl Fn(&K, &V) + Send + Sync + 'static) -> KStream<K, V> {
        let supplier = supply(move |context, record| {
            look(&K::from_value(&record.key)?, &V::from_value(&record.value)?);
            context.forward(record);
            Ok(())
        });
        self.with_same_keys("peek", supplier)
    }
}

impl Operator for Peek {
    const EXAMPLE: &'static str = "
sources: [{name: orders, topic: orders}]
pipelines:
- name: copy
  from: orders
  steps:
  - {name: trace, peek: {message: \"'%s at offset %d'.format([key, offset])\"}}
  to: {topic: copies}
tests:
- name: the record goes on as it is
  input: [{from: orders, key: anna, value: lamp}]
  expect: [{to: copies, key: anna, value: lamp}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        log(step, flow, &self.message)
    }
}

/// Logs the expression `message` for each record, formatted as a literal to prevent log injection.
pub(super) fn log(step: &mut StepCompiler<'_, '_>, flow: Flow, message: &str) -> Option<Flow> {
    step.stream(&flow)?;
    let message = expressions::value(step.expression(message, "message", &flow.scope())?);
    let supplier = supply(move |context, record| {
        let message = message(&record, context.origin())?;
        if !context.stores.is_preview {
            tracing::info!(step = context.name(), "{message}");
        }
        context.forward(record);
        Ok(())
    });
    Some(step.stateless(supplier, flow))
}
