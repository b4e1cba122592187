use std::collections::HashMap;

use protocol::Str;

use crate::coordinator::WriteId;

/// Consumer, streams or share group requests that are waiting for a commit.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// Pending requests per member. They block later requests on the same connection.
    waiting: HashMap<Str, usize>,
    /// The group's most recent write.
    pub(crate) last_write: Option<WriteId>,
}

impl Pending {
    pub(crate) fn wait(&mut self, id: &Str) {
        *self.waiting.entry(id.clone()).or_default() += 1;
    }

    /// Marks a request as complete. Call this on both success and failure.
    pub(crate) fn complete(&mut self, id: &str) {
        if let Some(waiting) = self.waiting.get_mut(id) {
            *waiting -= 1;
            if *waiting == 0 {
                self.waiting.remove(id);
            }
        }
    }

    pub(crate) fn waits(&self, id: &str) -> bool {
        self.waiting.contains_key(id)
    }
}
