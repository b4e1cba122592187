//! The source connector, which restores topics from the files of an HDFS sink.
//!
//! Each file has a separate offset, so a file is read however late it appears.

mod offset;
mod reader;
mod settings;
mod task;

use std::path::PathBuf;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask,
};

use self::offset::FileOffset;
use self::settings::{SourceSettings, TASK, TASKS};
use crate::connector::{HdfsSinkConnector, check_blocking, to_key_messages};

/// Distributes the files among its tasks by their Kafka partition.
pub(crate) struct HdfsSourceConnector;

fn parse(config: &Config) -> Result<SourceSettings, Vec<ConfigProblem>> {
    SourceSettings::new(config, |path| PathBuf::from(path))
}

impl Connector for HdfsSourceConnector {
    fn config_def(&self) -> ConfigDef {
        settings::def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        to_key_messages(parse(config).err().unwrap_or_default())
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        to_key_messages(
            parse(config)
                .map_or_else(|problems| problems, |settings| check_blocking(&settings.files)),
        )
    }

    fn file_keys(&self) -> &'static [&'static str] {
        HdfsSinkConnector.file_keys()
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        let task_config = |task| {
            let task_keys = [(TASK, task), (TASKS, max_tasks)];
            let mut config = config.clone();
            config.extend(task_keys.map(|(key, number)| (key.to_owned(), number.to_string())));
            config
        };
        Ok((0..max_tasks).map(task_config).collect())
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.hdfs3.Hdfs3SourceTask"
    }
}

impl SourceConnector for HdfsSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::HdfsSourceTask::default())
    }

    fn exactly_once_support(&self, _: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Supported
    }

    fn alter_offsets(
        &self,
        _: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        let mut updates =
            offsets.iter().filter_map(|(file, offset)| Some((file, offset.as_ref()?)));
        Ok(updates.try_for_each(|(file, offset)| FileOffset::decode(file, offset).map(drop))?)
    }
}
