//! The connector, which gives every task the same configuration.

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask, Uses,
};

use crate::settings::{self, Settings};
use crate::state::{State, TASK_ID};
use crate::task::DatagenTask;

pub(crate) struct Datagen;

impl Connector for Datagen {
    fn config_def(&self) -> ConfigDef {
        settings::def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::read(config).and_then(|settings| settings.check()))
    }

    fn uses(&self, config: &Config) -> Uses {
        let topic = config.get(settings::TOPIC).map(|topic| topic.trim().to_owned());
        Uses { topics_written: topic.into_iter().collect(), ..Uses::default() }
    }

    fn file_keys(&self) -> &'static [&'static str] {
        &[settings::SCHEMA_FILE]
    }

    fn is_unbounded(&self, config: &Config) -> bool {
        // Validation reports an invalid count.
        let iterations = config.get(settings::ITERATIONS);
        iterations.is_none_or(|count| count.trim().parse().is_ok_and(|count: i64| count <= 0))
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.kafka.connect.datagen.DatagenTask"
    }
}

impl SourceConnector for Datagen {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::<DatagenTask>::default()
    }

    fn exactly_once_support(&self, _config: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Supported
    }

    fn alter_offsets(
        &self,
        _config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        for (partition, offset) in offsets {
            let Some(offset) = offset else { continue };
            if partition.len() != 1 || !partition.get(TASK_ID).is_some_and(|id| id.is_u64()) {
                return Err(ConnectError::fatal(r#"a partition must look like {"task.id":0}"#));
            }
            State::from_offset(offset)?;
        }
        Ok(())
    }
}
