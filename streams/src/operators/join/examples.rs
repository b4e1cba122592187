//! The three operations of a declared app, with their examples.

use super::Kind;
use super::declared::Declared;
use crate::compiler::{Flow, Operator, StepCompiler};
use app_spec::operations::{Join, LeftJoin, OuterJoin};

/// Extracts the fields shared by the three joins.
macro_rules! declared {
    ($join:ident, $kind:expr, $foreign_key:expr) => {
        Declared {
            kind: $kind,
            with: &$join.with,
            value: &$join.value,
            within: $join.within.as_deref(),
            before: $join.before.as_deref(),
            after: $join.after.as_deref(),
            grace: $join.grace.as_deref(),
            foreign_key: $foreign_key,
            materialized: $join.materialized,
        }
    };
}

impl Operator for Join {
    const EXAMPLE: &'static str = "
sources: [{name: orders, topic: orders, value: json}]
tables: [{name: prices, topic: prices, value: long, versioned: 1h}]
pipelines:
- name: totals
  from: orders
  steps:
  - {name: by-item, selectKey: {key: value.item}}
  - {name: priced, join: {with: prices, value: int(left.pieces) * right}}
  to: {topic: totals}
tests:
- name: an order gets the price of its time
  input:
  - {from: prices, key: tea, value: 3, timestamp: 1000}
  - {from: prices, key: tea, value: 4, timestamp: 3000}
  - {from: orders, value: {item: tea, pieces: 10}, timestamp: 2000}
  - {from: orders, value: {item: milk, pieces: 1}, timestamp: 4000}
  expect: [{to: totals, key: tea, value: 30}]
";

    const EXTRA_EXAMPLES: &'static [(&'static str, &'static str)] =
        &[("With a global table", super::global::EXAMPLE)];

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        declared!(self, Kind::Inner, self.foreign_key.as_deref()).compile(step, flow)
    }
}

impl Operator for LeftJoin {
    const EXAMPLE: &'static str = r#"
tables:
- {name: orders, topic: orders, value: json}
- {name: customers, topic: customers}
pipelines:
- name: addressed
  from: orders
  steps:
  - name: with-customer
    leftJoin:
      with: customers
      foreignKey: value.customer
      value: "string(left.item) + ' for ' + (right == null ? 'nobody' : right)"
  to: {topic: addressed}
tests:
- name: an order follows its customer
  input:
  - {from: orders, key: o1, value: {item: tea, customer: c7}}
  - {from: customers, key: c7, value: Anna}
  expect:
  - {to: addressed, key: o1, value: tea for nobody}
  - {to: addressed, key: o1, value: tea for Anna}
"#;

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        declared!(self, Kind::Left, self.foreign_key.as_deref()).compile(step, flow)
    }
}

impl Operator for OuterJoin {
    const EXAMPLE: &'static str = r#"
sources:
- {name: orders, topic: orders}
- {name: payments, topic: payments, value: long}
pipelines:
- name: checked
  from: orders
  steps:
  - name: with-payment
    outerJoin:
      with: payments
      within: 1m
      value: "left == null ? 'not ordered' : right == null ? 'not paid' : 'paid'"
  to: {topic: checked}
tests:
- name: what has no partner is emitted once its window has closed
  input:
  - {from: orders, key: o1, value: tea, timestamp: 1000}
  - {from: payments, key: o2, value: 5, timestamp: 2000}
  - {from: orders, key: o3, value: milk, timestamp: 90000}
  - {from: payments, key: o3, value: 2, timestamp: 91000}
  expect:
  - {to: checked, key: o1, value: not paid}
  - {to: checked, key: o2, value: not ordered}
  - {to: checked, key: o3, value: paid}
"#;

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        declared!(self, Kind::Outer, None).compile(step, flow)
    }
}
