//! Converts task events into state machine events.

use futures_util::future::BoxFuture;
use tokio::sync::mpsc;

use super::executor::Message;
use super::machine::Event;
use crate::tasks::event::{TaskEvent, TaskListener};

impl TaskListener for mpsc::Sender<Message> {
    fn report(&self, event: TaskEvent) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // Sending fails only after the worker has shut down.
            let _ = self.send(event.into()).await;
        })
    }
}

impl From<TaskEvent> for Message {
    fn from(event: TaskEvent) -> Message {
        Message::Event(match event {
            TaskEvent::Running { id, epoch } => Event::TaskRunning { id, epoch },
            TaskEvent::Failed { id, epoch, trace } => Event::TaskFailed { id, epoch, trace },
            TaskEvent::Stopped { id, epoch } => Event::TaskStopped { id, epoch },
            TaskEvent::Note { id, epoch, note } => Event::TaskNote { id, epoch, note },
            TaskEvent::TopicUsed(usage) => Event::TopicUsed(usage),
            TaskEvent::RestartDue { id } => Event::RestartTask { id },
        })
    }
}
