//! Compares every function in every grouping with a batch evaluation, with random restarts.

use super::*;
use crate::{Serde, Window};
use fastrand::Rng;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

const SEEDS: u64 = 4;
const FIELDS: &str = "
{name: records, count: '*'}, {name: count, count: value.x}, {name: distinct, countDistinct: value.x},
{name: sum, sum: value.x}, {name: avg, avg: value.x}, {name: min, min: value.x}, {name: max, max: value.x},
{name: median, median: value.x}, {name: p75, percentile: value.x, fraction: 0.75},
{name: p10, percentile: value.x, fraction: 0.1, discrete: true},
{name: filtered, median: value.x, where: value.o == 0}, {name: set, collectDistinct: value.x, limit: 4},
{name: first, first: value.x, orderBy: value.o}, {name: last, last: value.x, orderBy: value.o},
{name: list, collect: value.x, orderBy: value.o, limit: 20}";
const STREAM_FIELDS: &str =
    "{name: latest, last: value.x}, {name: estimate, approxCountDistinct: value.o}";

#[derive(Clone, Copy)]
struct Event {
    group: i64,
    x: Option<i64>,
    order: i64,
    time_ms: i64,
}

impl Event {
    /// All values have three digits, so that their JSON sorts as they do.
    fn random(rng: &mut Rng, time_ms: i64) -> Event {
        let x = (rng.u8(..6) > 0).then(|| rng.i64(100..200));
        Event { group: i64::from(rng.u8(..8) == 0), x, order: rng.i64(0..8), time_ms }
    }

    fn json(self) -> Json {
        json!({"g": self.group, "x": self.x, "o": self.order})
    }
}

fn interpolated(mut values: Vec<i64>, fraction: f64) -> Option<f64> {
    values.sort_unstable();
    let position = values.len().checked_sub(1)? as f64 * fraction;
    let [low, high] = [position.floor(), position.ceil()].map(|rank| values[rank as usize] as f64);
    Some(low + (high - low) * position.fract())
}

/// Aggregates the events of one group, which are in order of arrival.
fn batch(events: &[Event], is_table: bool) -> Value {
    let sorted_by = |key: &dyn Fn(&Event) -> (i64, Option<i64>)| {
        let mut events = events.to_vec();
        events.sort_by_key(key);
        events.iter().filter_map(|event| event.x).collect::<Vec<_>>()
    };
    let values = sorted_by(&|event| (0, event.x));
    let ordered =
        sorted_by(&|event| (event.order, if is_table { event.x } else { Some(event.time_ms) }));
    let distinct = BTreeSet::from_iter(&values);
    let sum = values.iter().copied().reduce(|a, b| a + b);
    let filtered = events.iter().filter(|event| event.order == 0).filter_map(|event| event.x);
    let mut result = json!({
        "records": events.len(),
        "count": values.len(),
        "distinct": distinct.len(),
        "sum": sum,
        "avg": sum.map(|sum| sum as f64 / values.len() as f64),
        "min": values.first(),
        "max": values.last(),
        "median": interpolated(values.clone(), 0.5),
        "p75": interpolated(values.clone(), 0.75),
        "p10": values.get(values.len().div_ceil(10).saturating_sub(1)),
        "filtered": interpolated(filtered.collect(), 0.5),
        "set": sum.map(|_| Vec::from_iter(distinct.iter().take(4))),
        "first": ordered.first(),
        "last": ordered.last(),
        "list": ordered.chunks(20).next(),
    });
    if !is_table {
        result["latest"] = json!(sorted_by(&|event| (event.time_ms, None)).last());
        result["estimate"] =
            json!(BTreeSet::from_iter(events.iter().map(|event| event.order)).len());
    }
    serde_json::from_value(result).unwrap()
}

fn pipe(driver: &mut TestDriver, rng: &mut Rng, key: u32, value: Option<Json>, time_ms: i64) {
    let value = value.map(|value| value.to_string().into());
    driver.pipe_bytes("in", Some(key.to_string().into()), value, time_ms).unwrap();
    if rng.u8(..20) == 0 {
        driver.restart().unwrap();
    }
}

#[test]
fn streams_and_tables_match_after_every_change() {
    for (seed, is_table) in (0..SEEDS).flat_map(|seed| [(seed, false), (seed, true)]) {
        let mut rng = Rng::with_seed(seed);
        let mut driver = match is_table {
            true => driver(Grouping::Table, FIELDS),
            false => driver(Grouping::Stream, &format!("{FIELDS}, {STREAM_FIELDS}")),
        };
        let mut rows = BTreeMap::new();
        for change in 0..200 {
            let key = if is_table { rng.u32(..4 << (2 * (seed % 3))) } else { change };
            let time_ms = rng.i64(0..30);
            let event = Event::random(&mut rng, time_ms);
            let (value, row) = match rng.u8(..10) {
                0 if is_table => (None, None),
                1 => (Some(json!({"x": "invalid", "o": 0})), None),
                _ => (Some(event.json()), Some(event)),
            };
            let failures = usize::from(value.is_some() && row.is_none());
            pipe(&mut driver, &mut rng, key, value, time_ms);
            rows.insert(key, row);
            let expected = (0..2).filter_map(|group| {
                let events: Vec<Event> =
                    rows.values().flatten().filter(|event| event.group == group).copied().collect();
                (!events.is_empty()).then(|| (Value::Int(group), batch(&events, is_table)))
            });
            let stored = driver.rows("s", usize::MAX).unwrap().into_iter();
            let stored = stored.map(|(key, value)| (key, value.canonical().into_owned()));
            assert_eq!(
                Vec::from_iter(stored),
                Vec::from_iter(expected),
                "seed {seed}, change {change}"
            );
            assert_eq!(driver.take_failures().len(), failures);
        }
        if is_table {
            rows.keys().for_each(|key| pipe(&mut driver, &mut rng, *key, None, 0));
            assert_eq!(latest(&driver), "null");
            assert_eq!(accumulator_rows(&driver).len(), 1, "only the last group id remains");
        }
    }
}

/// `bounds` returns the windows of a group's sorted times. Events are up to 30 ticks out of order.
fn check_windows(
    windows: &str,
    tick_ms: i64,
    is_inclusive: bool,
    bounds: impl Fn(&[i64]) -> Vec<(i64, i64)>,
) {
    for seed in 0..SEEDS {
        let mut rng = Rng::with_seed(seed);
        let emit = ["onWindowUpdate", "onWindowClose"][seed as usize % 2];
        let windows = format!("{windows}, grace: {}ms, emit: {emit}", 30 * tick_ms);
        let mut driver = driver(Grouping::Windows(&windows), &format!("{FIELDS}, {STREAM_FIELDS}"));
        let mut events = Vec::new();
        for tick in 0..120 {
            let time_ms = (tick + rng.i64(0..30)) * tick_ms;
            let event = Event::random(&mut rng, time_ms);
            pipe(&mut driver, &mut rng, 0, Some(event.json()), time_ms);
            events.push(event);
        }
        driver.flush().unwrap();
        assert!(driver.take_failures().is_empty());

        let mut expected = BTreeMap::new();
        for group in 0..2 {
            let events = events.iter().filter(|event| event.group == group);
            let times = BTreeSet::from_iter(events.clone().map(|event| event.time_ms));
            for (start_ms, end_ms) in bounds(&Vec::from_iter(times)) {
                let span = start_ms..end_ms + i64::from(is_inclusive);
                let events: Vec<Event> =
                    events.clone().filter(|event| span.contains(&event.time_ms)).copied().collect();
                let key = Window { start_ms, end_ms }.with_key(group.into()).to_string();
                expected.extend((!events.is_empty()).then(|| (key, batch(&events, false))));
            }
        }
        let updates = driver.read("out", Serde::Json, Serde::Json).unwrap().into_iter();
        let mut found: BTreeMap<_, _> =
            updates.map(|(key, value)| (key.to_string(), value)).collect();
        found.retain(|_, value| !value.is_null());
        assert_eq!(found.len(), expected.len(), "seed {seed}");
        found
            .iter()
            .zip(&expected)
            .for_each(|(found, expected)| assert_eq!(found, expected, "seed {seed}"));
    }
}

#[test]
fn tumbling_and_hopping_windows_match() {
    let every = |advance| {
        move |_: &[i64]| (0..150).step_by(advance).map(|start| (start, start + 40)).collect()
    };
    check_windows("tumbling: 40ms", 1, false, every(40));
    check_windows("hopping: {size: 40ms, advance: 15ms}", 1, false, every(15));
}

#[test]
fn windows_in_a_time_zone_match() {
    const HOUR_MS: i64 = 3_600_000;
    check_windows("tumbling: 3h, timeZone: Asia/Tokyo", HOUR_MS / 10, false, |_| {
        (0..15).step_by(3).map(|hour| (hour * HOUR_MS, (hour + 3) * HOUR_MS)).collect()
    });
}

#[test]
fn sliding_windows_match() {
    check_windows("sliding: 8ms", 1, true, |times| {
        let starts = times.iter().flat_map(|time| [(time - 8).max(0), time + 1]);
        starts.map(|start| (start, start + 8)).collect()
    });
}

#[test]
fn merged_sessions_match() {
    check_windows("session: 4ms", 1, true, |times| {
        times
            .chunk_by(|a, b| b - a <= 4)
            .map(|session| (session[0], session[session.len() - 1]))
            .collect()
    });
}
