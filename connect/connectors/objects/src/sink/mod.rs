//! The sink connectors: records become files.
//!
//! ```text
//! task ▶ entry (directory; value, key, headers) ▶ files (open and closed ones of a Kafka partition) ▶ file
//!      ▶ partition: runs the steps of protocol ▶ staging ▶ pieces; bucket (the ledger); publish (the final objects) ▶ upload
//! ```

mod bucket;
mod entry;
mod file;
mod files;
mod headers;
mod keys;
mod live;
mod partition;
mod pieces;
mod protocol;
mod publish;
mod settings;
mod staging;
mod task;
#[cfg(test)]
mod tests;
mod upload;
mod writer;

use connect_api::config::{Config, ConfigDef};
use connect_api::{ConnectError, Connector, SinkConnector, SinkTask};
use object_stores::Cloud;

use self::settings::Settings;

#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectSinkConnector(pub(crate) Cloud);

impl Connector for ObjectSinkConnector {
    fn config_def(&self) -> ConfigDef {
        keys::def(self.0)
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        let problems = Settings::new(self.0, config).err().unwrap_or_default();
        problems.into_iter().map(|problem| (problem.key, problem.message)).collect()
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        let Ok(settings) = Settings::new(self.0, config) else { return self.validate(config) };
        settings.store.check_live(async |store| live::check(&*store, &settings).await)
    }

    fn file_keys(&self) -> &'static [&'static str] {
        self.0.file_keys()
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        match self.0 {
            Cloud::S3 => "io.confluent.connect.s3.S3SinkTask",
            Cloud::Gcs => "io.confluent.connect.gcs.GcsSinkTask",
            Cloud::Azure => "io.confluent.connect.azure.blob.AzureBlobStorageSinkTask",
        }
    }
}

impl SinkConnector for ObjectSinkConnector {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(task::ObjectSinkTask { cloud: self.0, writer: None })
    }
}
