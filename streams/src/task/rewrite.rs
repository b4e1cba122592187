//! Rewrites a whole state to its changelogs in several commits. Only the last has input positions.

use super::restore::Ready;
use super::{Commit, FinishError};
use crate::store::StoreError;
use crate::store::changelog::commit_records;
use crate::store::meta::Progress;
use bytes::Bytes;

/// Maximum rows per part, all of which are held in memory.
const PART_ROWS: usize = 500;
/// Key and value bytes at which a part is full.
const PART_BYTES: usize = 4 * 1024 * 1024;
/// Rows per scan. Rows that do not fit in the part are reread.
const SCAN_ROWS: usize = 10;

/// Progress of a state rewrite.
#[derive(Debug, Default)]
pub(super) struct Rewriting {
    store: usize,
    /// Where the next part begins.
    from: Vec<u8>,
    has_begun: bool,
}

impl Ready {
    /// Returns the next part of a rewrite, or `None` if only the final commit remains. Each part
    /// must be acknowledged and passed to [`Ready::record_written`] before the next.
    pub(crate) fn next_part(&mut self) -> Result<Option<Commit>, StoreError> {
        let Some(rewriting) = &mut self.rewriting else { return Ok(None) };
        let task = &mut self.task;
        let mut keys = Vec::new();
        while keys.is_empty() && rewriting.store < task.changelogs.len() {
            let store = rewriting.store;
            let mut bytes = 0;
            while bytes < PART_BYTES && keys.len() < PART_ROWS {
                let before = keys.len();
                let mut take = |key: Bytes, value: Bytes| {
                    if bytes < PART_BYTES {
                        bytes += key.len() + value.len();
                        keys.push((store, key));
                    }
                };
                task.stores.engine().scan(store, &rewriting.from, SCAN_ROWS, &mut take)?;
                match keys.last() {
                    // The smallest possible next key.
                    Some((_, last)) if keys.len() > before => {
                        rewriting.from = [&last[..], &[0]].concat();
                    }
                    _ => break,
                }
            }
            if keys.is_empty() {
                rewriting.store += 1;
                rewriting.from.clear();
            }
        }
        if keys.is_empty() {
            return Ok(None);
        }
        if !std::mem::replace(&mut rewriting.has_begun, true) {
            // An unreachable offset makes the rewrite restart if the state is reopened before the
            // final commit.
            let meta = task.metas(&task.progress, |_| i64::MAX);
            task.stores.commit(meta)?;
        }
        task.progress.commit += 1;
        let Progress { commit, incarnation, .. } = task.progress;
        let progress = Progress { commit, incarnation, ..Progress::default() };
        let claims: Vec<i64> = task.changelogs.iter().map(|changelog| changelog.claim).collect();
        let changes = task.stores.committed_changes(keys)?;
        let records = commit_records(&task.stores.names(), &claims, changes, &progress, None);
        Ok(Some(Commit::new(task.changelogs.len(), records, progress)))
    }

    /// Records the offsets of a written part.
    pub(crate) fn record_written(
        &mut self,
        part: &Commit,
        ends: &[Option<i64>],
    ) -> Result<(), FinishError> {
        self.task.advance_changelogs(part, ends)
    }
}
