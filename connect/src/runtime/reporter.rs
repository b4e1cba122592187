//! What a running task reports to the herder.

use tokio::sync::mpsc;

use super::event::{Epoch, TaskEvent, TopicUse};
use crate::Message;
use crate::providers::Hidden;
use connect_group::TaskId;

/// Reports of one run of a task.
#[derive(Debug)]
pub struct Reporter {
    pub id: TaskId,
    pub epoch: Epoch,
    pub events: mpsc::Sender<Message>,
    pub topic_tracking: bool,
    noted: Option<String>,
}

impl Reporter {
    pub fn new(
        id: TaskId,
        epoch: Epoch,
        events: mpsc::Sender<Message>,
        topic_tracking: bool,
    ) -> Reporter {
        Reporter { id, epoch, events, topic_tracking, noted: None }
    }

    async fn send(&self, event: TaskEvent) {
        // Nobody listens any more only when the worker is gone, and then nobody needs to know.
        let _ = self.events.send(event.into()).await;
    }

    /// The task has started.
    pub async fn running(&self) {
        self.send(TaskEvent::Running { id: self.id.clone(), epoch: self.epoch }).await;
    }

    /// What the task waits for; sent when it changes.
    pub async fn note(&mut self, note: Option<String>) {
        if self.noted != note {
            self.noted.clone_from(&note);
            let note = note.map(|note| Hidden::of_task().in_message(note));
            self.send(TaskEvent::Note { id: self.id.clone(), epoch: self.epoch, note }).await;
        }
    }

    /// The task uses a topic for the first time.
    pub async fn topic_used(&self, topic: &str, discovered_ms: i64) {
        if self.topic_tracking {
            self.send(TaskEvent::TopicUsed(TopicUse {
                topic: topic.to_owned(),
                connector: self.id.connector.clone(),
                task: self.id.task,
                discovered_ms,
            }))
            .await;
        }
    }
}
