//! Turns what tasks report into events of the herder's machine.

use super::executor::Message;
use super::machine::Event;
use crate::runtime::event::TaskEvent;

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
