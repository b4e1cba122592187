//! Compares each typed state with a map, under random write-backs, evictions and restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, ControlFlow, RangeBounds};

use fastrand::Rng;
use sql_types::Timestamp;

use super::*;

const STORE: StoreId = StoreId(0);

/// Sometimes writes back, evicts or recreates a state.
fn disturb<S: State>(
    state: &mut S,
    create: fn(StoreId, u8) -> S,
    storage: &mut MemoryStorage,
    random: &mut Rng,
    one_in: u32,
) {
    match random.u32(..one_in * 3) {
        0 => state.write_back(storage).unwrap(),
        1 => state.evict(random.usize(..=state.usage().bytes), storage).unwrap(),
        2 => {
            state.write_back(storage).unwrap();
            *state = create(STORE, 1);
        }
        _ => {}
    }
}

fn add<K: Ord + Copy>(model: &mut BTreeMap<K, i64>, key: K, weight: i64) {
    *model.entry(key).or_default() += weight;
    if model[&key] == 0 {
        model.remove(&key);
    }
}

fn number(key: &[u8]) -> u16 {
    u16::from_be_bytes(key.try_into().unwrap())
}

#[test]
fn table_equals_a_map() {
    let mut random = Rng::with_seed(1);
    let mut storage = MemoryStorage::default();
    let mut table = Table::<i64>::new(STORE, 1);
    let mut model = BTreeMap::new();
    for step in 0..10_000 {
        let key = random.u16(..600);
        let weight = random.i64(-1..=1);
        let slot = table.slot(&key.to_be_bytes(), &mut storage).unwrap();
        assert_eq!(*table.get(slot), model.get(&key).copied().unwrap_or(0));
        *table.get_mut(slot) += weight;
        add(&mut model, key, weight);
        disturb(&mut table, Table::new, &mut storage, &mut random, 200);
        if step % 200 == 0 {
            let (start, end) = (random.u16(..100), random.u16(100..700));
            let mut cursor =
                table.cursor(&start.to_be_bytes(), &end.to_be_bytes(), &mut storage).unwrap();
            let mut found = Vec::new();
            while let Some(slot) = table.next(&mut cursor, &mut storage).unwrap() {
                found.push((number(table.key(slot)), *table.get(slot)));
                table.evict(20_000, &mut storage).unwrap();
            }
            let expected: Vec<_> = model.range(start..end).map(|(key, n)| (*key, *n)).collect();
            assert_eq!(found, expected);
        }
    }
    table.write_back(&mut storage).unwrap();
    assert_eq!(storage.count(STORE), model.len());
    table.evict(0, &mut storage).unwrap();
    assert_eq!(table.usage().bytes, 0);
}

#[test]
fn groups_equal_a_map_also_beyond_the_cached_entries() {
    let mut random = Rng::with_seed(2);
    let mut storage = MemoryStorage::default();
    let mut groups = Groups::<i64>::new(STORE, 1);
    let mut model = BTreeMap::new();
    for step in 0..20_000 {
        let (group, keys) = [(0, 3), (7, 100), (255, 4000), (255, 4000)][random.usize(..4)];
        let key = random.u16(..keys);
        let weight = if random.bool() { 1 } else { -1 };
        let slot = groups.slot(&[group], &mut storage).unwrap();
        groups.update(slot, &key.to_be_bytes(), &mut storage, |count| *count += weight).unwrap();
        add(&mut model, (group, key), weight);

        if step % 50 == 0 {
            let ends = [random.u16(..keys).to_be_bytes(), random.u16(..keys).to_be_bytes()];
            let [start, end] = [&ends[0][..], &ends[1][..]].map(|key| {
                [Bound::Unbounded, Bound::Included(key), Bound::Excluded(key)][random.usize(..3)]
            });
            let direction =
                if random.bool() { Direction::Ascending } else { Direction::Descending };
            let limit = random.usize(1..600);
            let is_within =
                |key: u16| RangeBounds::<[u8]>::contains(&(start, end), &key.to_be_bytes()[..]);
            let entries = model.range((group, 0)..=(group, keys)).map(|(id, count)| (id.1, *count));
            let mut expected: Vec<_> = entries.filter(|(key, _)| is_within(*key)).collect();
            if direction == Direction::Descending {
                expected.reverse();
            }
            expected.truncate(limit);

            let mut found = Vec::new();
            let flow = groups.scan(slot, (start, end), direction, &mut storage, &mut |entry| {
                let key = number(entry.key());
                found.push((key, *entry.value()));
                if random.u8(..30) == 0 {
                    *entry.value_mut() -= 1;
                    add(&mut model, (group, key), -1);
                }
                Ok(if found.len() < limit {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                })
            });
            assert_eq!(flow.unwrap().is_break(), found.len() == limit);
            assert_eq!(found, expected, "step {step}");
        }
        // The large group first outgrows the cache.
        if step > 5000 {
            disturb(&mut groups, Groups::new, &mut storage, &mut random, 500);
        }
    }
    groups.write_back(&mut storage).unwrap();
    assert_eq!(storage.count(STORE), model.len());
}

#[test]
fn timers_fire_once_and_in_order() {
    let mut random = Rng::with_seed(3);
    let mut storage = MemoryStorage::default();
    let mut timers = Timers::new(STORE, 1);
    let mut model = BTreeSet::new();
    for _ in 0..10_000 {
        let time = Timestamp(random.i64(-500..500));
        if random.u8(..3) > 0 {
            let key = random.u8(..3);
            timers.set(time, &[key]);
            model.insert((time, key));
        } else {
            let fired = timers.pop_before(time, &mut storage).unwrap();
            let is_due = model.first().is_some_and(|first| first.0 < time);
            let expected = if is_due { model.pop_first() } else { None };
            assert_eq!(fired.map(|(time, key)| (time, key[0])), expected);
        }
        disturb(&mut timers, Timers::new, &mut storage, &mut random, 100);
    }
    timers.write_back(&mut storage).unwrap();
    assert_eq!(storage.count(STORE), model.len());
}

#[test]
fn timers_account_for_their_keys() {
    let mut storage = MemoryStorage::default();
    let mut timers = Timers::new(STORE, 1);
    (0..10).for_each(|time| timers.set(Timestamp(time), &[0; 10_000]));
    assert!(timers.usage().bytes > 100_000 && timers.usage().dirty_bytes > 100_000);
    timers.evict(0, &mut storage).unwrap();
    assert_eq!(timers.first(&mut storage).unwrap(), Some(Timestamp(0)));
    assert!(timers.usage().bytes > 100_000);
    while timers.pop_before(Timestamp::INFINITY, &mut storage).unwrap().is_some() {}
    assert_eq!(timers.usage().bytes, 0);
}
