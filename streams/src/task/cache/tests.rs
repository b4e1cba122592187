use super::*;
use crate::record::Record;
use crate::{Value, Window};

fn put(cache: &mut Cache, node_index: usize, key: Value, value: i64) {
    let input = Input { offset: value, value: Some(vec![0; 100].into()), ..Input::default() };
    let record = Record { key, value: value.into(), old: (value - 1).into(), ..Record::default() };
    cache.put(node_index, &mut Forwarded::new(record), Some(&input), None);
    cache.count_input(input.bytes());
}

fn record(update: &Update) -> &Record {
    update.change.record.as_ref().unwrap()
}

/// Returns the released values, checking that each has its own input.
fn released(cache: &mut Cache) -> Vec<i64> {
    let updates = std::iter::from_fn(|| cache.next_released());
    let checked = updates.inspect(|u| assert_eq!(record(u).value, u.input.offset.into()));
    checked.map(|update| update.input.offset).collect()
}

#[test]
fn releases_last_update_per_key_and_node_in_order() {
    let mut cache = Cache { max_bytes: 1 << 20, ..Cache::default() };
    let list = |parts: [&str; 2]| Value::list(parts.map(Value::text).into());
    let updates = [
        (0, "a".into()),
        (0, "b".into()),
        (1, "a".into()),
        (0, list(["ab", "c"])),
        (0, list(["a", "bc"])),
        (0, "a".into()),
    ];
    for ((node_index, key), value) in updates.into_iter().zip(0..) {
        put(&mut cache, node_index, key, value);
    }
    assert!(!cache.has_released());
    cache.flush();
    assert_eq!(released(&mut cache), [1, 2, 3, 4, 5]);
}

#[test]
fn flushes_when_full_of_keys_or_retained_input() {
    for (keys, expected) in [(1, 1..=1), (1000, 2..=25)] {
        let mut cache = Cache { max_bytes: 10_000, ..Cache::default() };
        let filling = (0..100).find(|value| {
            put(&mut cache, 0, Value::Int(value % keys), *value);
            cache.has_released()
        });
        let values = released(&mut cache);
        assert_eq!(values.last(), Some(&filling.unwrap()));
        assert!(expected.contains(&values.len()), "{values:?}");
    }
}

#[test]
fn disabling_releases_cached_updates() {
    let mut cache = Cache { max_bytes: 1 << 20, ..Cache::default() };
    put(&mut cache, 0, "a".into(), 1);
    cache.set_max_bytes(0);
    assert!(cache.accepts_changes());
    put(&mut cache, 0, "a".into(), 2);
    assert_eq!(released(&mut cache), [1, 2]);
    assert!(!cache.accepts_changes());
}

#[test]
fn merged_update_keeps_first_old_and_last_new_value() {
    let mut cache = Cache { max_bytes: 1 << 20, ..Cache::default() };
    (5..8).for_each(|value| put(&mut cache, 0, "a".into(), value));
    cache.flush();
    let update = cache.next_released().unwrap();
    assert_eq!((&record(&update).old, &record(&update).value), (&4.into(), &7.into()));
}

#[test]
fn merges_each_window_separately() {
    let mut cache = Cache { max_bytes: 1 << 20, ..Cache::default() };
    let windows = [(0, 5), (0, 9), (1, 9), (0, 5)];
    let windows = windows.map(|(start_ms, end_ms)| Some(Window { start_ms, end_ms }));
    for window in windows {
        cache.put(0, &mut Forwarded { window, ..Forwarded::new(Record::default()) }, None, None);
    }
    cache.flush();
    let updates = std::iter::from_fn(|| cache.next_released());
    assert_eq!(updates.map(|update| update.change.window).collect::<Vec<_>>(), windows[1..]);
}
