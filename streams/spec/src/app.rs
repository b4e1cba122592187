//! The top-level app specification.

use serde::{Deserialize, Serialize};

use crate::{AppTest, Function, Pipeline, Processing, SchemaRegistry, Source, Table};

/// Maximum number of sources, tables, functions, pipelines or tests per app, of steps per pipeline,
/// and of parameters per function.
pub const MAX_PARTS: usize = 64;

/// The inputs, processing and outputs of an app. Deployment fields, such as replicas and image, are
/// ignored here.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct AppSpec {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processing: Option<Processing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_registry: Option<SchemaRegistry>,
    pub sources: Vec<Source>,
    pub tables: Vec<Table>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub functions: Vec<Function>,
    pub pipelines: Vec<Pipeline>,
    /// SQL statements that declare the inputs, the views and the outputs, instead of `sources`,
    /// `tables` and `pipelines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sql: Option<String>,
    pub tests: Vec<AppTest>,
}

impl AppSpec {
    /// The names of the tables and steps that have `query: true`.
    pub fn queryable_stores(&self) -> impl Iterator<Item = &str> {
        let tables = self.tables.iter().filter(|table| table.query == Some(true));
        let steps = self.pipelines.iter().flat_map(|pipeline| &pipeline.steps);
        let steps = steps.filter(|step| step.query).map(|step| &*step.name);
        tables.map(|table| &*table.name).chain(steps)
    }

    /// The topics that the app reads, each with the path of the field that names it. Omits those of
    /// `sql`, which are known only once it is compiled.
    pub fn input_topics(&self) -> impl Iterator<Item = (String, &str)> {
        let sources = self.sources.iter().enumerate();
        let tables = self.tables.iter().enumerate();
        let sources = sources.map(|(i, source)| (format!("sources[{i}].topic"), &*source.topic));
        sources.chain(tables.map(|(i, table)| (format!("tables[{i}].topic"), &*table.topic)))
    }

    /// The topics that the app's pipelines write, each with the path of the field that names it.
    pub fn output_topics(&self) -> impl Iterator<Item = (String, &str)> {
        self.pipelines.iter().enumerate().flat_map(|(i, pipeline)| {
            let topics = pipeline.to.iter().flat_map(|to| to.topics());
            topics.map(move |(field, topic)| (format!("pipelines[{i}].to.{field}"), topic))
        })
    }
}
