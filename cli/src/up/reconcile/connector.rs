//! Reconciles connector configs and target states through the Connect worker.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;

use connect::api::Uses;
use connect::config::{Config, ConfigProblem, WorkerSettings};
use connect::herder::validate::{full_def, is_unbounded, misspelt_keys, validate};
use connect::herder::{TRYING_AGAIN, TargetState};
use connect::plugins::Plugins;
use crds::ConnectorState;
use crds::connect::{CONFIG_MAPS_DIR, SECRETS_DIR};
use crds::connector::resource::ConnectorSpec;
use crds::connector::{is_blocked, is_starting};

use super::file;
use crate::up::action::{Action, Step};
use crate::up::actual::{Actual, ActualConnector};
use crate::up::desired::Desired;
use crate::up::object::{Declared, ValidationError};
use crate::up::status::{Status, count};
use crate::up::topics::{self, Availability};

static PLUGINS: LazyLock<Plugins> = LazyLock::new(crate::plugins::all);

pub(crate) fn plan(
    connector: &Declared<ConnectorSpec>,
    desired: &Desired,
    actual: &Actual,
) -> Step {
    if let Err(error) = check_mounts(connector).and_then(|()| file::check(connector)) {
        return Step::idle(Status::stalled(error));
    }
    let current = actual.connectors.get(&connector.name);
    // A sink would create a missing topic with the brokers' defaults, such as no compaction.
    let has_new_topics =
        current.is_none_or(|it| it.config.get("topics") != connector.spec.config.get("topics"));
    for (topic, location) in read_topics(connector).into_iter().chain(written_topics(connector)) {
        match topics::availability(&topic, location, desired, actual) {
            Availability::Exists => {}
            Availability::Pending(dependency) if has_new_topics => {
                // Until the edit applies, the old config would write to the old destination.
                let actions = Vec::from_iter(stop(&connector.name, actual));
                return Step { actions, status: Status::waiting_for(dependency) };
            }
            Availability::Pending(_) => {}
            Availability::Missing(_) if creates_topics(connector) => {}
            Availability::Missing(error) => return Step::idle(Status::stalled(error)),
        }
    }
    let name = connector.name.clone();
    let state = connector.spec.state;
    let mut config = effective_config(connector);
    if let Some(current) = current {
        file::keep_path(connector, &mut config, &current.config);
    }
    match current {
        Some(current) if current.config != config => {
            Step::with_action(Action::PutConnector { name, config, state })
        }
        None => Step::with_action(Action::PutConnector { name, config, state }),
        Some(current) if current.target != target(state) => {
            Step::with_action(Action::SetConnectorState { name, state })
        }
        Some(current) => Step::idle(with_data_problem(status(connector, current), current)),
    }
}

/// Returns the action that stops a connector, unless it is stopped or does not exist.
pub(crate) fn stop(name: &str, actual: &Actual) -> Option<Action> {
    if actual.connectors.get(name)?.target == TargetState::Stopped {
        return None;
    }
    Some(Action::SetConnectorState { name: name.to_owned(), state: ConnectorState::Stopped })
}

/// Rejects a reference to a Secret or ConfigMap unless its directory exists locally.
pub(crate) fn check_mounts(connector: &Declared<ConnectorSpec>) -> Result<(), ValidationError> {
    let missing = [SECRETS_DIR, CONFIG_MAPS_DIR].into_iter().filter(|dir| !Path::new(dir).exists());
    for reference in missing.map(|dir| format!("${{dir:{dir}/")) {
        if let Some((key, _)) = connector.spec.config.iter().find(|(_, v)| v.contains(&reference)) {
            let message = format!(
                "'{key}' refers to a Secret or ConfigMap, which only Kubernetes mounts; here, name another provider in the Connect's \
                 config.providers and refer to that"
            );
            return Err(connector.reject(&["config", key], message));
        }
    }
    Ok(())
}

/// Returns the problems for which the built-in worker rejects the connector, whatever its settings.
pub(crate) fn config_problems(connector: &Declared<ConnectorSpec>) -> Vec<ConfigProblem> {
    let config = effective_config(connector);
    let Some((_, plugin)) = PLUGINS.connector(&connector.spec.class) else {
        // The worker's message names the alternatives to an unknown class.
        let Ok(defaults) = WorkerSettings::new(Config::new()) else { return Vec::new() };
        let mut problems = validate(&PLUGINS, &defaults, &config).problems();
        problems.retain(|problem| problem.key == "connector.class");
        return problems;
    };
    let (_, mut problems) = full_def(plugin.kind(), plugin.connector()).parse(&config);
    // Only the worker can resolve references.
    problems.retain(|problem| !config.get(&problem.key).is_some_and(|value| value.contains("${")));
    if !problems.is_empty() {
        problems.extend(misspelt_keys(&PLUGINS, &config));
    }
    problems
}

/// Rejects a running source that would keep `--once` from finishing.
pub(crate) fn check_bounded(
    connector: &Declared<ConnectorSpec>,
    worker_properties: &Config,
) -> Result<(), ValidationError> {
    if connector.spec.state == ConnectorState::Running
        && is_unbounded(&PLUGINS, worker_properties, &effective_config(connector))
    {
        let message = "this source never reaches the end of its input, so --once cannot finish; \
                       run without --once, set spec.state to stopped, or limit the source \
                       (datagen: iterations; change data capture: snapshot.mode=initial_only)";
        return Err(connector.reject(&["class"], message));
    }
    Ok(())
}

/// Returns a suggestion for each key that the built-in worker ignores, and that looks misspelt.
pub(crate) fn suggestions(connector: &Declared<ConnectorSpec>) -> Vec<ValidationError> {
    let problems = misspelt_keys(&PLUGINS, &effective_config(connector)).into_iter();
    problems.map(|problem| connector.reject(&["config", &problem.key], problem.message)).collect()
}

/// Returns the config for the worker, including class and task count. The file path is made
/// absolute because the worker does not know the manifest's location.
pub(crate) fn effective_config(connector: &Declared<ConnectorSpec>) -> BTreeMap<String, String> {
    let mut config = connector.spec.config.clone();
    config.insert("name".to_owned(), connector.name.clone());
    config.insert("connector.class".to_owned(), connector.spec.class.clone());
    config.insert("tasks.max".to_owned(), connector.spec.tasks_max.to_string());
    if let Some((_, path)) = file::role_and_path(connector) {
        config.insert("file".to_owned(), path.display().to_string());
    }
    config
}

/// Returns the resources that the connector's class declares, with paths as in the manifest.
pub(super) fn uses(connector: &Declared<ConnectorSpec>) -> Uses {
    let mut config = connector.spec.config.clone();
    config.insert("connector.class".to_owned(), connector.spec.class.clone());
    PLUGINS.uses(&config)
}

/// Returns the output topics known from the config.
pub(crate) fn outputs(connector: &Declared<ConnectorSpec>) -> Vec<String> {
    uses(connector).topics_written
}

/// Returns the input topics known from the config.
pub(crate) fn inputs(connector: &Declared<ConnectorSpec>) -> Vec<String> {
    read_topics(connector).into_iter().map(|(topic, _)| topic).collect()
}

/// Returns whether the inputs use a pattern or reference that only the worker can resolve.
pub(crate) fn has_unknown_inputs(connector: &Declared<ConnectorSpec>) -> bool {
    let config = &connector.spec.config;
    config.get("topics.regex").is_some_and(|pattern| !pattern.trim().is_empty())
        || config.get("topics").is_some_and(|topics| topics.contains("${"))
}

/// Returns whether the connector is a source, meaning that it reads no topics.
pub(crate) fn is_source(connector: &Declared<ConnectorSpec>) -> bool {
    !has_unknown_inputs(connector) && inputs(connector).is_empty()
}

fn read_topics(connector: &Declared<ConnectorSpec>) -> Vec<(String, crate::up::object::Location)> {
    let location = || connector.origin.at(&["spec", "config", "topics"]);
    let listed = connector.spec.config.get("topics").map_or_default(String::as_str);
    listed
        .split(',')
        .map(str::trim)
        .filter(|topic| !topic.is_empty() && !client::secret::is_reference(topic))
        .map(|topic| (topic.to_owned(), location()))
        .collect()
}

/// Returns the output topics, each located at its config key if there is one.
fn written_topics(
    connector: &Declared<ConnectorSpec>,
) -> Vec<(String, crate::up::object::Location)> {
    let with_location = |topic: String| {
        let keys = connector.spec.config.iter().filter(|(_, value)| value.trim() == topic);
        let key = keys.map(|(key, _)| key.as_str()).max_by_key(|key| key.contains("topic"));
        let path: Vec<&str> = ["spec", "config"].into_iter().chain(key).collect();
        (topic, connector.origin.at(&path))
    };
    outputs(connector).into_iter().map(with_location).collect()
}

/// Returns whether the source enables topic creation (KIP-158).
fn creates_topics(connector: &Declared<ConnectorSpec>) -> bool {
    connector.spec.config.keys().any(|key| key.starts_with("topic.creation."))
}

pub(crate) fn target(state: ConnectorState) -> TargetState {
    match state {
        ConnectorState::Running => TargetState::Started,
        ConnectorState::Paused => TargetState::Paused,
        ConnectorState::Stopped => TargetState::Stopped,
    }
}

fn with_data_problem(mut status: Status, current: &ActualConnector) -> Status {
    if let Some(problem) = &current.data_problem {
        status.detail = format!("{}; {problem}", status.detail);
        status.note = Some(format!("{}{problem}", status.note.unwrap_or_default()));
    }
    status
}

fn status(connector: &Declared<ConnectorSpec>, current: &ActualConnector) -> Status {
    if let Some(failure) = &current.failure {
        if failure.starts_with(TRYING_AGAIN) {
            return Status::reconciling(failure.clone());
        }
        let lacks_class =
            failure.contains("ClassNotFoundException") || failure.contains("NoClassDefFoundError");
        let remedy = if lacks_class {
            "check that the Connect's spec.plugins includes the plugin's dependencies, and that the plugin supports this Kafka version"
        } else {
            "correct the configuration, or fix the cause and restart it through Connect's REST API"
        };
        return Status::stalled(connector.reject(&[], format!("{failure}; {remedy}")));
    }
    let running = current.tasks.iter().filter(|state| *state == "RUNNING").count();
    match connector.spec.state {
        ConnectorState::Running
            if current.state == "RUNNING" && running > 0 && running == current.tasks.len() =>
        {
            if let Some(note) =
                current.note.clone().filter(|note| is_blocked(note) || is_starting(note))
            {
                return Status::reconciling(note);
            }
            let activity = current.note.as_ref().or(current.pending_work.as_ref());
            let activity = activity.map_or("caught up", String::as_str);
            let detail = format!("{} running, {activity}", count(running as u64, "task"));
            Status { note: current.note.clone(), ..Status::ready(detail) }
        }
        ConnectorState::Running => Status::reconciling(format!(
            "{running} of {} running",
            count(current.tasks.len() as u64, "task")
        )),
        ConnectorState::Paused => Status::ready("paused, as written"),
        ConnectorState::Stopped if current.state != "STOPPED" => Status::reconciling("stopping"),
        ConnectorState::Stopped => Status::ready("stopped, as written"),
    }
}
