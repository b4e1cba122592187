//! The source task. The reader runs separately, which makes polling cancel safe.

use std::time::Duration;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{ConnectError, SourceRecord, SourceTask, SourceTaskContext};
use futures_util::future::BoxFuture;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

use super::reader::{Event, Reader};
use super::settings::SourceSettings;
use crate::error::SinkError;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct HdfsSourceTask {
    reader: Option<(mpsc::Receiver<Event>, AbortOnDropHandle<()>)>,
    is_at_end: bool,
    note: Option<String>,
}

impl SourceTask for HdfsSourceTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let settings = SourceSettings::new(config, |path| context.connector.file(path))
                .map_err(ConfigProblem::first)?;
            let (sender, events) = mpsc::channel(1);
            let reader = tokio::spawn(Reader::new(settings, context.offsets, sender).run());
            self.reader = Some((events, AbortOnDropHandle::new(reader)));
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async move {
            let stopped = || ConnectError::fatal("the task's reader is not running");
            let (events, _) = self.reader.as_mut().ok_or_else(stopped)?;
            let mut records = Vec::new();
            if let Ok(event) = tokio::time::timeout(POLL_TIMEOUT, events.recv()).await {
                (self.is_at_end, self.note) = match event.ok_or_else(stopped)? {
                    Event::Records(batch) => {
                        records = batch;
                        (false, None)
                    }
                    Event::End(note) => (true, note),
                    Event::Failed(SinkError::Fatal(reason)) => {
                        return Err(ConnectError::Fatal(reason));
                    }
                    Event::Failed(error) => (false, Some(format!("{error}; retrying"))),
                };
            }
            Ok(records)
        })
    }

    fn at_end(&self) -> bool {
        self.is_at_end
    }

    fn is_waiting_for_source(&self) -> bool {
        !self.is_at_end && self.note.is_some()
    }

    fn note(&self) -> Option<String> {
        self.note.clone()
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.reader = None;
        Box::pin(std::future::ready(()))
    }
}
