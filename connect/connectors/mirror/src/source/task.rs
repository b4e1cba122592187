//! The `SourceTask` implementation of the replication connectors.

use connect_api::config::Config;
use connect_api::{ConnectError, Gauge, SourceBatch, SourceRecord, SourceTask, SourceTaskContext};
use futures_util::future::BoxFuture;

use super::Dialect;
use super::running::RunningTask;

pub(super) struct ReplicationTask {
    dialect: Dialect,
    running: Option<RunningTask>,
}

impl ReplicationTask {
    pub(super) fn new(dialect: Dialect) -> ReplicationTask {
        ReplicationTask { dialect, running: None }
    }
}

impl SourceTask for ReplicationTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.running = Some(RunningTask::start(self.dialect, &context, config).await?);
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async { self.poll_batches().await.map(SourceBatch::flatten) })
    }

    fn poll_batches(&mut self) -> BoxFuture<'_, Result<Vec<SourceBatch>, ConnectError>> {
        Box::pin(async {
            let running = self.running.as_mut();
            running.ok_or_else(|| ConnectError::fatal("the task has not started"))?.poll().await
        })
    }

    fn wants_acknowledgements(&self) -> bool {
        true
    }

    fn acknowledged(&mut self, offsets: &[Option<i64>]) {
        self.running.iter_mut().for_each(|running| running.replicator.acknowledge(offsets));
    }

    fn gauges(&self) -> Vec<Gauge> {
        self.running.as_ref().map_or_default(RunningTask::gauges)
    }

    fn is_waiting_for_source(&self) -> bool {
        self.running.as_ref().is_some_and(RunningTask::is_waiting)
    }

    fn note(&self) -> Option<String> {
        self.running.as_ref()?.note()
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let Some(RunningTask { replicator, .. }) = self.running.take() else { return };
            if let Some(committer) = replicator.committer {
                committer.stop().await;
            }
            if let Some(syncs) = replicator.syncs {
                syncs.stop().await;
            }
        })
    }
}
