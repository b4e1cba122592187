//! `io.confluent.connect.jdbc.JdbcSinkConnector`: records become rows.
//!
//! ```text
//! task (retries) ▶ writer: record ▶ layout (which fields) ▶ catalog (the table, created or evolved) ▶ change
//!                          changes ▶ statements ▶ one transaction; halves of it where a row is rejected
//! ```

mod catalog;
mod debezium;
mod field;
mod keys;
mod layout;
mod settings;
mod statements;
mod task;
mod truncates;
mod unavailable;
mod view_table;
mod writer;
mod writer_comment;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{ConnectError, Connector, SinkConnector, SinkTask};

use crate::error::DbError;
use crate::keys::URL;
pub(crate) use debezium::DebeziumSinkConnector;
use settings::Settings;

/// Writes records to tables, using the maximum number of tasks.
#[derive(Clone, Copy, Debug)]
pub struct JdbcSinkConnector;

impl Connector for JdbcSinkConnector {
    fn config_def(&self) -> ConfigDef {
        keys::def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(
            Settings::new(config).and_then(|settings| check_live(&settings, config)),
        )
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.jdbc.sink.JdbcSinkTask"
    }
}

impl SinkConnector for JdbcSinkConnector {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(task::JdbcSinkTask::new(Settings::new))
    }
}

/// Checks the credentials, and that tables the connector must not create exist.
fn check_live(settings: &Settings, config: &Config) -> Result<(), ConfigProblem> {
    // A transformation may give a record any topic.
    let is_routed = config.get("transforms").is_some_and(|names| !names.trim().is_empty());
    let topics = config.get("topics").filter(|_| !is_routed && !settings.auto_create);
    let topics = topics
        .iter()
        .flat_map(|topics| topics.split(','))
        .map(str::trim)
        .filter(|topic| !topic.is_empty());
    let names = topics.filter_map(|topic| match &settings.events {
        Some(events) => events.table(topic, None).ok(),
        None => Some(topic.to_owned()),
    });
    let tables: Result<Vec<_>, _> = names.map(|name| settings.table(&name)).collect();
    let tables =
        tables.map_err(|error| ConfigProblem::invalid(settings.key(keys::TABLE), error))?;
    let checked = settings.database.query_once(async |session| {
        for table in &tables {
            catalog::columns(settings, session, table).await?;
        }
        Ok(())
    });
    checked.map_err(|failure| {
        ConfigProblem::invalid(
            if let DbError::NoTable(_) = failure { settings.key(keys::TABLE) } else { URL },
            failure,
        )
    })
}
