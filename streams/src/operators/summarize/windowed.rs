//! The accumulators of windows.

use super::expiry::Expiry;
use super::group::Group;
use super::plan::Plan;
use super::transaction::{Transaction, record_key, window_key};
use crate::operators::windows::{Update, WindowAccumulators};
use crate::record::Record;
use crate::{Context, ProcessError, Variable};
use std::sync::Arc;

pub(super) struct WindowedSummary {
    plan: Arc<Plan>,
    /// How long a closed window keeps its accumulators.
    copy_period_ms: i64,
    first_open_end: Option<Variable>,
    expiry: Expiry,
}

impl WindowedSummary {
    pub(super) fn new(plan: Arc<Plan>, copy_period_ms: i64) -> WindowedSummary {
        WindowedSummary { plan, copy_period_ms, first_open_end: None, expiry: Expiry::new() }
    }

    /// Returns the group of the updated window, without the current record.
    fn open(
        &self,
        rows: &mut Transaction<'_>,
        key: &[u8],
        update: &Update,
    ) -> Result<Group<'_>, ProcessError> {
        let stored = window_key(key, update.copied_from.unwrap_or(update.window));
        let stored = Group::open(&self.plan, rows, &stored)?;
        if update.copied_from.is_none() {
            return Ok(stored);
        }
        let mut copy = Group::create(&self.plan, rows)?;
        copy.merge(rows, &stored)?;
        Ok(copy)
    }

    /// Deletes `sessions` and returns their union, if there are any. The largest keeps its members,
    /// so a member moves only when its session at least doubles.
    fn merge(
        &self,
        rows: &mut Transaction<'_>,
        key: &[u8],
        sessions: &[Update],
    ) -> Result<Option<Group<'_>>, ProcessError> {
        let mut groups = Vec::new();
        for session in sessions {
            groups.push(self.open(rows, key, session)?);
            rows.put(window_key(key, session.window), None)?;
        }
        groups.sort_by_key(|group| group.records);
        let Some(mut largest) = groups.pop() else { return Ok(None) };
        for group in groups {
            largest.merge(rows, &group)?;
            let Some(members) = group.members() else { continue };
            let mut members = rows.scan(members);
            while let Some(member) = rows.next(&mut members)? {
                rows.delete(member)?;
            }
        }
        Ok(Some(largest))
    }
}

impl WindowAccumulators for WindowedSummary {
    fn close_before(
        &mut self,
        context: &mut Context<'_>,
        end_ms: i64,
    ) -> Result<i64, ProcessError> {
        let variable =
            *self.first_open_end.get_or_insert_with(|| context.node_variable("first-open-end"));
        let end_ms = context.raise(variable, end_ms);
        if self.expiry.is_due() {
            let expired_before_ms = end_ms.saturating_sub(self.copy_period_ms).max(0);
            Transaction::run(context, expired_before_ms, |rows| {
                self.expiry.sweep(&self.plan, rows, expired_before_ms)
            })?;
        }
        Ok(end_ms)
    }

    fn apply(
        &mut self,
        context: &mut Context<'_>,
        record: &Record,
        updates: &mut [Update],
    ) -> Result<(), ProcessError> {
        let Some(first_kept) = updates.iter().position(|update| !update.value.is_null()) else {
            return Ok(());
        };
        let (merged, updates) = updates.split_at_mut(first_kept);
        let inputs = self.plan.inputs(record, &record.value, context.origin())?;
        let key = record_key(context, &record.key)?;
        let writes = Transaction::run(context, record.timestamp_ms, |rows| {
            // Sliding windows are copied before the record changes their sources.
            let groups = match self.merge(rows, &key, merged)? {
                Some(session) => vec![session],
                None => updates
                    .iter()
                    .map(|update| self.open(rows, &key, update))
                    .collect::<Result<_, _>>()?,
            };
            for (update, mut group) in updates.iter_mut().zip(groups) {
                // A record also creates the sliding window that starts after it.
                if update.window.start_ms <= record.timestamp_ms {
                    group.add(rows, &inputs)?;
                }
                let group_key = window_key(&key, update.window);
                let key_bytes = group_key.len();
                update.value = group.save(rows, group_key)?;
                rows.check_result(key_bytes, &update.value)?;
            }
            Ok(rows.writes())
        })?;
        self.expiry.record_writes(writes);
        Ok(())
    }
}
