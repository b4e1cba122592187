//! Deprecated items of release 0.1, re-exported at their original paths. The worker uses none.

#![allow(deprecated)]

#[deprecated(since = "0.2.0", note = "use `connect::runtime::reporting`")]
pub mod reporter;

use std::sync::Arc;

use connect_group::TaskId;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use self::reporter::Reporter;
use crate::herder::executor::Message;
use crate::tasks::event::{Epoch, TaskSpec};
use crate::tasks::owner::OnlyWorker;
use crate::tasks::progress::Progress;
use crate::tasks::shared::Shared;
use crate::tasks::sink_task::SinkParts;
use crate::tasks::source_task::SourceParts;
use crate::tasks::task::{TaskLaunch, supervise_for};

/// The components of a running source task.
#[deprecated(since = "0.2.0", note = "use `connect::runtime::source_task::SourceParts`")]
pub type SourceRun = SourceParts<Reporter>;

/// The components of a running sink task.
#[deprecated(since = "0.2.0", note = "use `connect::runtime::sink_task::SinkParts`")]
pub type SinkRun = SinkParts<Reporter>;

/// Start parameters of a task that reports to an executor.
#[derive(Debug)]
#[deprecated(since = "0.2.0", note = "use `connect::runtime::task::TaskLaunch`")]
pub struct TaskStart {
    pub id: TaskId,
    pub epoch: Epoch,
    pub spec: TaskSpec,
    pub paused: watch::Receiver<bool>,
    pub stop: CancellationToken,
    pub progress: Arc<Progress>,
    pub events: mpsc::Sender<Message>,
}

/// As [`supervise_for`], for a task that no other worker can run.
#[deprecated(since = "0.2.0", note = "use `connect::runtime::task::supervise_for`")]
pub async fn supervise(shared: Arc<Shared>, start: TaskStart) {
    let TaskStart { id, epoch, spec, paused, stop, progress, events } = start;
    let launch = TaskLaunch { id, epoch, spec, paused, stop, progress, events: Arc::new(events) };
    supervise_for(Arc::new(OnlyWorker), shared, launch).await;
}
