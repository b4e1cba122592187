//! Compiles a spec into a topology.

use super::logic::{LogicTracker, ProvenanceTracker};
use super::{
    aggregate_type, inputs, lookups, pipeline, processing, queries, repartitioning, sql,
    tests_check,
};
use crate::compiler::formats::{NO_SCHEMA_FORMATS, SchemaFormats};
use crate::compiler::{Compiler, Diagnostic, Environment, Topics};
use crate::topology::Topology;
use app_spec::{AppSpec, MAX_PARTS};

/// Validates the spec and builds its topology. Reports all errors, except those caused by an
/// earlier error in the same pipeline.
pub fn compile_app(spec: &AppSpec) -> Result<Topology, Vec<Diagnostic>> {
    compile_app_with(spec, &NO_SCHEMA_FORMATS)
}

/// Like [`compile_app`], with schema registry formats. Does not contact the registry.
pub fn compile_app_with(
    spec: &AppSpec,
    formats: &dyn SchemaFormats,
) -> Result<Topology, Vec<Diagnostic>> {
    compile_app_in(spec, Environment::new(formats))
}

/// Like [`compile_app`], with the formats and the function engine of `environment`.
pub fn compile_app_in(
    spec: &AppSpec,
    environment: Environment<'_>,
) -> Result<Topology, Vec<Diagnostic>> {
    compile_with_topics(spec, environment).map(|app| app.topology)
}

/// Returns the errors of [`compile_app_with`]. For an app that compiles, returns the ambiguous
/// types and formats that can make its records fail, and the joins that can lose results.
pub fn check_app(spec: &AppSpec, formats: &dyn SchemaFormats) -> Vec<Diagnostic> {
    check_app_in(spec, Environment::new(formats))
}

/// Like [`check_app`], with the formats and the function engine of `environment`.
pub fn check_app_in(spec: &AppSpec, environment: Environment<'_>) -> Vec<Diagnostic> {
    match aggregate_type::build_compatible(spec, environment) {
        Ok((app, ambiguous)) => [app.warnings, ambiguous].concat(),
        Err(diagnostics) => diagnostics,
    }
}

pub(super) struct Compiled {
    pub topology: Topology,
    pub topics: Topics,
    pub widened_aggregates: Vec<(String, String)>,
    pub warnings: Vec<Diagnostic>,
}

pub(super) fn compile_with_topics(
    spec: &AppSpec,
    environment: Environment<'_>,
) -> Result<Compiled, Vec<Diagnostic>> {
    aggregate_type::build_compatible(spec, environment).map(|(app, _)| app)
}

pub(super) fn build(mut compiler: Compiler<'_>) -> Result<Compiled, Vec<Diagnostic>> {
    let spec = compiler.spec;
    compiler.check_registry();
    check_sizes(&mut compiler);
    if !compiler.compile_functions() {
        return Err(compiler.diagnostics);
    }
    if let Some(text) = &spec.sql {
        return sql::build(compiler, text);
    }
    inputs::compile(&mut compiler);
    let mut logic = LogicTracker::new(spec, &compiler.graph);
    let mut provenance = ProvenanceTracker::new(&compiler);
    pipeline::compile_all(&mut compiler, &mut logic, &mut provenance);
    tests_check::check(&mut compiler);
    let processing = spec.processing.clone().unwrap_or_default();
    processing::check(&mut compiler, &processing);
    if !compiler.diagnostics.is_empty() {
        return Err(compiler.diagnostics);
    }
    for (sides, warning) in compiler.cycle_warnings {
        compiler.warnings.extend(compiler.graph.has_upstream_cycle(sides).then_some(warning));
    }
    let mut topology = compiler.graph.build().map_err(|error| vec![error.into()])?;
    topology.store_logic = Some(logic.finish());
    topology.provenance = provenance.finish();
    topology.warnings =
        compiler.warnings.iter().chain(&compiler.advice).map(ToString::to_string).collect();
    lookups::check_tests(&topology, spec)?;
    let topology = queries::apply(topology, spec).map_err(|problem| vec![problem])?;
    let topology = repartitioning::apply(topology, spec).map_err(|problem| vec![problem])?;
    let topology = processing::apply_initial_loads(topology, spec);
    Ok(Compiled {
        topology: processing::apply(topology, &processing).with_exact_numbers(),
        topics: compiler.topics,
        widened_aggregates: compiler.widened_aggregates,
        warnings: compiler.warnings,
    })
}

fn check_sizes(compiler: &mut Compiler<'_>) {
    let spec = compiler.spec;
    let lists = [
        ("sources", spec.sources.len()),
        ("tables", spec.tables.len()),
        ("functions", spec.functions.len()),
        ("pipelines", spec.pipelines.len()),
        ("tests", spec.tests.len()),
    ];
    let lists = lists.map(|(path, length)| (path.to_owned(), length, "app"));
    let steps = spec.pipelines.iter().enumerate();
    let steps = steps
        .map(|(i, pipeline)| (format!("pipelines[{i}].steps"), pipeline.steps.len(), "pipeline"));
    for (path, length, parent) in lists.into_iter().chain(steps) {
        if length > MAX_PARTS {
            let message =
                format!("there are {length}, and the limit is {MAX_PARTS}: split the {parent}");
            compiler.report(path, message);
        }
    }
}
