//! The source: messages become records. The broker keeps the position, so records have no offsets.
//!
//! ```text
//! broker ▶ receiver task (one for each connection) ▶ task ▶ record ▶ worker ▶ Kafka
//! broker ◀ receiver task ◀ ack_tracker (which connection a record came on) ◀ task ◀ worker
//! ```

mod ack_tracker;
mod receiver_task;
mod record;
mod settings;
mod task;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask, Uses,
};

use crate::keys::{FILES, KeyNames};
use settings::Settings;

pub(crate) struct JmsSourceConnector(pub(crate) &'static KeyNames);

impl Connector for JmsSourceConnector {
    fn config_def(&self) -> ConfigDef {
        settings::def(self.0)
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(self.0, config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(
            Settings::new(self.0, config).and_then(|settings| settings.broker.check()),
        )
    }

    fn uses(&self, config: &Config) -> Uses {
        let topic = Settings::new(self.0, config).map(|settings| settings.topic.into());
        Uses { topics_written: topic.into_iter().collect(), ..Uses::default() }
    }

    fn file_keys(&self) -> &'static [&'static str] {
        FILES
    }

    fn is_unbounded(&self, _config: &Config) -> bool {
        true
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        let tasks =
            if Settings::new(self.0, config)?.supports_multiple_tasks() { max_tasks } else { 1 };
        Ok(vec![config.clone(); tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.jms.JmsSourceTask"
    }
}

impl SourceConnector for JmsSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::JmsSourceTask::new(self.0))
    }

    fn exactly_once_support(&self, _config: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Unsupported(
            "a JMS broker redelivers unacknowledged messages".to_owned(),
        )
    }

    fn alter_offsets(
        &self,
        _config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        if offsets.iter().any(|(_, offset)| offset.is_some()) {
            return Err(ConnectError::fatal(
                "this connector has no offsets: the JMS broker keeps its position",
            ));
        }
        Ok(())
    }
}
