//! Attributes the results of a batch to its records, without copying a record for each result.

use crate::Input;
use std::borrow::Cow;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The reason why a result was written.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cause {
    /// The index of a record in the batch.
    Record(u32),
    /// No single record, as for the results of a flush. The number is a hash of the result's key.
    Key(u32),
}

impl Cause {
    pub(super) fn of_key(key: &[u8]) -> Cause {
        Cause::Key(xxh3_64(key) as u32)
    }
}

#[derive(Debug)]
pub(crate) struct BatchCauses {
    records: Arc<[Input]>,
    /// One per result.
    causes: Vec<Cause>,
}

impl BatchCauses {
    pub(crate) fn new(records: Arc<[Input]>, causes: Vec<Cause>) -> BatchCauses {
        BatchCauses { records, causes }
    }

    /// Returns the input of the result with this index.
    pub(crate) fn of(&self, result: usize) -> Option<Cow<'_, Input>> {
        match *self.causes.get(result)? {
            Cause::Record(index) => self.records.get(index as usize).map(Cow::Borrowed),
            // If a topic keeps rejecting different results of one input, the runtime skips them
            // all. A placeholder for each key limits that to the key whose results are rejected.
            Cause::Key(hash) => {
                Some(Cow::Owned(Input { offset: -1 - i64::from(hash), ..Input::none() }))
            }
        }
    }

    /// Removes the `results` that `keep` rejects, and their causes.
    pub(crate) fn retain<T>(
        &mut self,
        results: &mut Vec<T>,
        mut keep: impl FnMut(&T, &Input) -> bool,
    ) {
        let mut kept = Vec::with_capacity(self.causes.len());
        let mut causes = self.causes.iter().enumerate();
        results.retain(|result| {
            let Some((index, cause)) = causes.next() else { return true };
            let is_kept = self.of(index).is_none_or(|input| keep(result, &input));
            if is_kept {
                kept.push(*cause);
            }
            is_kept
        });
        self.causes = kept;
    }
}
