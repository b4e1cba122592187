//! Describes the topics of an app to queries.

use std::cell::RefCell;

use sql::relation::{Definition, Origin, Source};
use sql::{Program, Relation};
use sql_codec::{RegistryCatalog, Schemas};
use sql_expr::ExprKind;
use sql_incremental::Dataflow;
use streams::app::spec::AppSpec;
use streams::app::{Diagnostic, Environment, SqlApp, SqlCompiler, check_app_in};
use streams::batch::BatchGraph;

use crate::app::codec_sink;
use crate::compile::compile;

/// The relations with which a query reads the topics of an app.
#[derive(Clone, Debug, Default)]
pub struct AppRelations {
    /// One per sink, named after its topic. Its rows are those of the view.
    pub views: Vec<Relation>,
    /// The app's sources and tables, with their declared names, unless they call its functions.
    pub sources: Vec<Relation>,
}

impl AppRelations {
    pub(crate) fn new(program: &Program, dataflow: &Dataflow, schemas: &Schemas) -> Self {
        let views = dataflow.sinks.iter().map(|sink| codec_sink(sink).relation(schemas));
        let relations = program.relations.iter().map(|relation| &**relation);
        let sources = relations.filter(|it| it.source().is_some_and(|it| !calls_user_function(it)));
        let in_zone = |mut relation: Relation| {
            if let Definition::Source(source) = &mut relation.definition {
                source.zone = Some(program.zone.clone());
            }
            relation
        };
        Self {
            views: views.map(in_zone).collect(),
            sources: sources.cloned().map(in_zone).collect(),
        }
    }
}

/// A query cannot run the functions of an app, so it cannot compute such a generated column.
fn calls_user_function(source: &Source) -> bool {
    source.origins.iter().any(|origin| match origin {
        Origin::Generated(value) => {
            value.any(&mut |expr| matches!(expr.kind, ExprKind::UserCall { .. }))
        }
        _ => false,
    })
}

/// Plans the `sql` of an app without I/O. An app without `sql` has no relations.
///
/// `topics` has the registered topics that the app reads without declaring their columns.
///
/// # Errors
///
/// If the statements or the functions of the app do not compile.
pub fn relations(
    spec: &AppSpec,
    topics: &RegistryCatalog,
) -> Result<AppRelations, Vec<Diagnostic>> {
    if spec.sql.is_none() {
        return Ok(AppRelations::default());
    }
    let recorder = Recorder { topics, relations: RefCell::default() };
    let diagnostics =
        check_app_in(spec, Environment::default().with_signatures_only().with_sql(&recorder));
    recorder.relations.into_inner().ok_or(diagnostics)
}

/// Keeps the relations of the app that it compiles. Only the runtime can read the spec's functions.
struct Recorder<'a> {
    topics: &'a RegistryCatalog,
    relations: RefCell<Option<AppRelations>>,
}

impl SqlCompiler for Recorder<'_> {
    fn compile(&self, app: SqlApp<'_>) -> Result<BatchGraph, Diagnostic> {
        let (graph, relations) = compile(app, self.topics)?;
        self.relations.replace(Some(relations));
        Ok(graph)
    }
}
