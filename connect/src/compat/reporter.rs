//! Task reporting to an executor.

use std::sync::Arc;

use connect_group::TaskId;
use tokio::sync::{Mutex, mpsc};

use crate::herder::executor::Message;
use crate::tasks::event::Epoch;
use crate::tasks::reporting::{self, Notes};

/// The reporter for one run of a task.
#[derive(Clone, Debug)]
pub struct Reporter {
    pub id: TaskId,
    pub epoch: Epoch,
    pub events: mpsc::Sender<Message>,
    pub topic_tracking: bool,
    notes: Arc<Mutex<Notes>>,
}

impl Reporter {
    pub fn new(
        id: TaskId,
        epoch: Epoch,
        events: mpsc::Sender<Message>,
        topic_tracking: bool,
    ) -> Reporter {
        Reporter { id, epoch, events, topic_tracking, notes: Arc::default() }
    }

    /// Reports that the task has started.
    pub async fn running(&self) {
        reporting::Reporter::from(self.clone()).running().await;
    }

    /// Reports what the task is waiting for, if it changed.
    pub async fn note(&mut self, note: Option<String>) {
        reporting::Reporter::from(self.clone()).note(note).await;
    }

    /// Reports the task's first use of a topic.
    pub async fn topic_used(&self, topic: &str, discovered_ms: i64) {
        reporting::Reporter::from(self.clone()).topic_used(topic, discovered_ms).await;
    }
}

impl From<Reporter> for reporting::Reporter {
    fn from(Reporter { id, epoch, events, topic_tracking, notes }: Reporter) -> Self {
        let mut reporter = Self::new(id, epoch, Arc::new(events), topic_tracking);
        reporter.notes = notes;
        reporter
    }
}
