//! The source connectors: files become records.
//!
//! ```text
//! reader: schedule ▶ listing ──queue of due files──▶ file ──records──▶ batches ──▶ task's poll
//!                       ▲                              │
//!                       └────────── offsets ◀──────────┘
//! ```
//!
//! A *stream* is a target topic or partition and the files routed to it. See `position` and
//! `recent` for its offset.

mod batch;
mod client;
mod error;
mod file;
mod keys;
mod listed;
mod listing;
mod offsets;
mod partitions;
mod position;
mod reader;
mod recent;
mod rules;
mod schedule;
mod selection;
mod settings;
mod task;
#[cfg(test)]
mod tests;
mod tracked;
mod value_reader;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask, Uses,
};
use connect_file_formats::FileFormat;
use futures_util::StreamExt;
use object_stores::Cloud;

use self::client::StoreClient;
use self::settings::Settings;

/// Shares the partitions of a backup, or the topics of `topic.regex.list`, among its tasks.
#[derive(Debug)]
pub(crate) struct ObjectSourceConnector(pub(crate) Cloud);

impl Connector for ObjectSourceConnector {
    fn config_def(&self) -> ConfigDef {
        let formats = FileFormat::config_def(None).extend(FileFormat::gzip_config_def());
        self.0.config_def().extend(keys::def(self.0)).extend(formats)
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        let problems = [self.0.parse(config).err(), Settings::new(self.0, config).err()];
        problems
            .into_iter()
            .flatten()
            .flatten()
            .map(|problem| (problem.key, problem.message))
            .collect()
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        let (Ok(store), Ok(settings)) = (self.0.parse(config), Settings::new(self.0, config))
        else {
            return self.validate(config);
        };
        store.check_live(async |store| {
            let first = StoreClient(store).list(&settings.selection.dir).next().await;
            first.transpose().map(drop).map_err(|error| ConnectError::fatal(error.to_string()))
        })
    }

    fn file_keys(&self) -> &'static [&'static str] {
        self.0.file_keys()
    }

    fn uses(&self, config: &Config) -> Uses {
        let settings = Settings::new(self.0, config).ok();
        let topics = settings.as_ref().and_then(|settings| settings.selection.topics());
        let topics_written = topics.into_iter().flatten().map(ToString::to_string).collect();
        Uses { topics_written, ..Uses::default() }
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        let settings = Settings::new(self.0, config).map_err(ConfigProblem::first)?;
        let max = settings.selection.topics().map_or(usize::MAX, <[_]>::len);
        let tasks = max.min(max_tasks as usize);
        let task_config = |task: usize| {
            let task_keys = [(keys::TASK, task), (keys::TASKS, tasks)];
            let mut config = config.clone();
            config.extend(task_keys.map(|(key, number)| (key.to_owned(), number.to_string())));
            config
        };
        Ok((0..tasks).map(task_config).collect())
    }

    fn task_class(&self) -> &'static str {
        match self.0 {
            Cloud::S3 => "io.confluent.connect.s3.source.S3SourceTask",
            Cloud::Gcs => "io.confluent.connect.gcs.GcsSourceTask",
            Cloud::Azure => "io.confluent.connect.azure.blob.storage.AzureBlobStorageSourceTask",
        }
    }
}

impl SourceConnector for ObjectSourceConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(task::ObjectSourceTask::new(self.0))
    }

    fn exactly_once_support(&self, _config: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Supported
    }

    fn alter_offsets(
        &self,
        _config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        let mut updates =
            offsets.iter().filter_map(|(partition, offset)| Some((partition, offset.as_ref()?)));
        updates.try_for_each(|(partition, offset)| partitions::check(partition, offset))
    }
}
