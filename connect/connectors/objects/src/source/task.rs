//! The source task. The reader runs in the background, which makes polling cancel safe.

use std::sync::Arc;
use std::time::Duration;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{ConnectError, SourceRecord, SourceTask, SourceTaskContext, data_problem};
use futures_util::future::BoxFuture;
use object_stores::Cloud;
use tokio::sync::{mpsc, watch};
use tokio_util::task::AbortOnDropHandle;

use super::batch::Batcher;
use super::client::StoreClient;
use super::keys;
use super::offsets::{LIMITS, Offsets};
use super::reader::{Reader, Status};
use super::settings::Settings;

const POLL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct ObjectSourceTask {
    cloud: Cloud,
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    batches: mpsc::Receiver<Vec<SourceRecord>>,
    status: watch::Receiver<Status>,
    reader: AbortOnDropHandle<Result<!, ConnectError>>,
}

impl ObjectSourceTask {
    pub(super) fn new(cloud: Cloud) -> ObjectSourceTask {
        ObjectSourceTask { cloud, running: None }
    }

    pub(super) fn run(&mut self, client: StoreClient, settings: Settings, offsets: Offsets) {
        let ((out, batches), (status_sender, status)) =
            (mpsc::channel(1), watch::channel(Status::Reading));
        let batcher = Batcher::new(settings.batch_size, out);
        let settings = Arc::new(settings);
        let reader = Reader { settings, client, offsets, batches: batcher, status: status_sender };
        let reader = AbortOnDropHandle::new(tokio::spawn(data_problem::inherit(reader.run())));
        self.running = Some(Running { batches, status, reader });
    }

    fn status(&self) -> Status {
        self.running.as_ref().map_or(Status::Reading, |running| running.status.borrow().clone())
    }
}

impl SourceTask for ObjectSourceTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let settings = Settings::new(self.cloud, config).map_err(ConfigProblem::first)?;
            let store = self.cloud.parse(config).map_err(ConfigProblem::first)?;
            let client = StoreClient(store.open(&context.connector)?);
            self.run(client, settings, Offsets::new(context.offsets, LIMITS));
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async move {
            let running = self
                .running
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?;
            match tokio::time::timeout(POLL, running.batches.recv()).await {
                Err(_) => Ok(Vec::new()),
                Ok(Some(batch)) => Ok(batch),
                Ok(None) => {
                    let result = (&mut running.reader).await;
                    self.running = None;
                    let join_error =
                        |error| ConnectError::fatal(format!("the reader failed: {error}"));
                    let Err(error) = result.map_err(join_error)?;
                    Err(error)
                }
            }
        })
    }

    fn at_end(&self) -> bool {
        // Order matters: the reader sends its last batch before reporting the end.
        matches!(self.status(), Status::AtEnd | Status::NoFiles(_))
            && self.running.as_ref().is_some_and(|running| running.batches.is_empty())
    }

    fn is_waiting_for_source(&self) -> bool {
        matches!(self.status(), Status::Failing(_))
    }

    fn note(&self) -> Option<String> {
        match self.status() {
            Status::NoFiles(note) | Status::Failing(note) => Some(note),
            Status::Full => Some(format!(
                "waits until some of the {} files that it remembers are old enough to be forgotten; lower {} or raise tasks.max",
                LIMITS.max_per_task,
                keys::MAX_UPLOAD
            )),
            Status::Reading | Status::AtEnd => None,
        }
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.running = None;
        Box::pin(std::future::ready(()))
    }
}
