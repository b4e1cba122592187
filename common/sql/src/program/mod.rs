//! Compiles SQL text to optimized plans.

mod query;
mod source;
#[cfg(test)]
mod tests;
mod topic;
mod usage;
mod view;

use std::collections::HashMap;
use std::sync::Arc;

use sql_types::{Error, Field, Location, Result, SqlState, Zone};

pub use self::query::{Description, Parameter, parse_type};
pub use self::usage::TopicUsage;
use crate::bind::Binder;
use crate::bind::expr::{self, Context, Parameters};
use crate::relation::{Definition, Topic};
use crate::syntax::{self, Name, Statement, StatementKind};
use crate::{Catalog, Plan, Relation};

/// The statements of an app.
#[derive(Clone, Debug)]
pub struct Program {
    pub zone: Zone,
    /// The sources and materialized views, each after those that it reads. They include the topics
    /// that a view reads without a declaration.
    pub relations: Vec<Arc<Relation>>,
    /// Each materialized view has a sink with its name. `CREATE SINK` adds another.
    pub sinks: Vec<Sink>,
}

/// Writes the changes of a view to a topic.
#[derive(Clone, Debug, PartialEq)]
pub struct Sink {
    pub name: String,
    pub view: Arc<Relation>,
    pub topic: Topic,
    /// The columns of the record key, if the statement names them.
    pub primary_key: Option<Vec<usize>>,
    pub location: Option<Location>,
}

/// A query that runs once.
#[derive(Clone, Debug)]
pub struct Query {
    pub plan: Plan,
    pub zone: Zone,
    /// Whether the statement is `EXPLAIN`, which asks for the plan instead of the rows.
    pub is_explain: bool,
}

impl Program {
    /// Plans `CREATE` statements, which may follow a `SET TIME ZONE`.
    ///
    /// # Errors
    ///
    /// Returns the first error, with its location in `text`.
    pub fn compile(text: &str, catalog: &dyn Catalog) -> Result<Self> {
        let statements = syntax::parse(text)?;
        let compiler = Compiler::run(&statements, catalog)?;
        let Compiler { binder, zone, sinks, .. } = compiler;
        let program = Self { zone, relations: binder.relations.stored(), sinks };
        program.check_topics()?;
        Ok(program)
    }

    /// Checks that each sink has a separate topic, which the program does not read.
    fn check_topics(&self) -> Result<()> {
        let mut users = HashMap::new();
        for relation in &self.relations {
            if let Definition::Source(source) = &relation.definition {
                users.insert(&source.topic.name, format!("source \"{}\" reads", relation.name));
            }
        }
        for Sink { name, topic, location, .. } in &self.sinks {
            if let Some(user) = users.insert(&topic.name, format!("\"{name}\" also writes")) {
                let message = format!("\"{name}\" writes topic \"{}\", which {user}", topic.name);
                let error = Error::new(SqlState::InvalidObjectDefinition, message).at(*location);
                return Err(error.with_hint("choose another topic with WITH (topic = '..')"));
            }
        }
        Ok(())
    }
}

impl Query {
    /// Plans a query, which may follow a `SET TIME ZONE` and declarations of sources and views.
    ///
    /// # Errors
    ///
    /// Returns the first error, with its location in `text`.
    pub fn compile(text: &str, catalog: &dyn Catalog) -> Result<Self> {
        let statements = syntax::parse(text)?;
        let Some((last, declarations)) = statements.split_last() else {
            return Err(syntax::syntax_error("the text has no statement"));
        };
        let (StatementKind::Query(query) | StatementKind::Explain(query)) = &last.kind else {
            return Err(
                syntax::syntax_error("the last statement must be a query").at(last.location)
            );
        };
        let is_sink =
            |statement: &&Statement| matches!(statement.kind, StatementKind::CreateSink(_));
        if let Some(sink) = declarations.iter().find(is_sink) {
            let error =
                Error::unsupported("CREATE SINK before a query", "create the sink in an app");
            return Err(error.at(sink.location));
        }
        let Compiler { mut binder, zone, .. } = Compiler::run(declarations, catalog)?;
        let plan = binder.statement(query).and_then(|query| binder.finish_query(query.sorted()));
        let plan = plan.map_err(|error| error.at(last.location))?;
        Ok(Self { plan, zone, is_explain: matches!(last.kind, StatementKind::Explain(_)) })
    }
}

/// The result of the declarations so far.
struct Compiler<'a> {
    binder: Binder<'a>,
    zone: Zone,
    sinks: Vec<Sink>,
    /// The length of the longest chain of materialized views that ends with each of them.
    view_depths: HashMap<String, usize>,
}

impl<'a> Compiler<'a> {
    fn run(mut statements: &[Statement], catalog: &'a dyn Catalog) -> Result<Self> {
        let mut zone = Zone::default();
        while let [Statement { kind: StatementKind::SetTimeZone(name), location }, rest @ ..] =
            statements
        {
            zone = Zone::parse(name).map_err(|error| error.at(*location))?;
            statements = rest;
        }
        let context = Context::new(sql_expr::Context::new(zone.clone()), Parameters::Forbidden);
        let binder = Binder::new(catalog, context);
        let mut compiler = Self { binder, zone, sinks: Vec::new(), view_depths: HashMap::new() };
        for statement in statements {
            compiler.declare(&statement.kind).map_err(|error| error.at(statement.location))?;
        }
        Ok(compiler)
    }

    fn declare(&mut self, statement: &StatementKind) -> Result<()> {
        match statement {
            StatementKind::CreateSource(source) => self.create_source(source),
            StatementKind::CreateView(view) => self.create_view(view),
            StatementKind::CreateSink(sink) => self.create_sink(sink),
            StatementKind::SetTimeZone(_) => Err(Error::unsupported(
                "SET TIME ZONE after another statement",
                "move it to the start, because all statements have the same time zone",
            )),
            StatementKind::Query(_) | StatementKind::Explain(_) => Err(Error::unsupported(
                "a query in this position",
                "name its result with CREATE MATERIALIZED VIEW name AS",
            )),
        }
    }
}

/// Returns the index of the column with this name.
fn column_index(columns: &[Field], name: &Name) -> Result<usize> {
    let Name { text, location } = name;
    columns.iter().position(|column| column.name == *text).ok_or_else(|| {
        let message = format!("column \"{text}\" does not exist");
        let error = Error::new(SqlState::UndefinedColumn, message).at(*location);
        expr::did_you_mean(error, text, columns.iter().map(|column| &column.name))
    })
}

/// Returns the indexes of the columns of a primary key.
fn key_indexes(columns: &[Field], names: &[Name]) -> Result<Vec<usize>> {
    let mut key = Vec::new();
    for name in names {
        let index = column_index(columns, name)?;
        if key.contains(&index) {
            let message = format!("column \"{}\" appears twice in the primary key", name.text);
            return Err(Error::new(SqlState::DuplicateColumn, message).at(name.location));
        }
        key.push(index);
    }
    Ok(key)
}

fn duplicate_column(name: &str) -> Error {
    Error::new(SqlState::DuplicateColumn, format!("column \"{name}\" specified more than once"))
}

fn invalid_definition(message: impl Into<String>) -> Error {
    Error::new(SqlState::InvalidTableDefinition, message)
}
