//! The operator's interface to the Streams library.

use client::{Admin, Client, ClientError};
use futures_util::future::BoxFuture;
use operator::{AppLibrary, AppProblem, AppTopics, ResetFailure};
use serde::Deserialize as _;
use serde_json::Value;
use streams::app::Diagnostic;
use streams::app::spec::AppSpec;
use streams::{Reset, ResetError, Topology};

use crate::app_sql;

const RESET_NEEDS_SCHEMAS: &str = "the operator cannot find the state of SQL that takes its columns \
    from the schema registry, because no worker has written the app's manifest; \
    set replicas to 0, remove the annotation, and run `vltava app reset`";

pub(crate) struct Library;

/// Compiles an application as its worker would, except that the operator never touches users' code.
fn compile(spec: &Value) -> Result<(AppSpec, Topology), Vec<AppProblem>> {
    let spec = AppSpec::deserialize(spec)
        .map_err(|error| vec![AppProblem { path: String::new(), message: error.to_string() }])?;
    let topology = crate::plugins::inspect_app(&spec).map_err(problems)?;
    Ok((spec, topology))
}

/// Returns whether only a worker can compile the application. The operator does not send requests
/// to an address that an application chooses.
fn needs_schemas(spec: &Value) -> bool {
    AppSpec::deserialize(spec).is_ok_and(|spec| app_sql::topics_if_schemas_needed(&spec).is_some())
}

pub(crate) fn check_app(spec: &Value) -> Vec<AppProblem> {
    if needs_schemas(spec) {
        return Vec::new();
    }
    compile(spec).err().unwrap_or_default()
}

impl AppLibrary for Library {
    fn check_edit(&self, running: &Value, edited: &Value) -> Result<Vec<String>, Vec<AppProblem>> {
        // A topology built into an image or accepted by a later release cannot be checked.
        let (Ok((_, running)), Ok((spec, edited))) = (compile(running), compile(edited)) else {
            return Ok(Vec::new());
        };
        streams::app::check_edit(&running, &edited, &spec).map_err(problems)
    }

    fn supports_rolling_upgrade(&self, spec: &Value) -> bool {
        !needs_schemas(spec)
            && compile(spec).ok().is_none_or(|(_, topology)| topology.supports_rolling_upgrade())
    }

    fn sql_topics(&self, sql: &str) -> AppTopics {
        let topics = app_sql::topics(sql).unwrap_or_default();
        AppTopics { inputs: topics.inputs, outputs: topics.outputs }
    }

    fn check_partitions<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        spec: &'a Value,
        keeps_state: bool,
    ) -> BoxFuture<'a, Result<Vec<AppProblem>, ClientError>> {
        Box::pin(async move {
            let Ok((spec, topology)) = compile(spec) else { return Ok(Vec::new()) };
            let sources = topology.source_topics();
            let is_kept = |topic: &str| keeps_state || sources.contains(topic);
            partition_problems(&spec, &topology, admin, application_id, is_kept).await
        })
    }

    fn check_cluster<'a>(
        &'a self,
        client: &'a Client,
        application_id: &'a str,
        spec: &'a Value,
        keeps_state: bool,
    ) -> BoxFuture<'a, Result<Vec<AppProblem>, ClientError>> {
        Box::pin(async move {
            let admin = client.admin();
            if !keeps_state {
                return self.check_partitions(&admin, application_id, spec, false).await;
            }
            let Ok((spec, topology)) = compile(spec) else { return Ok(Vec::new()) };
            let preview = topology.preview_edit(client, application_id).await;
            if let Some(message) = preview.rejection {
                return Ok(vec![topology_problem(&spec, message)]);
            }
            let is_kept = |topic: &str| !preview.deleted_topics.contains(topic);
            partition_problems(&spec, &topology, &admin, application_id, is_kept).await
        })
    }

    fn reset<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        versions: &'a [Value],
    ) -> BoxFuture<'a, Result<(), ResetFailure>> {
        let topologies: Vec<_> =
            versions.iter().flat_map(compile).map(|(_, topology)| topology).collect();
        Box::pin(async move {
            let reset = if versions.iter().any(needs_schemas) {
                let reset =
                    Reset::plan_from_manifest(admin, application_id).await.map_err(failure)?;
                // Deleting the offsets but not the state would count the input twice.
                reset.ok_or_else(|| ResetFailure::Refused(RESET_NEEDS_SCHEMAS.to_owned()))?
            } else {
                let versions: Vec<_> = topologies.iter().collect();
                Reset::plan(admin, application_id, &versions).await.map_err(failure)?
            };
            reset.carry_out(admin).await.map_err(failure)
        })
    }
}

async fn partition_problems(
    spec: &AppSpec,
    topology: &Topology,
    admin: &Admin,
    application_id: &str,
    is_kept: impl Fn(&str) -> bool,
) -> Result<Vec<AppProblem>, ClientError> {
    let mut partitions = topology.describe_partitions(admin, application_id).await?;
    partitions.retain(|topic, _| is_kept(topic));
    let rejected = topology.check_partitions(application_id, &partitions).err();
    Ok(Vec::from_iter(rejected.map(|error| topology_problem(spec, error.to_string()))))
}

fn topology_problem(spec: &AppSpec, message: String) -> AppProblem {
    AppProblem { path: app_sql::topology_path(spec).to_owned(), message }
}

fn problems(diagnostics: Vec<Diagnostic>) -> Vec<AppProblem> {
    let problem = |Diagnostic { path, message, line, column, .. }: Diagnostic| {
        let has_position = path == app_sql::PATH && line > 0;
        let position =
            if has_position { format!("line {line}, column {column}: ") } else { String::new() };
        AppProblem { path, message: position + &message }
    };
    diagnostics.into_iter().map(problem).collect()
}

fn failure(error: ResetError) -> ResetFailure {
    if error.is_retriable() {
        ResetFailure::Later(error.to_string())
    } else {
        ResetFailure::Refused(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn app(value: &str, filter: &str) -> Value {
        serde_json::json!({
            "clusterRef": {"name": "demo"}, "replicas": 1, "storage": {"size": "1Gi"},
            "tables": [{"name": "in", "topic": "in", "key": "string", "value": value}],
            "pipelines": [{
                "name": "main", "from": "in",
                "steps": [{"name": "keep", "filter": {"where": filter}}],
                "to": {"topic": "out"}}]})
    }

    #[test]
    fn validates_app_like_its_worker() {
        assert_eq!(check_app(&app("string", "value != ''")), []);
        let problems = check_app(&app("string", "valeu != ''"));
        assert_eq!(problems[0].path, "pipelines[0].steps[0].filter.where");
        assert!(problems[0].message.contains("valeu"), "{}", problems[0].message);
    }

    #[cfg(feature = "sql")]
    #[test]
    fn reports_the_position_of_a_sql_error() {
        let sql = "CREATE SOURCE a (n int);\nCREATE MATERIALIZED VIEW b AS SELECT m FROM a";
        let problems = check_app(&serde_json::json!({"sql": sql}));
        assert_eq!(problems[0].path, "sql");
        assert!(problems[0].message.starts_with("line 2, column 38: "), "{problems:?}");
    }

    #[cfg(feature = "sql")]
    #[test]
    fn finds_the_topics_of_sql_without_its_registry() {
        let sql = "CREATE MATERIALIZED VIEW revenue AS SELECT sum(amount) FROM orders";
        let registry = serde_json::json!({"url": "http://demo-registry:8081"});
        assert_eq!(check_app(&serde_json::json!({"sql": sql, "schemaRegistry": registry})), []);
        assert_eq!(check_app(&serde_json::json!({"sql": sql})).len(), 1);
        let topics = Library.sql_topics(sql);
        assert_eq!(Vec::from_iter(topics.inputs), ["orders"]);
        assert_eq!(Vec::from_iter(topics.outputs), ["revenue"]);
    }

    #[test]
    fn validates_edit_against_existing_state() {
        let running = app("string", "true");
        let mut edited = app("long", "true");
        let notes = Library.check_edit(&running, &edited).expect("accepted");
        assert!(notes[0].starts_with("rebuilding, because the store `in`"), "{notes:?}");
        edited["processing"] = serde_json::json!({"backfill": false});
        let problems = Library.check_edit(&running, &edited).expect_err("rejected");
        assert_eq!(problems[0].path, "tables[0]");
    }
}
