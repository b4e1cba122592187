//! Compiles an app that has `sql` instead of sources, tables and pipelines.

use super::compile::Compiled;
use super::{processing, tests_check};
use crate::batch::{BatchGraph, StepKind};
use crate::cel::UserFunction;
use crate::compiler::sql::{SqlApp, SqlFunction};
use crate::compiler::{Compiler, Diagnostic};
use crate::topology::Topology;
use app_spec::{Guarantee, Processing};
use std::sync::Arc;

/// The path of the field with the statements.
pub(super) const PATH: &str = "sql";

/// The functions of `compiler` must be compiled.
pub(super) fn build(mut compiler: Compiler<'_>, text: &str) -> Result<Compiled, Vec<Diagnostic>> {
    let settings = compiler.spec.processing.clone().unwrap_or_default();
    check_unused_fields(&mut compiler, &settings);
    if !compiler.diagnostics.is_empty() {
        return Err(compiler.diagnostics);
    }
    let graph = plan(&mut compiler, text, &settings).map_err(|problem| vec![problem])?;
    declare_topics(&mut compiler, &graph);
    tests_check::check(&mut compiler);
    processing::check(&mut compiler, &settings);
    if graph.needs_transactions() && settings.guarantee == Some(Guarantee::AtLeastOnce) {
        let message = "these views keep state or repartition their rows, which needs transactions: \
                       remove the field";
        compiler.report("processing.guarantee", message);
    }
    if !compiler.diagnostics.is_empty() {
        return Err(compiler.diagnostics);
    }
    let mut topology = Topology::of_batch_graph(graph)
        .map_err(|error| vec![Diagnostic::new(PATH, error.to_string())])?;
    topology.provenance.backfills = settings.backfill != Some(false);
    topology.provenance.state_version = settings.state_version.unwrap_or(0);
    Ok(Compiled {
        topology: processing::apply(topology, &settings),
        topics: compiler.topics,
        widened_aggregates: Vec::new(),
        warnings: compiler.warnings,
    })
}

/// Rejects the fields that would have no effect.
fn check_unused_fields(compiler: &mut Compiler<'_>, settings: &Processing) {
    let spec = compiler.spec;
    let lists = [
        ("sources", spec.sources.is_empty(), "CREATE SOURCE"),
        ("tables", spec.tables.is_empty(), "CREATE TABLE"),
        ("pipelines", spec.pipelines.is_empty(), "CREATE MATERIALIZED VIEW"),
    ];
    for (path, is_empty, statement) in lists {
        if !is_empty {
            let message =
                format!("an app has either `sql` or `{path}`: use {statement}, or a second app");
            compiler.report(path, message);
        }
    }
    if settings.idle_timeout_ms.is_some() {
        let message = "it does not apply to an app with `sql`: set the option `idle.timeout` of a \
                       source or a table instead";
        compiler.report("processing.idleTimeoutMs", message);
    }
    let unused = [
        ("initialLoadTimeoutMs", settings.initial_load_timeout_ms),
        ("maxResultBytes", settings.max_result_bytes),
    ];
    for (name, value) in unused {
        if value.is_some() {
            let message = "it does not apply to an app with `sql`: remove the field";
            compiler.report(format!("processing.{name}"), message);
        }
    }
}

fn plan(
    compiler: &mut Compiler<'_>,
    text: &str,
    settings: &Processing,
) -> Result<BatchGraph, Diagnostic> {
    let spec = compiler.spec;
    let sql = compiler.environment.sql.map_err(|message| Diagnostic::new(PATH, message))?;
    // No expression has been compiled, so nothing else refers to the functions.
    let compiled = std::mem::take(&mut compiler.functions).into_iter().map(Arc::into_inner);
    let functions = compiled.zip(&spec.functions).filter_map(|(compiled, declared)| {
        let UserFunction { name, signature, code, .. } = compiled?;
        Some(SqlFunction { name, signature, body: &declared.body, code })
    });
    sql.compile(SqlApp {
        text,
        is_single_task: settings.parallelism == Some(1),
        registry_url: spec.schema_registry.as_ref().map(|registry| registry.url.as_str()),
        for_tests: compiler.environment.for_tests,
        functions: functions.collect(),
    })
}

/// Checks the names of the topics, and makes them available to tests.
fn declare_topics(compiler: &mut Compiler<'_>, graph: &BatchGraph) {
    for step in &graph.steps {
        match &step.kind {
            StepKind::Source { declared_name, topic, .. } => {
                compiler.check_topic(&topic.name, PATH);
                let read = (topic.name.clone(), topic.test_formats.clone());
                compiler.topics.read.insert(declared_name.clone(), read);
            }
            StepKind::Sink { topic, .. } => {
                compiler.check_topic(&topic.name, PATH);
                compiler.topics.written.insert(topic.name.clone(), topic.test_formats.clone());
            }
            StepKind::Receiver(_) | StepKind::Operator | StepKind::Sender(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::app::compile_app;
    use crate::operators::testing::spec;

    fn problem(yaml: &str) -> String {
        compile_app(&spec(yaml)).unwrap_err()[0].to_string()
    }

    #[test]
    fn names_the_cargo_feature_without_a_sql_compiler() {
        let found = problem("sql: SELECT 1");
        assert!(found.starts_with("sql: ") && found.contains("cargo feature `sql`"), "{found}");
    }

    #[test]
    fn rejects_fields_of_the_other_kind_of_app() {
        let yaml = "sources: [{name: in, topic: in}]
pipelines: [{name: p, from: in, to: {topic: out}}]";
        for (text, path) in [
            (format!("{yaml}\nsql: SELECT 1"), "sources"),
            (format!("{yaml}\nprocessing: {{parallelism: 1}}"), "processing.parallelism"),
            ("sql: SELECT 1\nprocessing: {idleTimeoutMs: 1}".into(), "processing.idleTimeoutMs"),
        ] {
            assert!(problem(&text).starts_with(&format!("{path}: ")), "{text}");
        }
    }
}
