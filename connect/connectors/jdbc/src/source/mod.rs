//! `io.confluent.connect.jdbc.JdbcSourceConnector`: rows of tables, or of a query, become records.
//!
//! ```text
//! connector: monitor ──tables──▶ task configurations
//! task:      reader ──for each querier──▶ find a bound ▶ wait for open work (barrier) ▶ read up to the bound ──batches──▶ poll
//! ```
//!
//! A *querier* reads one table or the query, and holds its position. A *plan* is its SQL and schema
//! for the columns that it has now.

mod barrier;
mod batch;
mod connection;
mod cursor;
mod ids;
mod keys;
mod live;
mod mapping;
mod monitor;
mod plan;
mod position;
mod querier;
mod reader;
mod row_source;
mod schedule;
mod selection;
mod settings;
mod task;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ConnectorContext, ExactlyOnceSupport, OffsetMap, SourceConnector,
    SourceTask, Uses,
};

use crate::table::TableName;
use monitor::Monitor;
use settings::Settings;

/// Shares the tables of a database among its tasks, and follows which tables there are.
#[derive(Debug, Default)]
pub struct JdbcSourceConnector {
    monitor: Option<Monitor>,
}

impl Connector for JdbcSourceConnector {
    fn config_def(&self) -> ConfigDef {
        keys::def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(config).and_then(|settings| live::check(&settings)))
    }

    fn uses(&self, config: &Config) -> Uses {
        let topics_written = match Settings::new(config) {
            Ok(settings) if settings.query.is_some() => vec![settings.topic(None)],
            Ok(settings) => settings
                .selection
                .explicit_tables()
                .iter()
                .map(|table| settings.topic(Some(table)))
                .collect(),
            Err(_) => Vec::new(),
        };
        Uses { topics_written, ..Uses::default() }
    }

    fn start(&mut self, context: ConnectorContext, config: &Config) -> Result<(), ConnectError> {
        let settings = Settings::new(config)?;
        self.monitor =
            settings.query.is_none().then(|| Monitor::start(settings, context)).transpose()?;
        Ok(())
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        let tables = self.monitor.as_ref().map_or_default(Monitor::tables);
        selection::check_topics(&tables)?;
        // Run one task even without tables, so that its status reports the wait.
        let tasks = tables.len().min(max_tasks as usize).max(1);
        let task_config = |task: usize| {
            let share: Vec<TableName> = tables.iter().skip(task).step_by(tasks).cloned().collect();
            let mut config = config.clone();
            config.insert(keys::TASK_TABLES.to_owned(), TableName::write_list(&share));
            config
        };
        Ok((0..tasks).map(task_config).collect())
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.jdbc.source.JdbcSourceTask"
    }

    fn stop(&mut self) {
        self.monitor = None;
    }
}

impl SourceConnector for JdbcSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::JdbcSourceTask::default())
    }

    /// Only an incrementing column gives each row a unique offset.
    fn exactly_once_support(&self, config: &Config) -> ExactlyOnceSupport {
        let unsupported = |reason: &str| ExactlyOnceSupport::Unsupported(reason.to_owned());
        match Settings::new(config) {
            Ok(settings) if settings.mode.incrementing => ExactlyOnceSupport::Supported,
            Ok(settings) if settings.mode.timestamp => unsupported(
                "rows with the same timestamp share an offset; use the mode timestamp+incrementing",
            ),
            Ok(_) => unsupported("the mode bulk has no offsets"),
            Err(_) => ExactlyOnceSupport::Unknown,
        }
    }

    fn alter_offsets(
        &self,
        _config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        offsets
            .iter()
            .try_for_each(|(partition, offset)| position::check(partition, offset.as_ref()))
    }
}
