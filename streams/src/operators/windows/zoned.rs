//! Tumbling, hopping and calendar windows in local time.
//!
//! Their length varies with daylight saving time, so they are stored with both bounds, as sessions
//! are.

use super::TimeWindows;
use super::processor::{AGGREGATES, Arrival, Update, no_window};
use crate::{Context, ProcessError, Window};
use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use parking_lot::Mutex;
use std::collections::BTreeMap;

pub(super) const HOUR_MS: i64 = 3_600_000;
/// The largest daylight saving shift of any zone.
const MAX_SHIFT_MS: i64 = 2 * HOUR_MS;

/// Looks up an IANA time zone. Zones are interned so that [`TimeWindows`] can be `Copy`.
pub(super) fn find(name: &str) -> Option<&'static TimeZone> {
    static ZONES: Mutex<BTreeMap<String, &'static TimeZone>> = Mutex::new(BTreeMap::new());
    let zone = TimeZone::get(name).ok()?;
    let name = zone.iana_name()?.to_owned();
    Some(*ZONES.lock().entry(name).or_insert_with(|| Box::leak(Box::new(zone))))
}

/// Returns the windows that contain `time_ms`, earliest first, or `None` if it is out of range.
fn containing(windows: TimeWindows, zone: &TimeZone, time_ms: i64) -> Option<Vec<Window>> {
    let TimeWindows { size_ms, advance_ms, offset_ms, .. } = windows;
    if let Some(unit) = windows.calendar {
        return Some(vec![unit.containing(zone, offset_ms, time_ms)?]);
    }
    let instant_ms = |local_ms| {
        let local = Offset::UTC.to_datetime(Timestamp::from_millisecond(local_ms).ok()?);
        Some(zone.to_timestamp(local).ok()?.as_millisecond())
    };
    let utc_offset = zone.to_offset(Timestamp::from_millisecond(time_ms).ok()?);
    let local_ms = time_ms + i64::from(utc_offset.seconds()) * 1000 - offset_ms;
    let first = (local_ms - MAX_SHIFT_MS).checked_sub(size_ms)?.div_euclid(advance_ms) + 1;
    let mut found = Vec::new();
    for index in first..=(local_ms + MAX_SHIFT_MS).div_euclid(advance_ms) {
        let local_start_ms = index * advance_ms + offset_ms;
        let start_ms = instant_ms(local_start_ms)?;
        let end_ms = instant_ms(local_start_ms.checked_add(size_ms)?)?;
        if start_ms >= 0 && (start_ms..end_ms).contains(&time_ms) {
            found.push(Window { start_ms, end_ms });
        }
    }
    found.dedup();
    (!found.is_empty()).then_some(found)
}

pub(super) fn aggregate(
    windows: TimeWindows,
    zone: &TimeZone,
    arrival: &Arrival<'_>,
    context: &mut Context<'_>,
    updates: &mut Vec<Update>,
) -> Result<(), ProcessError> {
    let (key, time_ms) = (&arrival.record.key, arrival.record.timestamp_ms);
    for window in containing(windows, zone, time_ms).ok_or_else(|| no_window(time_ms))? {
        let store = context.session_store(AGGREGATES)?;
        if window.end_ms < arrival.first_open_end_ms || !store.retains(window) {
            context.drop_late_record();
            continue;
        }
        let current = store.get(key, window)?.map(|value| (value, time_ms));
        updates.push(arrival.update(window, current, context)?);
    }
    Ok(())
}

/// Returns an upper bound on the length of a window.
pub(super) fn max_size_ms(windows: TimeWindows) -> i64 {
    windows.size_ms.saturating_add(MAX_SHIFT_MS)
}
