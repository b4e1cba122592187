//! Checks that a connector's configuration is defined, documented and validated.

use connect_api::Connector;
use connect_api::config::Config;

/// Checks a connector's user-facing definition and returns its task configurations.
pub(crate) fn check(connector: &dyn Connector, config: &Config, max_tasks: u32) -> Vec<Config> {
    let def = connector.config_def();
    for key in def.keys() {
        assert!(!key.documentation.trim().is_empty(), "the key {} is undocumented", key.name);
    }
    let (_, problems) = def.parse(config);
    assert!(problems.is_empty(), "the test configuration was rejected: {problems:?}");
    let problems = connector.validate(config);
    assert!(problems.is_empty(), "the test configuration was rejected: {problems:?}");
    for key in def.keys().iter().filter(|key| key.default.is_none()) {
        let mut incomplete = config.clone();
        incomplete.remove(&key.name);
        let (_, problems) = def.parse(&incomplete);
        let is_reported = problems.iter().any(|problem| problem.key == key.name);
        assert!(is_reported, "a configuration without the required key {} is accepted", key.name);
    }
    let tasks = connector.task_configs(config, max_tasks);
    let tasks =
        tasks.unwrap_or_else(|error| panic!("failed to generate task configurations: {error}"));
    assert!(
        tasks.len() <= max_tasks as usize,
        "{} tasks exceed the limit of {max_tasks}",
        tasks.len()
    );
    assert!(!tasks.is_empty(), "the connector generated no task configurations");
    tasks
}
