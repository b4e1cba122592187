//! A log that takes the place of another with the same records, in another directory.

use super::Log;
use super::compaction::progress;
use crate::DiskError;

impl Log {
    /// Takes over what `other` knows that its records do not say: where it starts, its producers, how far it is compacted, and under which
    /// leader epochs this node has led. Both logs end at the same offset.
    pub fn take_state_of(&mut self, other: &Log) {
        self.producers = other.producers.clone();
        self.epochs.take_over(&other.epochs);
        self.has_epochs_file = true;
        self.advance_start(other.start_offset());
        self.shared.set_compacted(other.shared.compacted());
    }

    /// Writes down how far the log is compacted, for the next time that it is opened.
    pub(crate) fn note_compacted(&self) -> Result<(), DiskError> {
        match self.shared.compacted() {
            nothing if nothing == Default::default() => Ok(()),
            reached => progress::write(&*self.disk, &self.dir, reached),
        }
    }
}
