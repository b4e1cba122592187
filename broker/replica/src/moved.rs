use storage::Log;

use crate::{Changed, Replica};

impl Replica {
    /// Works with another log from here on, which holds the same records, all of them on disk: the replica has moved to another directory
    /// of this node. Gives the old one back, which takes no writes any more.
    pub fn move_to(&mut self, log: Log) -> (Log, Changed) {
        let mut old = std::mem::replace(&mut self.log, log);
        old.fail();
        self.durable = self.log.end();
        // The segments are others, and may begin elsewhere.
        self.high_watermark = self.log.bound(self.high_watermark.offset);
        (old, Changed { committed: self.advance(), ..Changed::default() })
    }
}
