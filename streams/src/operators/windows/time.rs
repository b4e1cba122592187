//! Tumbling, hopping and unlimited windows (`KStreamWindowAggregate`).

use super::processor::{AGGREGATES, Arrival, Update};
use crate::{Context, ProcessError, Window};

/// Adds the record to each of its windows. It counts as dropped once for each that is closed.
pub(super) fn aggregate(
    windows: impl Iterator<Item = Window>,
    arrival: &Arrival<'_>,
    context: &mut Context<'_>,
    updates: &mut Vec<Update>,
) -> Result<(), ProcessError> {
    for window in windows {
        let store = context.window_store(AGGREGATES)?;
        // In a cogroup, another stream may be so far ahead that the window has expired.
        if window.end_ms < arrival.first_open_end_ms || !store.retains(window.start_ms) {
            context.drop_late_record();
            continue;
        }
        let current = store.get(&arrival.record.key, window.start_ms)?;
        updates.push(arrival.update(window, current, context)?);
    }
    Ok(())
}
