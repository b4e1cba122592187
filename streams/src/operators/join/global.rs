//! `join` and `leftJoin` with a global table, in YAML.

use super::Kind;
use super::declared::Declared;
use crate::Type;
use crate::compiler::{Flow, StepCompiler, expressions};
use crate::processor::ValueFn;
use crate::topology::GlobalRows;
use std::sync::Arc;

pub(super) const EXAMPLE: &str = r#"
sources: [{name: orders, topic: orders, value: json}]
tables: [{name: products, topic: products, key: int, global: true}]
pipelines:
- name: named
  from: orders
  steps:
  - name: with-product
    join:
      with: products
      foreignKey: value.product
      value: "string(left.pieces) + ' x ' + right"
  to: {topic: named-orders}
tests:
- name: an order keeps its key, and finds the product of any other
  input:
  - {from: products, key: 7, value: tea}
  - {from: orders, key: anna, value: {product: 7, pieces: 2}}
  - {from: orders, key: ben, value: {product: 8, pieces: 1}}
  expect: [{to: named-orders, key: anna, value: 2 x tea}]
"#;

impl Declared<'_> {
    pub(super) fn stream_and_global_table(
        &self,
        step: &mut StepCompiler<'_, '_>,
        left: Flow,
        table: GlobalRows,
    ) -> Option<Flow> {
        if self.kind == Kind::Outer {
            let with = self.with;
            let message =
                format!("`{with}` is a global table, which has no outer join: use leftJoin");
            return step.reject("with", message);
        }
        step.stream(&left)?;
        self.allow_only(step, &["foreignKey"], "a stream and a global table")?;
        let key_of = self.lookup_key(step, &left, &table.key.type_of());
        let (joiner, value) = self.joiner(step, &left, &table.value.type_of())?;
        let index = table.index;
        let supplier = table.joined(key_of?, move |record, row| {
            let has_result = joiner.has_result(&record.value, row);
            has_result.then(|| joiner.join(&record.key, (&record.value, row))).transpose()
        });
        if self.kind == Kind::Left {
            step.graph().allow_null_keys_upstream(left.node);
        }
        let joined = step.stateless(supplier, Flow { value, ..left });
        step.graph().globals.readers.push((joined.node, index));
        let name = step.name();
        step.graph().set_join(&[joined.node], name);
        Some(joined)
    }

    /// Compiles the lookup key, which has the type `ty`.
    fn lookup_key(
        &self,
        step: &mut StepCompiler<'_, '_>,
        left: &Flow,
        ty: &Type,
    ) -> Option<ValueFn> {
        let with = self.with;
        if let Some(source) = self.foreign_key {
            let expected = (&*format!("the key of `{with}`"), ty);
            return step
                .typed_expression(source, "foreignKey", &left.scope(), expected)
                .map(expressions::key);
        }
        if !left.key.fits(ty) || left.key == Type::Null {
            let message = format!(
                "the keys are {} here and {ty} in `{with}`, so none would match: add a `foreignKey`",
                left.key
            );
            return step.reject("with", message);
        }
        Some(Arc::new(|record, _| Ok(record.key.clone())))
    }
}

#[cfg(test)]
mod tests {
    use crate::app::compile_app;
    use crate::operators::testing::{pipe, spec, written};
    use crate::{Guarantee, TestDriver};

    fn app(table: &str, from: &str, step: &str) -> app_spec::AppSpec {
        spec(&format!(
            "
sources: [{{name: in, topic: in}}]
tables: [{{name: all, topic: all, global: true, {table}}}, {{name: rows, topic: rows}}]
pipelines: [{{name: p, from: {from}, steps: [{{name: j, {step}}}], to: {{topic: out}}}}]"
        ))
    }

    #[test]
    fn left_join_emits_result_for_each_non_null_record() {
        let step = r#"leftJoin: {with: all, value: "left + (right == null ? '?' : right)"}"#;
        let topology = compile_app(&app("query: true", "in", step)).unwrap();
        assert_eq!(topology.initial_guarantee(), Guarantee::ExactlyOnceV2);
        assert_eq!(topology.queryable_stores().count(), 1);
        let mut driver = TestDriver::new(topology).unwrap();
        pipe(&mut driver, &["all:k=1@9", "k=a@1", "-=b@2", "k=-@3", "all:k=-@0", "k=c@4"]);
        assert_eq!(written(&driver, "out"), ["k=a1@1", "-=b?@2", "k=c?@4"]);
    }

    #[test]
    fn json_key_lookup_ignores_formatting() {
        let step = r#"join: {with: all, foreignKey: "[value]", value: right}"#;
        let mut driver =
            TestDriver::new(compile_app(&app("key: json", "in", step)).unwrap()).unwrap();
        pipe(&mut driver, &["all:no json=0@0", r#"all:[ "a" ]=1@0"#, "k=a@1"]);
        assert_eq!(written(&driver, "out"), ["k=1@1"]);
    }

    #[test]
    fn detects_errors_at_compile_time() {
        let join = "join: {with: all, value: right}";
        for (table, from, step, message) in [
            ("", "all", "toStream: {}", "from: `all` is a global table"),
            ("", "in", "merge: {with: [all]}", "with[0]: `all` is a global table"),
            ("", "rows", join, "join needs a stream, and this is a table"),
            ("", "in", "outerJoin: {with: all, value: right}", "which has no outer join"),
            ("", "in", "join: {with: all, value: right, grace: 1s}", "has no `grace`"),
            ("key: int", "in", join, "the keys are string here and int in `all`"),
            (
                "",
                "in",
                "join: {with: all, value: right, foreignKey: '1'}",
                "`1` is int and the key",
            ),
            ("versioned: 1h", "in", join, "tables[0].versioned: a global table"),
            ("timestamp: '1'", "in", join, "tables[0].timestamp: a global table"),
        ] {
            let found = compile_app(&app(table, from, step)).unwrap_err();
            assert!(
                matches!(&found[..], [only] if only.to_string().contains(message)),
                "{found:?}"
            );
        }
    }
}
