//! The optional components with which an app is compiled.

use super::formats::{NO_SCHEMA_FORMATS, SchemaFormats};
use super::functions::Bodies;
use super::sql::SqlCompiler;
use function_api::Engine;
use std::fmt;

const NO_ENGINE: &str =
    "functions need an engine: call Environment::with_engine, with the crate javascript";
const NO_SQL: &str = "this program cannot run SQL: use a build with the cargo feature `sql`";

/// The components of an app that other crates provide: schema registry formats, and the engine for
/// its functions. The default has neither.
#[derive(Clone, Copy)]
#[must_use]
pub struct Environment<'a> {
    pub(crate) formats: &'a dyn SchemaFormats,
    pub(crate) bodies: Bodies<'a>,
    /// The compiler for `sql`, or the message with which such an app is rejected.
    pub(crate) sql: Result<&'a dyn SqlCompiler, &'a str>,
    pub(crate) for_tests: bool,
}

impl<'a> Environment<'a> {
    /// Creates an environment that rejects apps with functions.
    pub fn new(formats: &'a dyn SchemaFormats) -> Self {
        let bodies = Bodies::Reject(NO_ENGINE);
        Environment { formats, bodies, sql: Err(NO_SQL), for_tests: false }
    }

    /// Runs functions with `engine`, such as `javascript::JavaScript`.
    pub fn with_engine(self, engine: &'a dyn Engine) -> Self {
        Environment { bodies: Bodies::Compile(engine), ..self }
    }

    /// Rejects apps that have functions with `message`.
    pub fn without_engine(self, message: &'a str) -> Self {
        Environment { bodies: Bodies::Reject(message), ..self }
    }

    /// Compiles apps that have `sql` with `compiler`.
    #[doc(hidden)]
    pub fn with_sql(self, compiler: &'a dyn SqlCompiler) -> Self {
        Environment { sql: Ok(compiler), ..self }
    }

    /// Rejects apps that have `sql` with `message`.
    #[doc(hidden)]
    pub fn without_sql(self, message: &'a str) -> Self {
        Environment { sql: Err(message), ..self }
    }

    /// Checks the signatures and calls of functions, but neither parses nor runs their bodies. The
    /// resulting topology can be inspected and compared, but must not be run.
    pub fn with_signatures_only(self) -> Self {
        Environment { bodies: Bodies::Ignore, ..self }
    }
}

impl Default for Environment<'_> {
    fn default() -> Self {
        Environment::new(&NO_SCHEMA_FORMATS)
    }
}

impl fmt::Debug for Environment<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Environment").finish_non_exhaustive()
    }
}
