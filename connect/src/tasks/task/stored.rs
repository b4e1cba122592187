//! Keys that earlier releases ignored. Connectors stored with invalid values for them must keep
//! running, although new configurations are rejected.

use connect_group::TaskId;

use crate::api::config::Config;
use crate::definitions::connector::{
    DLQ_CONTEXT_HEADERS, DLQ_REPLICATION_FACTOR, OFFSETS_TOPIC, TOPICS, TOPICS_REGEX,
    TRANSACTION_BOUNDARY, TRANSACTION_INTERVAL_MS, source_def,
};
use crate::plugins::PluginKind;
use crate::settings::WorkerSettings;
use crate::tasks::source_offsets;

/// Returns the configuration with invalid values of these keys removed.
pub(super) fn usable_config(
    worker: &WorkerSettings,
    id: &TaskId,
    kind: PluginKind,
    config: &Config,
) -> Config {
    let unusable = match kind {
        PluginKind::Sink => sink_keys(config),
        _ => source_keys(worker, config),
    };
    let mut config = config.clone();
    for key in unusable {
        tracing::warn!(task = %id, key, "the value of this key is not valid and is ignored");
        config.remove(&key);
    }
    config
}

fn sink_keys(config: &Config) -> Vec<String> {
    let is_set = |key| config.get(key).is_some_and(|value| !value.trim().is_empty());
    Vec::from_iter((is_set(TOPICS) && is_set(TOPICS_REGEX)).then(|| TOPICS_REGEX.to_owned()))
}

/// With exactly-once support, the worker never guesses the offset topic or transaction boundary.
fn source_keys(worker: &WorkerSettings, config: &Config) -> Vec<String> {
    let may_be_ignored = |key: &String| match key.as_str() {
        DLQ_REPLICATION_FACTOR | DLQ_CONTEXT_HEADERS => true,
        TRANSACTION_BOUNDARY | TRANSACTION_INTERVAL_MS | OFFSETS_TOPIC => {
            !worker.tasks.exactly_once
        }
        _ => false,
    };
    let problems = source_def().parse(config).1.into_iter();
    let problems = problems.chain(source_offsets::configured_topic(worker, config).err());
    problems.map(|problem| problem.key).filter(may_be_ignored).collect()
}
