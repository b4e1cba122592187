//! The declared app: the check of a `StreamsApp`'s spec, its topology, and its tests.
//!
//! * [`spec`]: the YAML shape, without anything of Kubernetes.
//! * [`compile_app`]: spec → the same [`crate::Topology`] that the DSL builds, or every [`Diagnostic`] there is. Whatever can
//!   be known without records is known then: names, the order of operations, and the type of every expression.
//! * [`test_app`]: the tests embedded in the spec, without a broker.
//! * [`SchemaFormats`]: what both need for an app whose schemas are in a registry.
//!
//! Each operation is checked and compiled by its file in `operators`. [`AppSpec`] and its parts, [`compile`] and [`run_tests`] are
//! those of release 0.1.

mod compile;
mod compiler;
mod diagnostic;
mod duration;
mod edit;
mod edit_check;
pub(crate) mod expressions;
mod flow;
mod formats;
mod graph;
mod inputs;
mod literal;
mod pipeline;
mod processing;
mod queries;
mod reference;
mod sink;
mod step;
mod tests_check;
mod tests_run;

#[allow(deprecated)]
pub use crate::compat::{
    Aggregate, AppSpec, AppTest, Count, Filter, GroupBy, GroupByKey, Map, MapValues, Pipeline,
    Processing, Reduce, SelectKey, Sink, Source, Step, TestInput, TestOutput, ToStream, ToTable,
    compile, run_tests,
};
pub use app_spec as spec;
pub use compile::{compile_app, compile_app_with};
pub use diagnostic::Diagnostic;
pub use edit::{Fate, StateChange, StateKind, state_changes};
pub use edit_check::check_edit;
pub(crate) use flow::{Flow, Shape};
pub use formats::{NoSchemaFormats, SchemaFormats, SchemaUse};
pub use graph::graph_svg;
pub use reference::reference_page;
pub(crate) use step::{Ending, Operator, StepCompiler};
pub use tests_run::{TestOutcome, TestReport, test_app, test_app_with};

#[cfg(test)]
mod tests;
