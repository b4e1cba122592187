use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use connect_api::Value;
use proptest::prelude::*;

use super::progress::{Remaining, TableCursor};
use super::*;
use crate::output::Change;
use crate::position::LogPosition;
use crate::signal::topic::ConsumedSignal;
use crate::signal::{InvalidSignal, Signal};
use crate::table::{Definition, Table};
use crate::tests::{Fixture, field};

const ALL: &str = r#"{"data-collections": [".*"]}"#;

#[test]
fn rejects_invalid_signals() {
    for (data, error) in [
        ("", InvalidSignal::NoTables),
        ("{", InvalidSignal::Json(1)),
        (r#"{"data-collections": ["a"], "type": "x"}"#, InvalidSignal::SnapshotType),
        (
            r#"{"data-collections": ["a"], "additional-condition": "a; b"}"#,
            InvalidSignal::Semicolon,
        ),
    ] {
        assert_eq!(Signal::parse("execute-snapshot", data), Err(error));
    }
}

#[test]
fn treats_null_in_signal_as_absent() {
    for fields in [
        r#""type": null, "surrogate-key": null, "message": null"#,
        r#""additional-conditions": null, "additional-condition": null"#,
        r#""additional-conditions": [null, {"data-collection": null, "filter": null}]"#,
    ] {
        let data = format!(r#"{{"data-collections": [".*", null], {fields}}}"#);
        assert_eq!(
            Signal::parse("execute-snapshot", &data),
            Signal::parse("execute-snapshot", ALL)
        );
    }
    let data = r#"{"data-collections": null}"#;
    assert_eq!(Signal::parse("stop-snapshot", data), Ok(Signal::Stop(Vec::new())));
    assert_eq!(Signal::parse("execute-snapshot", data), Err(InvalidSignal::NoTables));
}

#[test]
fn pause_and_stop_survive_restart() {
    let table = Fixture::new("", None).table;
    let mut progress = Progress::default();
    for (type_, data, includes) in [
        ("execute", ALL, Some(true)),
        ("pause", "", None),
        ("resume", "", Some(true)),
        ("stop", r#"{"data-collections": ["\"my shop\".orders"]}"#, Some(false)),
        ("stop", "", None),
    ] {
        progress.apply(Signal::parse(&format!("{type_}-snapshot"), data).unwrap()).unwrap();
        progress = progress.encode().map_or_default(|text| Progress::decode(&text).unwrap());
        assert_eq!(progress.current().map(|(request, _)| request.includes(table.name())), includes);
    }
    assert_eq!(progress.encode(), None);
}

#[test]
fn drops_outdated_rows_of_table_without_key() {
    let fixture = Fixture::new("", None);
    let name = fixture.table.name().clone();
    let definition = Definition { name: name.clone(), columns: Vec::new(), key: Vec::new() };
    let table = Arc::new(Table::new(&fixture.output.shared().settings, definition).unwrap());
    let mut window = Window::new(Some(name));
    window.observe(&table, [Some(row(1, 0).as_slice()), None], Vec::new());
    window.observe(&table, [None, Some(row(3, 0).as_slice())], Vec::new());
    let rows = (1..=3).map(|id| (Arc::clone(&table), row(id, 0))).collect();
    let watermark =
        Watermark { log_position: LogPosition::Lsn(9), sequence: Value::Null, details: Vec::new() };
    window.fill(Chunk { rows, watermark, next: None });
    window.observe(&table, [Some(row(2, 0).as_slice()), Some(row(2, 1).as_slice())], Vec::new());
    let sent: Vec<_> = window.close().unwrap().rows.into_iter().map(|(_, values)| values).collect();
    assert_eq!(sent, [row(3, 0)]);
}

#[test]
fn completes_rows_whose_updates_lack_large_values() {
    const UNSENT: i32 = -1;
    let table = Fixture::new("", None).table;
    let values = |row: [i32; 4]| row.map(Value::Int32).to_vec();
    let mut window = Window::new(Some(table.name().clone()));
    for update in [
        [1, 1, 1, UNSENT],
        [1, 2, UNSENT, UNSENT],
        [2, 1, 1, 1],
        [2, 2, 1, UNSENT],
        [3, 1, 1, UNSENT],
    ] {
        let unsent = (0..4).filter(|column| update[*column] == UNSENT).collect();
        window.observe(&table, [None, Some(&values(update))], unsent);
    }
    let rows = (1..=3).map(|id| (Arc::clone(&table), values([id, 0, 0, 0]))).collect();
    let watermark =
        Watermark { log_position: LogPosition::Lsn(9), sequence: Value::Null, details: Vec::new() };
    window.fill(Chunk { rows, watermark, next: None });
    window.observe(&table, [Some(&values([3, 0, 0, 0])), None], Vec::new());
    let sent: Vec<_> = window.close().unwrap().rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(sent, [values([1, 2, 1, 0])]);
}

/// A table of versioned rows, its log, and a reader. Each step is one action of one of them.
struct Model {
    fixture: Fixture,
    rows: BTreeMap<i32, u64>,
    lsn: u64,
    log: VecDeque<(u64, Change)>,
    reading: Option<(Job, Chunk)>,
    delivered: BTreeMap<i32, u64>,
}

fn row(id: i32, version: u64) -> Vec<Value> {
    vec![Value::Int32(id), Value::string(&version.to_string())]
}

impl Model {
    fn write(&mut self, id: i32, deletes: bool) {
        self.lsn += 1;
        self.rows.insert(id, self.lsn);
        self.rows.retain(|other, _| !deletes || *other != id);
        let after = row(id, self.lsn);
        let change = if deletes {
            Change::Delete(after)
        } else {
            Change::Update { before: None, after, unsent: Vec::new() }
        };
        self.log.push_back((self.lsn, change));
    }

    /// Reads a chunk, or finishes one. Writes can fall between the two.
    fn query(&mut self) {
        let log_position = LogPosition::Lsn(self.lsn);
        let table = &self.fixture.table;
        if let Some((job, mut chunk)) = self.reading.take() {
            chunk.watermark.log_position = log_position;
            job.reply.send(chunk).ok();
        } else if let Ok(job) = self.fixture.channels.jobs.try_recv() {
            let rows = self.rows.iter().filter(|_| job.cursor.is_some());
            let rows = rows.map(|(id, version)| (Arc::clone(table), row(*id, *version))).collect();
            let next = job
                .cursor
                .is_none()
                .then(|| TableCursor { table: table.name().clone(), remaining: Remaining::All });
            let watermark =
                Watermark { log_position, sequence: Value::Null, details: vec![Value::Null; 5] };
            self.reading = Some((job, Chunk { rows, watermark, next }));
        }
    }

    fn stream(&mut self) {
        if let Some((lsn, change)) = self.log.pop_front() {
            self.fixture.change(change);
            self.fixture.output.move_to(LogPosition::Lsn(lsn));
        }
        self.fixture.output.advance_snapshots(|_| false).unwrap();
        for record in self.fixture.records().into_iter().map(|record| record.record) {
            let Value::Int32(id) = field(&record.key.value, "id") else { continue };
            let previous = self.delivered.remove(id);
            if let Value::String(version) = field(field(&record.value.value, "after"), "item") {
                let version = version.parse().unwrap();
                assert!(previous <= Some(version), "an older row follows a newer one");
                self.delivered.insert(*id, version);
            }
        }
    }
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn snapshot_converges_under_concurrent_writes(steps in prop::collection::vec((0..10, 0..8), 0..60)) {
        let fixture = Fixture::new("", None);
        let rows = (0..8).map(|id| (id, 0)).collect();
        let signal = Some((String::new(), Signal::parse("execute-snapshot", ALL)));
        fixture.channels.signals.try_send(ConsumedSignal { partition: 0, next_offset: 1, signal }).unwrap();
        let mut model = Model { fixture, rows, lsn: 9, log: VecDeque::new(), reading: None, delivered: BTreeMap::new() };
        for (action, id) in steps {
            match action {
                0..3 => model.write(id, action == 0),
                3..6 => model.query(),
                6 if id == 0 => model.fixture.output.discard_chunk(),
                _ => model.stream(),
            }
        }
        for _ in 0..model.log.len() + 10 {
            model.query();
            model.stream();
        }
        prop_assert_eq!(model.delivered, model.rows);
    }
}
