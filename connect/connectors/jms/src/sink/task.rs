//! A sink task, as the worker calls it.

use connect_api::config::Config;
use connect_api::{
    ConnectError, SinkOffsets, SinkRecord, SinkTask, SinkTaskContext, TopicPartition,
};
use futures_util::future::BoxFuture;

use super::progress::Progress;
use super::settings::Settings;
use super::writer::SinkWriter;
use crate::keys::KeyNames;

pub(super) struct JmsSinkTask {
    names: &'static KeyNames,
    running: Option<SinkWriter>,
}

impl JmsSinkTask {
    pub(super) fn new(names: &'static KeyNames) -> JmsSinkTask {
        JmsSinkTask { names, running: None }
    }
}

impl SinkTask for JmsSinkTask {
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let mut settings = Settings::new(self.names, config)?;
            settings.broker.load_stores(&context.connector)?;
            self.running = Some(SinkWriter {
                settings,
                errant: context.errant,
                producer: None,
                progress: Progress::default(),
            });
            Ok(())
        })
    }

    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async {
            self.running
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?
                .put(records)
                .await
        })
    }

    /// The broker has accepted whatever was put.
    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(std::future::ready(Ok(offsets.clone())))
    }

    fn close<'a>(
        &'a mut self,
        _partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        if let Some(running) = &mut self.running {
            running.progress = Progress::default();
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if let Some(producer) = self.running.take().and_then(|running| running.producer) {
                producer.close().await;
            }
        })
    }
}
