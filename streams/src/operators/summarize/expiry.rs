//! Deletes the accumulators of closed windows.
//!
//! A window can have more members than one commit should delete, so the work is spread over later
//! records, in proportion to the rows that they write.

use super::group::Group;
use super::plan::Plan;
use super::transaction::{Transaction, window_key};
use crate::store::KeyRange;
use crate::{ProcessError, Window};
use bytes::Bytes;

/// Deletion must outpace insertion.
const DELETIONS_PER_WRITE: usize = 2;
/// Amortizes the cost of starting a scan.
const MIN_SWEEP_ROWS: usize = 256;

/// The positions only avoid scanning tombstones, so they are not persisted.
pub(super) struct Expiry {
    /// The number of rows that the next sweep may delete.
    budget: usize,
    /// Lower bound on the keys of the remaining windows.
    next_window: Bytes,
    /// The last deleted member of that window.
    last_member: Option<Bytes>,
}

fn first_key(end_ms: i64) -> Bytes {
    window_key(&[], Window { start_ms: 0, end_ms })
}

impl Expiry {
    /// The first sweep is due immediately, since earlier tasks may have been too short-lived for one.
    pub(super) fn new() -> Expiry {
        Expiry { budget: MIN_SWEEP_ROWS, next_window: first_key(0), last_member: None }
    }

    pub(super) fn record_writes(&mut self, writes: usize) {
        self.budget += writes * DELETIONS_PER_WRITE;
    }

    pub(super) fn is_due(&self) -> bool {
        self.budget >= MIN_SWEEP_ROWS
    }

    /// Continues to delete the windows that end before `end_ms`, which never decreases.
    pub(super) fn sweep(
        &mut self,
        plan: &Plan,
        rows: &mut Transaction<'_>,
        end_ms: i64,
    ) -> Result<(), ProcessError> {
        let budget = std::mem::take(&mut self.budget);
        let mut windows =
            rows.scan(KeyRange::new(self.next_window.clone()..first_key(end_ms))).in_short_pages();
        while let Some(window) = rows.next(&mut windows)? {
            self.next_window = window.key.clone();
            let group =
                Group::decode(plan, window.value.clone()).map_err(|error| rows.corrupt(error))?;
            if let Some(members) = group.members() {
                self.delete_members(rows, members, budget)?;
            }
            if rows.writes() >= budget {
                return Ok(());
            }
            self.last_member = None;
            rows.delete(window)?;
        }
        self.next_window = first_key(end_ms);
        Ok(())
    }

    fn delete_members(
        &mut self,
        rows: &mut Transaction<'_>,
        mut members: KeyRange,
        budget: usize,
    ) -> Result<(), ProcessError> {
        if let Some(last) = self.last_member.clone() {
            members.continue_after(last);
        }
        let mut members = rows.scan(members);
        while rows.writes() < budget
            && let Some(member) = rows.next(&mut members)?
        {
            self.last_member = Some(member.key.clone());
            rows.delete(member)?;
        }
        Ok(())
    }
}
