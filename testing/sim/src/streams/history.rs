//! [`History`]: in which order the state of each task has taken its input.

use protocol::Str;
use streams::simulation::replace_mark;
use streams::{Input, Task};

/// Topic and offset of every record that any worker has processed, with the one that its task had
/// processed before. A task's mark, which is committed with its state, is its last one.
#[derive(Default)]
pub(super) struct History(Vec<(Option<i64>, Str, i64)>);

impl History {
    pub(super) fn add(&mut self, task: &mut Task, input: Input) {
        let before = replace_mark(task, Some(self.0.len() as i64));
        self.0.push((before, input.topic, input.offset));
    }

    /// Takes the task's mark.
    pub(super) fn take(&self, task: &mut Task) -> Vec<(Str, i64)> {
        let (mut order, mut next) = (Vec::new(), replace_mark(task, None));
        while let Some((before, topic, offset)) = next.map(|index| &self.0[index as usize]) {
            order.push((topic.clone(), *offset));
            next = *before;
        }
        order.reverse();
        order
    }
}
