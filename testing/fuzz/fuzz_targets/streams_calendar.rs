//! Fuzzes the calendar windows of Streams with any time, offset and time zone.
#![no_main]

#[allow(dead_code, unreachable_pub, reason = "Streams calls and exports the rest")]
#[path = "../../../streams/src/operators/windows/calendar.rs"]
mod calendar;

use std::sync::LazyLock;

use calendar::CalendarUnit::{Day, Month, Quarter, Week, Year};
use jiff::tz::{TimeZone, db};
use streams::Window;

static ZONES: LazyLock<Vec<TimeZone>> =
    LazyLock::new(|| db().available().map(|name| TimeZone::get(name.as_str()).unwrap()).collect());

libfuzzer_sys::fuzz_target!(|input: (u16, u32, i64)| {
    let (zone, offset_ms, time_ms) = input;
    let zone = &ZONES[usize::from(zone) % ZONES.len()];
    for unit in [Day, Week, Month, Quarter, Year] {
        let offset_ms = i64::from(offset_ms) % unit.lengths_ms()[0];
        let containing = |time_ms| unit.containing(zone, offset_ms, time_ms);
        let Some(window) = containing(time_ms) else { continue };
        assert_eq!(containing(window.start_ms), Some(window));
        assert_eq!(containing(window.end_ms - 1), Some(window));
    }
});
