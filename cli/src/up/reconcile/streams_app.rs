//! Streams apps: type-checked when they are read, run by a worker in this process.

use std::collections::BTreeSet;
use std::collections::hash_map::DefaultHasher;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crds::streams_app::resource::{StreamsAppSpec, USER_INFO_VARIABLE};
use streams::app::spec::AppSpec;
use streams::app::{Diagnostic, Environment};

use crate::app_sql::{self, Schemas};
use crate::up::action::{Action, Step};
use crate::up::actual::{Actual, ActualApp, AppState};
use crate::up::desired::Desired;
use crate::up::join_misses;
use crate::up::object::{Declared, Kind, Location, ObjectKey, ValidationError};
use crate::up::registry_credentials;
use crate::up::status::{Status, count, group_digits};
use crate::up::topics::{self, Availability};
use crate::yaml::{Segment, parse_path};

/// Error message for running, drawing or resetting an app without pipelines.
pub(crate) const NO_PIPELINES: &str = "the topology of this app is in its image: run the image's program, or apply the app to Kubernetes";

/// A validated app that is ready to run.
#[derive(Clone)]
pub(crate) struct DesiredApp {
    pub(crate) declared: Declared<StreamsAppSpec>,
    pub(crate) spec: Arc<AppSpec>,
    pub(crate) topology: Arc<streams::Topology>,
    /// The registered schemas with which the topology was compiled.
    pub(crate) schemas: Schemas,
    /// Hash of the spec.
    pub(crate) fingerprint: u64,
}

impl fmt::Debug for DesiredApp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DesiredApp")
            .field("name", &self.declared.name)
            .field("fingerprint", &self.fingerprint)
            .finish()
    }
}

impl DesiredApp {
    pub(crate) fn application_id(&self) -> &str {
        self.declared.spec.application_id.as_deref().unwrap_or(&self.declared.name)
    }

    pub(crate) fn commit_interval_ms(&self) -> u64 {
        let configured = self
            .declared
            .spec
            .processing
            .as_ref()
            .and_then(|processing| processing.commit_interval_ms);
        let configured = configured.and_then(|ms| u64::try_from(ms).ok());
        configured.unwrap_or_else(|| self.topology.default_commit_interval_ms())
    }

    /// Returns the running app if it is this version.
    pub(crate) fn running<'a>(&self, actual: &'a Actual) -> Option<&'a ActualApp> {
        let current = actual.apps.get(&self.declared.name);
        current.filter(|current| current.version.fingerprint == self.fingerprint)
    }

    /// Returns the input topics and their source locations.
    fn inputs(&self) -> Vec<(String, Location)> {
        if self.spec.sql.is_some() {
            return self.locate_in_sql(&self.topology.source_topics());
        }
        let topics = self.spec.input_topics();
        topics.map(|(path, topic)| (topic.to_owned(), self.location(&path))).collect()
    }

    /// Returns the output topics and their source locations.
    fn outputs(&self) -> Vec<(String, Location)> {
        if self.spec.sql.is_some() {
            return self.locate_in_sql(&self.topology.sink_topics());
        }
        let topics = self.spec.output_topics();
        topics.map(|(path, topic)| (topic.to_owned(), self.location(&path))).collect()
    }

    fn locate_in_sql(&self, topics: &BTreeSet<impl ToString>) -> Vec<(String, Location)> {
        topics.iter().map(|topic| (topic.to_string(), self.location(app_sql::PATH))).collect()
    }

    pub(crate) fn input_topics(&self) -> Vec<String> {
        self.inputs().into_iter().map(|(topic, _)| topic).collect()
    }

    pub(crate) fn output_topics(&self) -> Vec<String> {
        self.outputs().into_iter().map(|(topic, _)| topic).collect()
    }

    /// Returns the location of a spec path such as `tests[0]`.
    pub(crate) fn location(&self, path: &str) -> Location {
        location(&self.declared, path)
    }

    /// Returns a diagnostic with its location in the file.
    pub(crate) fn locate(&self, diagnostic: &Diagnostic) -> ValidationError {
        locate(&self.declared, diagnostic)
    }

    /// Returns the components with which the app was compiled.
    pub(crate) fn environment(&self) -> Environment<'_> {
        crate::plugins::app_environment(&self.schemas)
    }

    /// Compiles a topology that logs record data only if the spec enables that, unlike `vltava up`.
    pub(crate) fn worker_topology(&self) -> Result<streams::Topology, ValidationError> {
        topology(&self.declared, &self.schemas)
    }
}

fn location(app: &Declared<StreamsAppSpec>, path: &str) -> Location {
    let mut segments = vec![Segment::key("spec")];
    segments.extend(parse_path(path));
    app.origin.locate(&segments)
}

/// Tells the user how to start an app with `runtime: external`, because `up` runs no images.
pub(crate) fn external_note(app: &Declared<StreamsAppSpec>, bootstrap: &str) -> String {
    let name = &app.name;
    let id = app.spec.application_id.as_ref().unwrap_or(name);
    format!(
        "StreamsApp/{name} is external, so vltava up does not run it; start its program with \
         KAFKA_BOOTSTRAP_SERVERS={bootstrap} KAFKA_APPLICATION_ID={id}"
    )
}

/// Validates and compiles the spec, including its expressions.
pub(crate) fn compile(
    declared: Declared<StreamsAppSpec>,
    schemas: Schemas,
) -> Result<DesiredApp, ValidationError> {
    if declared.spec.has_own_topology() {
        return Err(declared.reject(&[], NO_PIPELINES));
    }
    let unreadable = |error: serde_json::Error| declared.reject(&[], error.to_string());
    let json = serde_json::to_value(&declared.spec).map_err(unreadable)?;
    let mut hasher = DefaultHasher::new();
    json.to_string().hash(&mut hasher);
    Ok(DesiredApp {
        topology: Arc::new(topology(&declared, &schemas)?.with_record_data_in_logs()),
        fingerprint: hasher.finish(),
        spec: Arc::new(declared.spec.app()),
        declared,
        schemas,
    })
}

fn topology(
    declared: &Declared<StreamsAppSpec>,
    schemas: &Schemas,
) -> Result<streams::Topology, ValidationError> {
    let spec = spec_with_credentials(declared)?;
    crate::plugins::compile_app(&spec, schemas)
        .map_err(|errors| validation_error(declared, &errors))
}

/// Returns the spec with the registry's credentials from the environment.
pub(crate) fn spec_with_credentials(
    declared: &Declared<StreamsAppSpec>,
) -> Result<AppSpec, ValidationError> {
    let user_info = std::env::var(USER_INFO_VARIABLE).ok();
    registry_credentials::add(&declared.spec.app(), user_info.as_deref()).map_err(|error| {
        declared.reject(&["schemaRegistry", "credentialsSecret"], error.to_string())
    })
}

/// Combines diagnostics into one error located at the first. The others follow, one per line.
pub(crate) fn validation_error(
    app: &Declared<StreamsAppSpec>,
    diagnostics: &[Diagnostic],
) -> ValidationError {
    let mut all = diagnostics.iter().map(|diagnostic| locate(app, diagnostic));
    let Some(mut first) = all.next() else { return app.reject(&[], "the app does not compile") };
    for other in all {
        first.message.push_str(&format!("\n{other}"));
    }
    first
}

/// Locates a diagnostic, down to the line within a multi-line expression.
fn locate(app: &Declared<StreamsAppSpec>, diagnostic: &Diagnostic) -> ValidationError {
    let mut location = location(app, &diagnostic.path);
    let Diagnostic { path, message, line, column, .. } = diagnostic;
    // A block starts below its key. The line breaks of a quoted string are not those of the file.
    let sql = app.origin.root.get("spec").and_then(|spec| spec.entry(app_sql::PATH));
    let is_inline_sql =
        path == app_sql::PATH && sql.is_some_and(|sql| sql.node.at.line == sql.key_at.line);
    if !is_inline_sql {
        location.at.line = location.at.line.saturating_add(line.saturating_sub(1));
    }
    if path == app_sql::PATH && *line > 0 {
        let message = format!("{message} (line {line}, column {column} of the SQL)");
        return ValidationError::new(location, message);
    }
    ValidationError::new(location, message.clone())
}

/// Plans an app, and adds an edit's effects on state to `notes`.
pub(crate) fn plan(
    app: &DesiredApp,
    desired: &Desired,
    actual: &Actual,
    notes: &mut Vec<String>,
) -> Step {
    let current = app.running(actual);
    let key = ObjectKey::new(Kind::StreamsApp, &app.declared.name);
    for (topic, location) in app.inputs().into_iter().chain(app.outputs()) {
        match topics::availability(&topic, location, desired, actual) {
            Availability::Exists => {}
            Availability::Pending(dependency) if current.is_none() && dependency != key => {
                return Step::idle(Status::waiting_for(dependency));
            }
            Availability::Pending(_) => {}
            Availability::Missing(error) => return Step::idle(Status::stalled(error)),
        }
    }
    let Some(current) = current else { return start(app, actual, notes) };
    let tasks = count(current.tasks as u64, "task");
    let details = status_details(current);
    let status = match &current.state {
        AppState::Starting => Status::reconciling(current.note.as_deref().unwrap_or("starting")),
        AppState::Running if current.lag == 0 => {
            Status::ready(format!("{tasks}, caught up{details}"))
        }
        AppState::Running => {
            Status::ready(format!("{tasks}, {} to read{details}", group_digits(current.lag)))
        }
        AppState::Failed(reason) => {
            let message = format!("the app failed: {reason}; it is retried once you correct it");
            Status::stalled(app.declared.reject(&[], message))
        }
    };
    Step::idle(Status { note: problem_names(current), ..status })
}

/// Names the app's data problems without their counts, so that only a new one prints a line.
fn problem_names(current: &ActualApp) -> Option<String> {
    let problems = current.data_problems.problems().iter();
    let names: Vec<_> = problems.map(|it| format!("{} in {}", it.reason, it.subject)).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// Starts the app unless its worker would reject it, in which case the current version keeps
/// running.
fn start(app: &DesiredApp, actual: &Actual, notes: &mut Vec<String>) -> Step {
    let name = &app.declared.name;
    let id = app.application_id();
    // A failed version may itself be a rejected edit. The worker validates against the state.
    let current = actual.apps.get(name).filter(|app| !matches!(app.state, AppState::Failed(_)));
    let running = current.map(|current| &current.version);
    let checked = running.filter(|running| running.application_id() == id).map_or_else(
        || Ok(Vec::new()),
        |running| streams::app::check_edit(&running.topology, &app.topology, &app.spec),
    );
    let changes = match checked {
        Ok(changes) => changes,
        Err(rejected) => {
            return Step::idle(Status::stalled(validation_error(&app.declared, &rejected)));
        }
    };
    let partitions = app.topology.check_partitions(id, &actual.app_partitions).err();
    let rejection = actual.app_rejections.get(name).cloned();
    if let Some(error) = rejection.or(partitions.map(|error| error.to_string())) {
        let rejection =
            ValidationError::new(app.location(app_sql::topology_path(&app.spec)), error);
        return Step::idle(Status::stalled(rejection));
    }
    notes.extend(changes.iter().map(|change| format!("StreamsApp/{name}: {change}")));
    if app.spec.sql.is_some() {
        notes.extend(compaction_notes(app, actual));
    }
    Step::with_action(Action::StartApp { app: Box::new(app.clone()) })
}

/// Warns about each declared topic whose retention would delete unchanged rows of a view.
fn compaction_notes(app: &DesiredApp, actual: &Actual) -> Vec<String> {
    let name = &app.declared.name;
    let notes = app.topology.table_topics().into_iter().filter_map(|topic| {
        // Only declared topics are described.
        let found = actual.topics.get(&*topic).filter(|found| found.partitions > 0)?;
        let policy = found.config.get("cleanup.policy");
        policy.is_none_or(|policy| policy != "compact").then(|| {
            format!(
                "StreamsApp/{name}: topic '{topic}' holds the rows of a view; set its \
                 cleanup.policy to compact, so that retention does not delete them"
            )
        })
    });
    notes.collect()
}

/// Returns additional status details of a running app.
fn status_details(current: &ActualApp) -> String {
    let failed = current.failed.as_ref().map(|(number, topic)| {
        format!(", {} could not be processed: see the topic {topic}", count(*number, "record"))
    });
    let note = match &current.note {
        Some(note) if current.tasks > 0 => Some(format!("; {note}")),
        _ => None,
    };
    let queries = current.query_addr.map(|addr| format!(", queries at http://{addr}/stores"));
    let late = (current.late > 0).then(|| format!(", {}", count(current.late, "late record")));
    let misses = join_misses::describe(&current.joins);
    let problems = current.data_problems.problems().iter();
    let problems = problems.map(|problem| format!("; data problem: {problem}"));
    let admin_addr = if current.data_problems.is_empty() { None } else { current.admin_addr };
    let dismiss =
        admin_addr.map(|addr| format!("; to dismiss, run `vltava dismiss http://{addr}`"));
    let counts = queries.into_iter().chain(late).chain([misses]).chain(failed);
    counts.chain(note).chain(problems).chain(dismiss).collect()
}
