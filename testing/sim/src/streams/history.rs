//! The order in which each task applied its input to its state.

use protocol::Str;
use streams::simulation::replace_mark;
use streams::{Input, Task};

/// Topic and offset of every processed record, linked to its task's previous record. A task's mark,
/// committed with its state, refers to its last entry.
#[derive(Default)]
pub(super) struct History(Vec<(Option<i64>, Str, i64)>);

impl History {
    pub(super) fn add(&mut self, task: &mut Task, input: Input) {
        let before = replace_mark(task, Some(self.0.len() as i64));
        self.0.push((before, input.topic, input.offset));
    }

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
