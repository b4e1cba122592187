//! The public items of [`crate::runtime`] whose types name the executor's channel, as release 0.1.0 has them. They are built on the
//! runtime and the herder. The runtime re-exports them under their paths, and uses none.

pub mod reporter;

use std::sync::Arc;

use connect_group::TaskId;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use self::reporter::Reporter;
use crate::herder::executor::Message;
use crate::runtime::event::{Epoch, TaskSpec};
use crate::runtime::owner::OnlyWorker;
use crate::runtime::progress::Progress;
use crate::runtime::shared::Shared;
use crate::runtime::sink_task::SinkParts;
use crate::runtime::source_task::SourceParts;
use crate::runtime::task::{TaskLaunch, supervise_for};

/// Everything that a source task runs with.
pub type SourceRun = SourceParts<Reporter>;

/// Everything that a sink task runs with.
pub type SinkRun = SinkParts<Reporter>;

/// What a task is started with that reports to an executor.
#[derive(Debug)]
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
pub async fn supervise(shared: Arc<Shared>, start: TaskStart) {
    let TaskStart { id, epoch, spec, paused, stop, progress, events } = start;
    let launch = TaskLaunch { id, epoch, spec, paused, stop, progress, events: Arc::new(events) };
    supervise_for(Arc::new(OnlyWorker), shared, launch).await;
}
