//! The source task. The reader runs separately, so polls are cancel safe and the server gets
//! replies while the task is paused.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use connect_api::config::Config;
use connect_api::{
    ConnectError, OffsetMap, OffsetReader, SourceBatch, SourceRecord, SourceTask,
    SourceTaskContext, TopicHistory, data_problem,
};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio_util::task::AbortOnDropHandle;

use crate::error::CdcError;
use crate::output::Output;
use crate::position::{OffsetError, Position};
use crate::reader;
use crate::settings::{DatabaseKind, Settings, SnapshotMode};

const POLL: Duration = Duration::from_millis(100);

/// The subject of a warning. Each has at most one warning at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WarningKind {
    Coverage,
    HeartbeatQuery,
    Signal,
    SignalTopic,
    Chunk,
    OldSnapshot,
}

/// State shared by the task and its reader.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    offsets: Arc<dyn OffsetReader>,
    pub(crate) topic_history: Option<Arc<dyn TopicHistory>>,
    has_committed: AtomicBool,
    /// Reason that the reader is waiting.
    note: Mutex<Option<String>>,
    /// Problems that do not stop the reader.
    warnings: Mutex<BTreeMap<WarningKind, String>>,
    /// Tells the reader that a chunk or a signal has arrived.
    pub(crate) wake: Notify,
}

impl Shared {
    pub(crate) fn new(settings: Settings, offsets: Arc<dyn OffsetReader>) -> Shared {
        Shared {
            settings,
            offsets,
            topic_history: None,
            has_committed: AtomicBool::new(false),
            note: Mutex::new(None),
            warnings: Mutex::default(),
            wake: Notify::new(),
        }
    }

    pub(crate) fn stored(&self) -> Result<Option<Position>, OffsetError> {
        let offset = self.stored_offset(&self.settings.partition());
        offset.map(|offset| Position::read(self.settings.database_kind, &offset)).transpose()
    }

    pub(crate) fn stored_offset(&self, partition: &OffsetMap) -> Option<OffsetMap> {
        self.offsets.offset(partition)
    }

    /// Returns the committed position, once the worker has committed one for this task.
    pub(crate) fn committed(&self) -> Option<Position> {
        self.has_committed.load(Ordering::Relaxed).then(|| self.stored().ok()?)?
    }

    pub(crate) fn set_note(&self, note: Option<String>) {
        *self.note.lock() = note;
    }

    /// Sets or clears a warning in the task's status, and logs it if it is new.
    pub(crate) fn set_warning(&self, kind: WarningKind, warning: Option<String>) {
        let mut warnings = self.warnings.lock();
        let previous = warnings.remove(&kind);
        if let Some(warning) = warning {
            if previous.as_ref() != Some(&warning) {
                tracing::warn!(prefix = self.settings.prefix, "{warning}");
            }
            warnings.insert(kind, warning);
        }
    }

    pub(crate) fn has_warning(&self, kind: WarningKind) -> bool {
        self.warnings.lock().contains_key(&kind)
    }

    fn status(&self) -> Option<String> {
        let note = self.note.lock().clone();
        note.into_iter()
            .chain(self.warnings.lock().values().cloned())
            .reduce(|joined, next| format!("{joined}; {next}"))
    }

    pub(crate) fn has_note(&self) -> bool {
        self.note.lock().is_some()
    }
}

#[derive(Debug)]
pub(crate) struct CdcTask {
    database_kind: DatabaseKind,
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    shared: Arc<Shared>,
    batches: mpsc::Receiver<Vec<SourceBatch>>,
    /// None when it has ended.
    reader: Option<AbortOnDropHandle<Result<(), CdcError>>>,
}

impl CdcTask {
    pub(crate) fn new(database_kind: DatabaseKind) -> CdcTask {
        CdcTask { database_kind, running: None }
    }
}

impl SourceTask for CdcTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let mut settings = Settings::new(self.database_kind, config)?;
            for file in settings.server.files_mut() {
                *file = context.connector.file(&file.to_string_lossy());
            }
            let topic_history = context.connector.topic_history().cloned();
            let shared =
                Arc::new(Shared { topic_history, ..Shared::new(settings, context.offsets) });
            let position = shared.stored()?;
            if position.is_none() && shared.settings.snapshot == SnapshotMode::Recovery {
                return Err(ConnectError::fatal(
                    "snapshot.mode=recovery needs a stored offset, and there is none; use initial or no_data",
                ));
            }
            let offset = shared.stored_offset(&shared.settings.partition());
            if offset.is_some_and(|offset| offset.contains_key("incremental_snapshot_collections"))
            {
                let warning =
                    "Debezium's incremental snapshot is unfinished; send its signal again";
                data_problem::report("SnapshotIncomplete", &shared.settings.prefix, warning);
            }
            let (sender, batches) = mpsc::channel(1);
            let (output, channels) = Output::new(Arc::clone(&shared), position, sender);
            let reader = data_problem::inherit(reader::run(output, channels));
            let reader = Some(AbortOnDropHandle::new(tokio::spawn(reader)));
            self.running = Some(Running { shared, batches, reader });
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async { self.poll_batches().await.map(SourceBatch::flatten) })
    }

    fn poll_batches(&mut self) -> BoxFuture<'_, Result<Vec<SourceBatch>, ConnectError>> {
        Box::pin(async move {
            let running = self
                .running
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?;
            match (tokio::time::timeout(POLL, running.batches.recv()).await, &mut running.reader) {
                (Ok(Some(batch)), _) => return Ok(batch),
                (Ok(None), Some(reader)) => {
                    let result = reader
                        .await
                        .map_err(|error| CdcError::Fatal(format!("the reader failed: {error}")));
                    running.reader = None;
                    result.flatten().map_err(|failure| ConnectError::fatal(failure.to_string()))?;
                }
                (Ok(None), None) => tokio::time::sleep(POLL).await,
                (Err(_), _) => {}
            }
            Ok(Vec::new())
        })
    }

    fn committed(&mut self) -> BoxFuture<'_, Result<(), ConnectError>> {
        if let Some(running) = &self.running {
            running.shared.has_committed.store(true, Ordering::Relaxed);
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn at_end(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.reader.is_none())
    }

    fn is_waiting_for_source(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.shared.has_note())
    }

    fn note(&self) -> Option<String> {
        self.running.as_ref()?.shared.status()
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.running = None;
        Box::pin(std::future::ready(()))
    }
}
