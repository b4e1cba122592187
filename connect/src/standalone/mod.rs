//! Standalone mode, with no group or internal topics. Configurations and statuses are kept in
//! memory, and source offsets in a file.

mod java_map;
mod offset_file;

use std::path::Path;
use std::sync::Arc;

use client::{Client, Producer};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use self::offset_file::OffsetFile;
use crate::api::config::{ConfigDef, ConfigKey, ConfigType, Validator};
use crate::herder::cluster::Role;
use crate::herder::machine::Machine;
use crate::herder::service::Phase;
use crate::kafka::topic_log::Save;
use crate::kafka::{OffsetStore, TopicLog};
use crate::lifecycle::builder::{HerderBuilder, Running, Stores};
use crate::lifecycle::{self, Lifecycle};
use crate::tasks::overrides;
use crate::worker::{Mode, StartError, Worker, WorkerConfig, WorkerHandle};

pub use java_map::FormatError;
pub use offset_file::OffsetFileError;

/// Names of the two logs in metrics and messages.
const CONFIGS: &str = "(configurations)";
const OFFSETS: &str = "(offsets file)";

/// An error starting a standalone worker.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StandaloneError {
    #[error(transparent)]
    Offsets(#[from] OffsetFileError),
    #[error(transparent)]
    Worker(#[from] StartError),
}

/// Worker keys restricted in standalone mode, since the offset file is not transactional.
pub(crate) fn restrictions() -> ConfigDef {
    let disabled = Validator::Custom(|value| {
        let is_disabled = value.eq_ignore_ascii_case("disabled");
        if is_disabled { Ok(()) } else { Err("it needs distributed mode".to_owned()) }
    });
    ConfigDef::new().define(
        ConfigKey::optional("exactly.once.source.support", ConfigType::String).check(disabled),
    )
}

impl Worker {
    /// Starts a standalone worker with its source offsets in the file `offsets`; the group and the
    /// topics of `config` are not used. As after [`Worker::start_idle`], no connector runs before
    /// [`WorkerHandle::run_connectors`].
    ///
    /// # Errors
    /// As [`Worker::start`], and if the file is corrupt, unwritable or locked by another worker.
    pub async fn start_standalone(
        config: WorkerConfig,
        offsets: &Path,
    ) -> Result<WorkerHandle, StandaloneError> {
        let (_, problems) = restrictions().parse(&config.properties);
        if !problems.is_empty() {
            return Err(StartError::Properties(problems).into());
        }
        let path = offsets.to_owned();
        let opened = tokio::task::spawn_blocking(move || OffsetFile::open(&path)).await;
        let file =
            opened.map_err(|error| offset_file::io_error("open", offsets)(error.into()))??;
        Ok(Worker::launch(config, Mode::Standalone, |lifecycle, stop| run(lifecycle, file, stop))
            .await?)
    }
}

async fn run(lifecycle: Lifecycle, file: OffsetFile, stop: CancellationToken) {
    let client = lifecycle.client.clone();
    let producer = Producer::new(&client, overrides::patient_producer());
    let file = Arc::new(Mutex::new(file));
    if let Some(running) =
        stop.run_until_cancelled(start(&lifecycle, &client, &producer, &file)).await
    {
        lifecycle.phase.send_replace(Phase::Started(Arc::clone(&running.worker)));
        stop.cancelled().await;
        running.close().await;
    }
    lifecycle.phase.send_replace(Phase::Closed);
    lifecycle::close(&producer).await;
    file.lock().close();
}

async fn start(
    lifecycle: &Lifecycle,
    client: &Client,
    producer: &Producer,
    file: &Arc<Mutex<OffsetFile>>,
) -> Running {
    let cluster =
        lifecycle.retry_startup(|| async { client.admin().describe_cluster().await }).await;
    let builder = HerderBuilder::new(Machine::new(lifecycle.identity.worker_id()), Role::default());
    let saved = file.lock().records().collect();
    let file = Arc::clone(file);
    let save: Save =
        Arc::new(move |records| file.lock().write(records).map_err(std::io::Error::other));
    let stores = Stores {
        client: client.clone(),
        producer: producer.clone(),
        cluster_id: cluster.cluster_id.unwrap_or_default(),
        recovery_id: lifecycle.settings.recovery_id().map(str::to_owned),
        offsets: OffsetStore::local(OFFSETS, saved, save, builder.skipped.counter(OFFSETS)),
        configs: TopicLog::local(CONFIGS, builder.config_reader(CONFIGS), None),
        statuses: None,
    };
    builder.launch(lifecycle, stores)
}
