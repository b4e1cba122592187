//! The memory of a task while a watermark removes much state.

use std::collections::HashSet;
use std::ops::Range;

use bytes::Bytes;
use sql::Program;
use sql_types::{Datum, Result, Timestamp};

use super::NoCatalog;
use crate::{
    Batch, Dataflow, Direction, ExchangeId, Failure, Instance, Limits, MemoryStorage, NodeId,
    Options, Outputs, Progress, SinkId, Storage, StoreId, Task,
};

const KEYS: i32 = 8000;

/// Counts the keys that have been read and not yet deleted. An expiring key is in memory that long.
#[derive(Debug, Default)]
struct CountingStorage {
    inner: MemoryStorage,
    held: HashSet<(StoreId, Bytes)>,
    max_held: usize,
}

impl CountingStorage {
    fn hold(&mut self, store: StoreId, key: &[u8]) {
        self.held.insert((store, Bytes::copy_from_slice(key)));
        self.max_held = self.max_held.max(self.held.len());
    }
}

impl Storage for CountingStorage {
    fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>> {
        let value = self.inner.get(store, key)?;
        if value.is_some() {
            self.hold(store, key);
        }
        Ok(value)
    }

    fn scan(
        &mut self,
        store: StoreId,
        range: Range<&[u8]>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>> {
        let entries = self.inner.scan(store, range, direction, limit)?;
        entries.iter().for_each(|(key, _)| self.hold(store, key));
        Ok(entries)
    }

    fn put(&mut self, store: StoreId, key: &[u8], value: &[u8]) -> Result<()> {
        self.inner.put(store, key, value)
    }

    fn delete(&mut self, store: StoreId, key: &[u8]) -> Result<()> {
        self.held.remove(&(store, Bytes::copy_from_slice(key)));
        self.inner.delete(store, key)
    }
}

#[derive(Default)]
struct Records(Vec<Vec<u8>>);

impl Outputs for Records {
    fn send(&mut self, _: ExchangeId, _: u32, record: &[u8]) {
        self.0.push(record.to_vec());
    }

    fn write(&mut self, _: SinkId, _: &Batch) {}

    fn fail(&mut self, _: NodeId, failure: Failure) {
        panic!("{failure:?}");
    }
}

fn finish(instance: &mut Instance, storage: &mut dyn Storage, records: &mut Records) {
    while instance.run(storage, records).unwrap() == Progress::More {}
}

/// Flushes the source task, and passes its output to a new instance of the other task.
fn commit(
    dataflow: &Dataflow,
    source: &mut Instance,
    storage: &mut dyn Storage,
    mut sent: Records,
) {
    source.flush(Timestamp(0)).unwrap();
    finish(source, &mut MemoryStorage::default(), &mut sent);

    let task = Task { fragment: dataflow.exchanges[0].reader, partition: 0 };
    let limits = Limits { memory_bytes: 10_000, ..Limits::default() };
    let mut reader = Instance::new(dataflow, task, &[1, 1], limits, Timestamp(0)).unwrap();
    finish(&mut reader, storage, &mut Records::default());
    for record in sent.0 {
        reader.receive(ExchangeId(0), &record).unwrap();
        finish(&mut reader, storage, &mut Records::default());
    }
    reader.flush(Timestamp(0)).unwrap();
    finish(&mut reader, storage, &mut Records::default());
}

/// Returns the most keys in memory while the state of [`KEYS`] rows expires.
fn max_held_keys(query: &str) -> usize {
    let sql = format!(
        "CREATE SOURCE e (k int, ts timestamp, WATERMARK FOR ts AS ts - interval '1 s');
         CREATE MATERIALIZED VIEW v AS {query}"
    );
    let program = Program::compile(&sql, &NoCatalog).unwrap();
    let dataflow = Dataflow::plan(&program, Options { is_single_task: true }).unwrap();
    let task = Task { fragment: dataflow.sources[0].fragment, partition: 0 };
    let mut source =
        Instance::new(&dataflow, task, &[1, 1], Limits::default(), Timestamp(0)).unwrap();
    let mut sent = Records::default();
    finish(&mut source, &mut MemoryStorage::default(), &mut sent);

    let mut rows = Batch::new(2);
    (0..KEYS).for_each(|key| rows.push([key.into(), Datum::Timestamp(Timestamp(0))], 1));
    source.push(&mut rows).unwrap();
    finish(&mut source, &mut MemoryStorage::default(), &mut sent);
    let mut storage = CountingStorage::default();
    commit(&dataflow, &mut source, &mut storage.inner, sent);

    source.advance_watermark(Timestamp::INFINITY);
    commit(&dataflow, &mut source, &mut storage, Records::default());
    storage.max_held
}

#[test]
fn expiry_does_not_load_all_keys_of_a_window() {
    let windows = "TUMBLE(e, ts, interval '1 minute')";
    let held = [
        format!("SELECT k, window_end, count(*) FROM {windows} GROUP BY 1, 2"),
        format!("SELECT k, window_end, count(*) FROM {windows} GROUP BY 1, 2 EMIT ON WINDOW CLOSE"),
        format!("SELECT window_end, count(DISTINCT k::numeric) FROM {windows} GROUP BY 1"),
        "SELECT DISTINCT ON (k, ts) k, ts FROM e".to_owned(),
        "SELECT * FROM (SELECT *, rank() OVER (PARTITION BY k, ts ORDER BY -k) AS n FROM e) ranked
         WHERE n <= 2"
            .to_owned(),
        "SELECT k, window_end FROM SESSION(TABLE e PARTITION BY k, ts, interval '1 s')".to_owned(),
    ]
    .map(|query| max_held_keys(&query));
    assert!(held.iter().all(|held| *held < KEYS as usize / 2), "{held:?}");
}
