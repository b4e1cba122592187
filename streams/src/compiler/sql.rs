//! The interface to the SQL compiler, which is in another crate so that it can be left out of a
//! build.

use super::Diagnostic;
use crate::batch::BatchGraph;
use function_api::{Function, Signature};

/// Compiles `spec.sql`. The crate `streams-sql` implements it.
#[doc(hidden)]
pub trait SqlCompiler {
    /// Plans the statements without contacting a cluster or a registry.
    fn compile(&self, app: SqlApp<'_>) -> Result<BatchGraph, Diagnostic>;
}

/// The parts of a spec that its SQL depends on.
#[doc(hidden)]
#[derive(Debug)]
pub struct SqlApp<'a> {
    pub text: &'a str,
    /// `processing.parallelism: 1`.
    pub is_single_task: bool,
    pub registry_url: Option<&'a str>,
    /// Whether the result runs the app's tests, whose topics have JSON instead of registry formats.
    pub for_tests: bool,
    pub functions: Vec<SqlFunction<'a>>,
}

/// A function of `spec.functions`.
#[doc(hidden)]
#[derive(Debug)]
pub struct SqlFunction<'a> {
    pub name: String,
    pub signature: Signature,
    pub body: &'a str,
    /// `None` if only the signature is checked.
    pub code: Option<Box<dyn Function>>,
}
