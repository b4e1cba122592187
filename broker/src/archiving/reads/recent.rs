//! A few recently read pages or indexes.

use std::collections::VecDeque;
use std::sync::Arc;

use archive::{ArchiveError, Key};
use parking_lot::Mutex;

const MAX_ENTRIES: usize = 256;

/// Values by object and end offset, the most recently used last. Objects never change, but an unclean
/// election may shorten a chunk.
#[derive(Debug)]
pub(super) struct Recent<T>(Mutex<VecDeque<(Key, i64, Arc<T>)>>);

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> Recent<T> {
    pub(super) async fn get_or_load(
        &self,
        key: &Key,
        end: i64,
        load: impl Future<Output = Result<T, ArchiveError>>,
    ) -> Result<Arc<T>, ArchiveError> {
        if let Some(value) = self.get(key, end) {
            return Ok(value);
        }
        let value = Arc::new(load.await?);
        let mut entries = self.0.lock();
        if entries.len() == MAX_ENTRIES {
            entries.pop_front();
        }
        entries.push_back((key.clone(), end, Arc::clone(&value)));
        Ok(value)
    }

    fn get(&self, key: &Key, end: i64) -> Option<Arc<T>> {
        let mut entries = self.0.lock();
        let at = entries.iter().rposition(|entry| (&entry.0, entry.1) == (key, end))?;
        let entry = entries.remove(at)?;
        let value = Arc::clone(&entry.2);
        entries.push_back(entry);
        Some(value)
    }
}
