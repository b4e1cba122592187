//! Joins on the test driver. Both sides have strings, in the topics `l` and `r`; a result is the
//! two values, with `_` for an absent one.

mod declared;
mod foreign_key;
mod formats;
mod misses;
mod streams;
mod tables;
mod versioned;
mod windowed;

use super::Kind;
use crate::operators::testing::{pipe, written};
use crate::{JoinWindows, KStream, KTable, StreamsBuilder, TestDriver};

type Key = Option<String>;
type Stream = KStream<Key, String>;
type Table = KTable<Key, String>;

const KINDS: [Kind; 3] = [Kind::Inner, Kind::Left, Kind::Outer];

/// The input of the tables in Kafka's documentation of joins.
const DOCUMENTED_INPUT: [&str; 15] = [
    "l:k=-@1", "r:k=-@2", "l:k=A@3", "r:k=a@4", "l:k=B@5", "r:k=b@6", "l:k=-@7", "r:k=-@8",
    "l:k=C@9", "r:k=c@10", "r:k=-@11", "l:k=-@12", "r:k=-@13", "r:k=d@14", "l:k=D@15",
];

fn both(_: Key, left: impl Into<Option<String>>, right: impl Into<Option<String>>) -> String {
    [left.into(), right.into()].map(|value| value.unwrap_or_else(|| "_".to_owned())).concat()
}

fn join_streams(kind: Kind, left: &Stream, right: &Stream, windows: JoinWindows) -> Stream {
    match kind {
        Kind::Inner => left.join("j", right, windows, both),
        Kind::Left => left.left_join("j", right, windows, both),
        Kind::Outer => left.outer_join("j", right, windows, both),
    }
}

fn join_tables(kind: Kind, name: &str, left: &Table, right: &Table) -> Table {
    match kind {
        Kind::Inner => left.join(name, right, both),
        Kind::Left => left.left_join(name, right, both),
        Kind::Outer => left.outer_join(name, right, both),
    }
}

fn drive(build: impl FnOnce(&StreamsBuilder) -> Stream) -> TestDriver {
    let builder = StreamsBuilder::new();
    build(&builder).to("out");
    TestDriver::new(builder.build().unwrap()).unwrap()
}

/// Pipes one record and returns its results.
fn results(driver: &mut TestDriver, record: &str) -> Vec<String> {
    let before = driver.written("out").len();
    pipe(driver, &[record]);
    assert_eq!(driver.take_failures(), []);
    written(driver, "out").split_off(before)
}

#[track_caller]
fn assert_results(mut driver: TestDriver, steps: &[(&str, &str)]) {
    for (record, expected) in steps {
        assert_eq!(results(&mut driver, record).join(" "), *expected, "after {record}");
    }
}

/// Asserts the exact results of [`DOCUMENTED_INPUT`], by input timestamp.
#[track_caller]
fn assert_documented(driver: &mut TestDriver, expected: &[(usize, &str)]) {
    for (record, time) in DOCUMENTED_INPUT.into_iter().zip(1..) {
        let values =
            expected.iter().filter(|row| row.0 == time).flat_map(|row| row.1.split_whitespace());
        let expected: Vec<String> = values.map(|value| format!("k={value}@{time}")).collect();
        assert_eq!(results(driver, record), expected, "after {record}");
    }
}
