//! The sink. A `put` pipelines its messages and returns when the broker has accepted all.

mod format;
mod progress;
mod settings;
mod task;
#[cfg(test)]
mod tests;
mod writer;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{ConnectError, Connector, SinkConnector, SinkTask};

use crate::keys::{FILES, KeyNames};
use settings::Settings;

pub(crate) struct JmsSinkConnector(pub(crate) &'static KeyNames);

impl Connector for JmsSinkConnector {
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

    fn file_keys(&self) -> &'static [&'static str] {
        FILES
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.jms.JmsSinkTask"
    }
}

impl SinkConnector for JmsSinkConnector {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(task::JmsSinkTask::new(self.0))
    }
}
