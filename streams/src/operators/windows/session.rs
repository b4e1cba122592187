//! Sessions (`KStreamSessionWindowAggregate`).

use super::SessionWindows;
use super::processor::{AGGREGATES, Arrival, Update};
use crate::processor::with_value;
use crate::{Context, ProcessError, Value, Window};

/// Merges the sessions near the record into one, and adds the record to it. Those sessions are
/// deleted first.
pub(super) fn aggregate(
    windows: SessionWindows,
    arrival: &Arrival<'_>,
    context: &mut Context<'_>,
    updates: &mut Vec<Update>,
) -> Result<(), ProcessError> {
    let Arrival { record, aggregation, .. } = *arrival;
    let record_window = Window { start_ms: record.timestamp_ms, end_ms: record.timestamp_ms };
    let mut window = record_window;
    let mut current = aggregation.init.clone();
    let mut adjacent = sessions_within_gap(windows, arrival, context)?;
    for (session, value) in adjacent.iter().rev() {
        let no_merger = || ProcessError::Record("sessions need a merger".to_owned());
        let merge = aggregation.merge.as_ref().ok_or_else(no_merger)?;
        current = merge(&with_value(record, value), &current, context.origin())?;
        window.start_ms = window.start_ms.min(session.start_ms);
        window.end_ms = window.end_ms.max(session.end_ms);
    }
    if window.end_ms < arrival.first_open_end_ms {
        context.drop_late_record();
        return Ok(());
    }
    let change = |window: Window, old, value| Update {
        window,
        copied_from: None,
        old,
        value,
        timestamp_ms: window.end_ms,
    };
    // A session of a single instant is updated in place.
    let old = adjacent.pop_if(|_| window == record_window).map_or_default(|(_, old)| old);
    updates
        .extend(adjacent.into_iter().rev().map(|(session, old)| change(session, old, Value::Null)));
    updates.push(change(window, old, arrival.added_to(&current, context)?));
    Ok(())
}

/// The sessions within the gap of the record, the latest first.
///
/// A key's sessions are more than the gap apart, so the search stops at the first one that does not
/// start after the record. Continuing would scan the tombstones of that session's earlier versions.
fn sessions_within_gap(
    windows: SessionWindows,
    arrival: &Arrival<'_>,
    context: &mut Context<'_>,
) -> Result<Vec<(Window, Value)>, ProcessError> {
    let key = &arrival.record.key;
    let now_ms = arrival.record.timestamp_ms;
    // A closed session may still be retained, but its result is final.
    let first_end_ms = (now_ms - windows.gap_ms).max(arrival.first_open_end_ms);
    let times_ms = first_end_ms..=now_ms.saturating_add(windows.gap_ms);
    let mut rows = context.session_store(AGGREGATES)?.backward_find_sessions(key, times_ms)?;
    let mut adjacent = Vec::new();
    while let Some(row) = rows.next(context)? {
        adjacent.extend(row.window.map(|session| (session, row.value)));
        if row.window.is_some_and(|session| session.start_ms <= now_ms) {
            break;
        }
    }
    Ok(adjacent)
}
