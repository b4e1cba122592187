//! [`HdfsSinkTask`]: the interface that the worker calls.

use std::time::Instant;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{
    ConnectError, OpenedPartition, SinkOffsets, SinkRecord, SinkTask, SinkTaskContext,
    TopicPartition,
};
use futures_util::future::BoxFuture;

use super::running::RunningTask;
use super::writer::Writer;
use crate::settings::Settings;

#[derive(Default)]
pub(crate) struct HdfsSinkTask(Option<RunningTask>);

impl HdfsSinkTask {
    fn running(&mut self) -> Result<&mut RunningTask, ConnectError> {
        self.0.as_mut().ok_or_else(|| ConnectError::fatal("the task is not running"))
    }
}

impl SinkTask for HdfsSinkTask {
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let settings = Settings::new(config, |path| context.connector.file(path));
            let writer = Writer::new(settings.map_err(ConfigProblem::first)?);
            self.0 = Some(RunningTask::new(writer, context.errant));
            Ok(())
        })
    }

    fn open<'a>(
        &'a mut self,
        partitions: &'a [OpenedPartition],
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(async move { Ok(self.running()?.writer.open(partitions).await?) })
    }

    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move { Ok(self.running()?.put(records).await?) })
    }

    fn wakes_at(&self) -> Option<Instant> {
        self.0.as_ref()?.wakes_at()
    }

    fn wants_commit(&self) -> bool {
        self.0.as_ref().is_some_and(RunningTask::wants_commit)
    }

    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(async move { Ok(self.running()?.pre_commit(offsets).await?) })
    }

    fn close<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.running()?.close(partitions).await;
            Ok(())
        })
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.0 = None;
        Box::pin(std::future::ready(()))
    }
}
