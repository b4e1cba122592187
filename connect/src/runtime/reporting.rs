//! What a running task reports to its listener.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::sync::Mutex;

use super::event::{Epoch, TaskEvent, TaskListener, TopicUse};
use crate::providers::Hidden;
use connect_group::TaskId;

/// Reports of one run of a task.
#[derive(Clone, Debug)]
pub struct Reporter {
    pub(super) id: TaskId,
    epoch: Epoch,
    events: Arc<dyn TaskListener>,
    topic_tracking: bool,
    /// Locked until the event is sent, so that the last event has the last notes.
    pub(crate) notes: Arc<Mutex<Notes>>,
}

/// What the status says of a running task.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    stall: Option<String>,
    letters: Option<String>,
    own: Option<String>,
}

impl Reporter {
    pub fn new(
        id: TaskId,
        epoch: Epoch,
        events: Arc<dyn TaskListener>,
        topic_tracking: bool,
    ) -> Reporter {
        Reporter { id, epoch, events, topic_tracking, notes: Arc::default() }
    }

    async fn send(&self, event: TaskEvent) {
        self.events.report(event).await;
    }

    /// The task has started.
    pub async fn running(&self) {
        self.send(TaskEvent::Running { id: self.id.clone(), epoch: self.epoch }).await;
    }

    /// What the task waits for; sent when it changes.
    pub async fn note(&mut self, note: Option<String>) {
        let note = note.map(|note| Hidden::of_task().in_message(note));
        self.set_note(|notes| &mut notes.own, note).await;
    }

    /// That the task is stalled; sent when it changes.
    pub(super) async fn stalled(&self, note: Option<String>) {
        self.set_note(|notes| &mut notes.stall, note).await;
    }

    /// That records have no dead letter; it stays until the task ends.
    pub(super) async fn letters_missing(&self, note: String) {
        self.set_note(|notes| &mut notes.letters, Some(note)).await;
    }

    async fn set_note(&self, which: fn(&mut Notes) -> &mut Option<String>, note: Option<String>) {
        let mut notes = self.notes.lock().await;
        if *which(&mut notes) == note {
            return;
        }
        *which(&mut notes) = note;
        let all = notes.stall.iter().chain(&notes.letters).chain(&notes.own).cloned();
        let note = all.reduce(|first, next| format!("{first}; {next}"));
        self.send(TaskEvent::Note { id: self.id.clone(), epoch: self.epoch, note }).await;
    }

    /// As [`Reporter::topic_used`], at this moment.
    pub(super) async fn topic_used_now(&self, topic: &str) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.topic_used(topic, i64::try_from(now.as_millis()).unwrap_or(i64::MAX)).await;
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
