//! `query: true` on tables and steps.

use crate::compiler::{Compiler, Diagnostic, Flow, Shape};
use crate::topology::Topology;
use app_spec::{AppSpec, Operation, Step};

const NO_STORE: &str = "this step keeps no table that could be queried: put query on a table, or on count, aggregate, reduce, cogroup, \
                        toTable or a step with materialized";

/// `flow` is the output of the step at `path`. Internal buffer stores are not queryable.
pub(super) fn check(compiler: &mut Compiler<'_>, step: &Step, flow: &Flow, path: &str) {
    let is_table = matches!(flow.shape, Shape::Table)
        && !matches!(step.operation, Operation::Suppress(_))
        && compiler.graph.has_store(&step.name);
    if step.query && !is_table {
        compiler.report(format!("{path}.query"), NO_STORE);
    }
}

pub(super) fn apply(topology: Topology, spec: &AppSpec) -> Result<Topology, Diagnostic> {
    let declared = spec.queryable_stores().try_fold(topology, Topology::with_queryable_store);
    declared.map_err(|error| Diagnostic::new("pipelines", error.to_string()))
}

#[cfg(test)]
mod tests {
    use crate::app::compile_app;
    use crate::operators::testing::spec;

    #[test]
    fn tables_and_materialized_steps_are_queryable() {
        let app = |last: &str| {
            compile_app(&spec(&format!(
                "
tables: [{{name: rows, topic: rows, query: true}}]
pipelines: [{{name: p, from: rows, steps: [{{name: last, query: true, {last}}}]}}]"
            )))
        };
        let topology = app("filter: {where: 'true', materialized: true}").unwrap();
        let names: Vec<&str> = topology.queryable_stores().map(|s| s.name.as_str()).collect();
        assert_eq!(names, ["last", "rows"]);
        assert_eq!(topology.default_commit_interval_ms(), 1_000);
        for last in ["filter: {where: 'true'}", "toStream: {}", "suppress: {untilTimeLimit: 1s}"] {
            let found = app(last).unwrap_err()[0].to_string();
            assert!(
                found.starts_with("pipelines[0].steps[0].query: this step keeps no"),
                "{found}"
            );
        }
    }
}
