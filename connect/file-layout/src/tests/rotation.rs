use super::*;
use crate::Place;

fn place(dir: &str, time_ms: i64) -> Place {
    Place { folder: dir.to_owned(), time_ms: Some(time_ms) }
}

#[test]
fn rotates_by_count_and_size() {
    let mut rotation = parse("rotate.size.bytes=100").unwrap().rotation();
    for (bytes, is_full) in [(1, false), (1, false), (1, true), (99, false), (1, true)] {
        rotation.add(&place("a", 0), bytes, 0);
        assert_eq!(rotation.is_full(), is_full);
        if is_full {
            rotation.reset();
        }
    }
}

#[test]
fn rotates_by_record_time_and_directory() {
    for (config, next, ends) in [
        ("rotate.interval.ms=10", place("a", 109), false),
        ("rotate.interval.ms=10", place("a", 110), true),
        ("rotate.interval.ms=10", place("b", 0), true),
        ("rotate.interval.ms=10; rotate.file.on.partition.change=false", place("b", 0), false),
        ("", place("b", 999), false),
        ("partitioner.max.open.files=1", place("b", 100), true),
    ] {
        let mut rotation = parse(config).unwrap().rotation();
        assert!(!rotation.ends_before(&next, 0));
        rotation.add(&place("a", 100), 1, 0);
        assert_eq!(rotation.ends_before(&next, 0), ends, "{config} {next:?}");
    }
}

#[test]
fn schedule_starts_at_local_midnight() {
    let layout = parse("rotate.schedule.interval.ms=25200000; timezone=Europe/Prague").unwrap();
    for (now, due) in [
        ("2026-01-05T07:00+01", "2026-01-05T14:00+01"),
        ("2026-01-05T22:00+01", "2026-01-06T00:00+01"),
        ("2026-03-29T01:00+01", "2026-03-29T08:00+02"),
    ] {
        let mut rotation = layout.rotation();
        assert_eq!(rotation.due_ms(), None);
        rotation.add(&place("a", 0), 1, ms(now));
        assert_eq!(rotation.due_ms(), Some(ms(due)));
        assert!(!rotation.ends_before(&place("a", 0), ms(due) - 1));
        assert!(rotation.ends_before(&place("a", 0), ms(due)));
    }
}

#[test]
fn each_record_resets_idle_timeout() {
    let mut rotation = parse("rotate.idle.ms=10").unwrap().rotation();
    for now in [0, 7] {
        rotation.add(&place("a", 0), 1, now);
        assert_eq!(rotation.due_ms(), Some(now + 10));
    }
}
