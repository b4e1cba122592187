//! Compiles SQL text to optimized plans.

use std::sync::Arc;

use sql_types::{Location, Result, Zone};

use crate::relation::Topic;
use crate::{Catalog, Plan, Relation};

/// The statements of an app.
#[derive(Clone, Debug)]
pub struct Program {
    pub zone: Zone,
    /// The sources and materialized views, each after those that it reads. They include the topics
    /// that a view reads without a declaration.
    pub relations: Vec<Arc<Relation>>,
    /// Each materialized view has at least one sink.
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
}
// Program::compile(text: &str, catalog: &dyn Catalog) -> Result<Program> and Query::compile follow.
