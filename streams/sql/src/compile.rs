//! Compiles the statements of an app.

use std::fmt::Debug;
use std::sync::Arc;

use sql::{Catalog, Program, Relation};
use sql_codec::{Registry, RegistryCatalog, Schemas};
use sql_expr::user::UserFunction;
use sql_incremental::{Dataflow, Options};
use sql_types::{Error, Result, SqlState};
use streams::app::{Diagnostic, SqlApp, SqlCompiler, SqlFunction};
use streams::batch::BatchGraph;

use crate::app::App;
use crate::{AppRelations, graph};

/// The compiler for apps that declare the columns of all their sources.
#[derive(Clone, Copy, Debug)]
pub struct Sql;

impl Sql {
    /// Returns a compiler that also knows the topics of `catalog`.
    pub fn with_catalog(catalog: RegistryCatalog) -> impl SqlCompiler + Clone + Debug {
        Compiler(catalog)
    }
}

#[derive(Clone, Debug)]
struct Compiler(RegistryCatalog);

impl SqlCompiler for Sql {
    fn compile(&self, app: SqlApp<'_>) -> Result<BatchGraph, Diagnostic> {
        Compiler(RegistryCatalog::default()).compile(app)
    }
}

impl SqlCompiler for Compiler {
    fn compile(&self, app: SqlApp<'_>) -> Result<BatchGraph, Diagnostic> {
        compile(app, &self.0).map(|(graph, _)| graph)
    }
}

pub(crate) fn compile(
    app: SqlApp<'_>,
    topics: &RegistryCatalog,
) -> Result<(BatchGraph, AppRelations), Diagnostic> {
    let schemas = schemas(&app)?;
    plan(app, topics, &schemas).map_err(|error| diagnostic("sql", &error))
}

fn schemas(app: &SqlApp<'_>) -> Result<Schemas, Diagnostic> {
    Ok(match app.registry_url {
        None => Schemas::None,
        Some(_) if app.for_tests => Schemas::Test,
        Some(url) => {
            let registry = Registry::new(url);
            Schemas::Registry(registry.map_err(|it| diagnostic("schemaRegistry.url", &it))?)
        }
    })
}

fn plan(
    app: SqlApp<'_>,
    topics: &RegistryCatalog,
    schemas: &Schemas,
) -> Result<(BatchGraph, AppRelations)> {
    let function = |SqlFunction { name, signature, body, code }| {
        Arc::new(UserFunction::new(name, signature, body, code))
    };
    let functions = app.functions.into_iter().map(function).collect();
    let program = Program::compile(app.text, &AppCatalog { topics, functions })?;
    if program.sinks.is_empty() {
        let error = Error::new(SqlState::SyntaxError, "the app has no output");
        return Err(error.with_hint("add CREATE MATERIALIZED VIEW or CREATE SINK"));
    }
    let dataflow = Dataflow::plan(&program, Options { is_single_task: app.is_single_task })?;
    let relations = AppRelations::new(&program, &dataflow, schemas);
    let graph = graph::describe(App::new(dataflow, schemas)?, app.registry_url.is_some())?;
    Ok((graph, relations))
}

/// The values in an error of planning are literals of the spec, so they can be shown.
fn diagnostic(path: &str, error: &Error) -> Diagnostic {
    let value = error.value().map_or_default(|value| format!(": {value:?}"));
    let hint = error.hint().map_or_default(|hint| format!("; {hint}"));
    let location = error.location();
    Diagnostic {
        path: path.to_owned(),
        message: format!("{}{value}{hint}", error.message()),
        line: location.map_or(0, |location| location.line),
        column: location.map_or(0, |location| location.column),
    }
}

/// The registered topics, and the functions of the spec.
struct AppCatalog<'a> {
    topics: &'a RegistryCatalog,
    functions: Vec<Arc<UserFunction>>,
}

impl Catalog for AppCatalog<'_> {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        self.topics.topic(name)
    }

    /// SQL folds a name without quotes to lower case, whereas functions often have camel case.
    fn function(&self, name: &str) -> Option<Arc<UserFunction>> {
        let exact = self.functions.iter().find(|function| function.name == name);
        let folded = || self.functions.iter().find(|it| it.name.to_ascii_lowercase() == name);
        exact.or_else(folded).cloned()
    }

    fn names(&self) -> Vec<String> {
        let mut names = self.topics.names();
        names.extend(self.functions.iter().map(|function| function.name.clone()));
        names
    }
}
