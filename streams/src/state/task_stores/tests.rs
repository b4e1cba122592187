//! Compares the cached stores with maps, at cache sizes from none to ample.

use super::*;
use crate::store::timestamped::stored;
use crate::store::{MemoryStores, StateEngine};
use crate::{Format, Rows, Serde, SessionStore, Value, Window, WindowStore};
use bytes::Buf;
use fastrand::Rng;
use protocol::TextKind;
use std::collections::BTreeMap;

const CACHE_BYTES: [usize; 4] = [0, 3_000, 20_000, 1 << 20];
const MAX_ROW_BYTES: usize = 20_000;
const RETENTION_MS: i64 = 2_000;

/// One store, with the changelog that its commits produce.
struct Fixture {
    stores: TaskStores,
    engine: MemoryStores,
    changelog: BTreeMap<Bytes, Bytes>,
}

impl Fixture {
    fn new(kind: StoreKind, value: Format, cache_bytes: usize) -> Fixture {
        let store = StoreDefinition::new("s", kind, Serde::Bytes, value);
        let engine = MemoryStores::new();
        let stores = Fixture::open(&engine, vec![store], cache_bytes);
        Fixture { stores, engine, changelog: BTreeMap::new() }
    }

    fn open(engine: &MemoryStores, stores: Vec<StoreDefinition>, cache_bytes: usize) -> TaskStores {
        let mut stores = TaskStores::new(stores, engine.open(&["s"], 0).unwrap(), MAX_ROW_BYTES);
        stores.set_row_cache_bytes(cache_bytes);
        stores.check_empty(0).unwrap();
        stores
    }

    fn commit(&mut self) {
        for Change { key, value, timestamp_ms, .. } in self.stores.changes() {
            match value {
                Some(value) => self.changelog.insert(key, stored(&value, timestamp_ms)),
                None => self.changelog.remove(&key),
            };
        }
        self.stores.commit(vec![Bytes::new()]).unwrap();
        let rows = self.stores.committed().range(0, &KeyRange::new(..), usize::MAX).unwrap();
        assert_eq!(BTreeMap::from_iter(rows), self.changelog);
        assert_eq!(self.stores.dirty_bytes(), 0);
        assert!(self.stores.cache(0).evictable_bytes() <= self.stores.max_cache_bytes);
    }

    /// Sometimes commits, restarts or frees memory.
    fn disturb(&mut self, random: &mut Rng) {
        let cache_bytes = self.stores.max_cache_bytes;
        match random.u32(..1_000) {
            0 => {
                self.commit();
                let variables = self.stores.variables.to_map();
                self.stores =
                    Fixture::open(&self.engine, self.stores.definitions.clone(), cache_bytes);
                self.stores.variables.restore(&variables);
            }
            1 => [cache_bytes / 4, cache_bytes]
                .into_iter()
                .for_each(|bytes| self.stores.set_row_cache_bytes(bytes)),
            2..10 => self.commit(),
            10..14 => self.stores.drop_idle_values(),
            _ => {}
        }
    }

    fn read(&mut self, mut rows: Rows) -> Vec<Value> {
        std::iter::from_fn(|| rows.next_in(&mut self.stores).unwrap())
            .map(|row| row.value)
            .collect()
    }
}

/// Returns keys that are prefixes of each other and of each other's rows.
fn random_key(random: &mut Rng) -> Bytes {
    let zeros = vec![0; [0, 0, 0, 6, 40][random.usize(..5)]];
    zeros.into_iter().chain((0..random.usize(..3)).map(|_| random.u8(..3))).collect()
}

fn random_value(random: &mut Rng) -> Value {
    match random.u8(..16) {
        0 => Value::Null,
        1 => [f64::NAN, -0.0, 1.0, 1e21, 1e15, 0.1][random.usize(..6)].into(),
        2 => f64::from_bits(random.u64(..)).into(),
        3 => Value::Bytes(Bytes::new()),
        4 => Value::String(Str::from("3s").with_kind(TextKind::Duration)),
        5 => Value::String(Str::from("12.50").with_kind(TextKind::Number)),
        6 => "\u{1}".repeat([1, 1, 1, MAX_ROW_BYTES / 5][random.usize(..4)]).into(),
        7..10 => Value::list((0..random.u8(..3)).map(|_| random_value(random)).collect()),
        10..13 => Window { start_ms: 0, end_ms: 1 }.with_key(random_value(random)),
        _ => random.i64(..).into(),
    }
}

#[test]
fn typed_rows_have_the_values_and_errors_of_serialized_rows() {
    let json = Format::from(Serde::Json);
    for format in [json.clone(), json.with_exact_numbers(), Serde::Long.into()] {
        for cache_bytes in CACHE_BYTES {
            let mut fixture = Fixture::new(StoreKind::KeyValue, format.clone(), cache_bytes);
            let mut random = Rng::with_seed(cache_bytes as u64);
            let mut model = BTreeMap::new();
            for time_ms in 0..2_000 {
                fixture.disturb(&mut random);
                let key = random_key(&mut random);
                let expected: Option<(Bytes, i64)> = model.get(&key).cloned().unwrap_or_default();
                let read = |(text, ms): (Bytes, i64)| (format.read(Some(&text)).unwrap(), ms);
                let found = fixture.stores.get_value(0, &key).unwrap();
                assert_eq!(found, expected.map(read));
                let raw = fixture.stores.get_raw(0, &key).unwrap();
                assert_eq!(raw.map(read), found);
                let unchanged = found.filter(|_| random.u8(..4) == 0);
                let value = unchanged.map_or_else(|| random_value(&mut random), |row| row.0);
                let fits = |text: &Bytes| key.len() + text.len() <= MAX_ROW_BYTES;
                let text = format.write(&value).ok().filter(|text| text.iter().all(fits));
                assert_eq!(
                    fixture.stores.put_value(0, &key, &value, time_ms).is_ok(),
                    text.is_some()
                );
                model.extend(text.map(|text| (key, text.map(|text| (text, time_ms)))));
            }
        }
    }
}

#[test]
fn windows_and_sessions_match_a_map_and_expire() {
    let windows = StoreKind::Window { size_ms: 1, retention_ms: RETENTION_MS, duplicates: false };
    for kind in [windows, StoreKind::Session { retention_ms: RETENTION_MS }] {
        for cache_bytes in CACHE_BYTES {
            let mut fixture = Fixture::new(kind, Serde::Long.into(), cache_bytes);
            let mut random = Rng::with_seed(cache_bytes as u64);
            let mut model = BTreeMap::new();
            let mut oldest_ms = 0_i64;
            for step in 0..4_000_i64 {
                fixture.disturb(&mut random);
                let id = random_key(&mut random);
                let [time_ms, from_ms] = [(); 2].map(|()| (step / 4 + random.i64(0..50)) * 32);
                let value = if random.u8(..5) == 0 { Value::Null } else { step.into() };
                let key = Value::Bytes(id.clone());
                let times_ms = from_ms - 999..=from_ms;
                let (old, forward, backward);
                if kind == windows {
                    let mut store = WindowStore::new(&mut fixture.stores, 0).unwrap();
                    old = store.get(&key, time_ms).unwrap().map(|row| row.0);
                    assert!(store.put((&key, time_ms), &value, step).unwrap());
                    forward = store.fetch(&key, times_ms.clone());
                    backward = store.backward_fetch(&key, times_ms);
                } else {
                    let mut store = SessionStore::new(&mut fixture.stores, 0).unwrap();
                    let session = Window { start_ms: time_ms, end_ms: time_ms };
                    old = store.get(&key, session).unwrap();
                    assert!(store.put((&key, session), &value).unwrap());
                    forward = store.find_sessions(&key, times_ms.clone());
                    backward = store.backward_find_sessions(&key, times_ms);
                }
                assert_eq!(
                    old.unwrap_or_default(),
                    model.insert((id.clone(), time_ms), value).unwrap_or_default()
                );
                oldest_ms = oldest_ms.max(time_ms - RETENTION_MS + 1);
                let rows = model.range((id.clone(), oldest_ms.max(from_ms - 999))..=(id, from_ms));
                let mut expected: Vec<_> =
                    rows.map(|row| row.1.clone()).filter(|v| !v.is_null()).collect();
                assert_eq!(fixture.read(forward.unwrap()), expected);
                expected.reverse();
                assert_eq!(fixture.read(backward.unwrap()), expected);
            }
            fixture.commit();
            for row in fixture.changelog.keys() {
                assert!((&row[row.len() - kind.window_bytes()..]).get_i64() > oldest_ms / 2);
            }
        }
    }
}

#[test]
fn evicted_rows_rarely_cause_reads_of_absent_keys() {
    let mut fixture = Fixture::new(StoreKind::KeyValue, Serde::Long.into(), 1 << 16);
    for key in 0..5_000_i64 {
        fixture.stores.put_value(0, &key.to_be_bytes(), &key.into(), 0).unwrap();
    }
    fixture.commit();
    let cache = fixture.stores.cache(0);
    assert!((5_000..6_000_i64).filter(|key| cache.may_be_stored(&key.to_be_bytes())).count() < 50);
}

#[test]
fn expiry_of_a_large_cache_respects_the_commit_size() {
    let kind = StoreKind::Window { size_ms: 1, retention_ms: RETENTION_MS, duplicates: false };
    let mut fixture = Fixture::new(kind, Serde::Long.into(), 1 << 30);
    let rows = 2_000_usize;
    let max_bytes = crate::state::MAX_DIRTY_BYTES;
    for row in 0..rows {
        let mut key = row.to_be_bytes().to_vec();
        key.resize(3 * max_bytes / 2 / rows, 0);
        fixture.stores.put_value(0, &key, &Value::Int(1), 0).unwrap();
    }
    fixture.commit();
    let key = Value::Bytes(Bytes::from_static(b"new"));
    for put in 0..rows {
        let mut store = WindowStore::new(&mut fixture.stores, 0).unwrap();
        assert!(store.put((&key, 2 * RETENTION_MS), &Value::Int(1), 0).unwrap());
        assert!(put > 0 || fixture.stores.dirty_bytes() < max_bytes + max_bytes / 10);
    }
    fixture.commit();
    assert_eq!(fixture.changelog.len(), 1);
}

#[test]
fn deferred_rows_count_towards_the_commit_size() {
    let mut fixture = Fixture::new(StoreKind::KeyValue, Serde::Json.into(), 1 << 20);
    for time_ms in 0..5 {
        fixture.stores.get_value(0, b"key").unwrap();
        fixture.stores.put_value(0, b"key", &Value::from("a".repeat(2_000)), time_ms).unwrap();
        assert!(fixture.stores.dirty_bytes() > 2_000);
    }
}
