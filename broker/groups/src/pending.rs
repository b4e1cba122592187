use std::collections::HashMap;

use protocol::Str;

use crate::coordinator::WriteId;

/// The requests of a consumer group's or a streams group's members that wait for their records.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// How many of each member. What it sends behind them on the same connection is not read until they are answered.
    waiting: HashMap<Str, usize>,
    /// The last write of a decision about the group.
    pub(crate) last_write: Option<WriteId>,
}

impl Pending {
    /// A request of a member waits.
    pub(crate) fn wait(&mut self, id: &Str) {
        *self.waiting.entry(id.clone()).or_default() += 1;
    }

    /// It is answered; call it however that ended.
    pub(crate) fn answered(&mut self, id: &str) {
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
