//! Declarative apps: validation, compilation and testing of a `StreamsApp` spec.
//!
//! * [`spec`]: the YAML structure, independent of Kubernetes.
//! * [`compile_app`]: compiles a spec to the same [`crate::Topology`] that the DSL builds, or
//!   returns every [`Diagnostic`]. It checks names, operation order and expression types.
//! * [`test_app`]: the tests embedded in the spec, without a broker.
//! * [`Environment`]: schema registry formats and a function engine for both.
//!
//! Each operation is checked and compiled by its file in `operators`. [`AppSpec`] and its parts,
//! [`compile`] and [`run_tests`] are the 0.1 API.

mod aggregate_type;
#[deprecated(since = "0.2.0", note = "use the types in `streams::app::spec`")]
mod compat;
mod compile;
mod csv;
mod edit;
mod edit_check;
mod graph;
mod inputs;
mod literal;
mod logic;
mod lookups;
mod pipeline;
mod processing;
mod queries;
mod reference;
mod repartitioning;
mod result_schema;
mod sink;
mod sql;
mod step;
mod tests_check;
mod tests_run;
mod tombstones;
mod value_use;

pub use crate::compiler::formats::{NoSchemaFormats, SchemaFormats, SchemaUse};
#[doc(hidden)]
pub use crate::compiler::sql::{SqlApp, SqlCompiler, SqlFunction};
pub use crate::compiler::{Diagnostic, Environment};
pub use crate::manifest::StateKind;
pub use app_spec as spec;
#[allow(deprecated)]
pub use compat::{
    Aggregate, AppSpec, AppTest, Count, Filter, GroupBy, GroupByKey, Map, MapValues, Pipeline,
    Processing, Reduce, SelectKey, Sink, Source, Step, TestInput, TestOutput, ToStream, ToTable,
    compile, run_tests,
};
pub use compile::{check_app, check_app_in, compile_app, compile_app_in, compile_app_with};
pub use edit::{Fate, StateChange, state_changes};
pub use edit_check::check_edit;
pub use graph::graph_svg;
pub use lookups::with_sql_driver;
pub use reference::reference_page;
pub use tests_run::{TestOutcome, TestReport, test_app, test_app_in, test_app_with};

#[cfg(test)]
mod edit_tests;
#[cfg(test)]
mod function_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod typed_tests;
#[cfg(test)]
mod value_tests;
