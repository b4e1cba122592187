//! Helpers that run SQL through the [`Driver`], and the tests of whole dataflows.

mod memory;
mod planning;
mod streams;
mod time;

use std::collections::BTreeMap;
use std::sync::Arc;

use sql::execute::{self, Scan, Sources};
use sql::relation::{Definition, Source};
use sql::{Catalog, Program, Relation};
use sql_expr::user::UserFunction;
use sql_types::{Datum, Result, Timestamp, Zone, text};
use xxhash_rust::xxh3::xxh3_64;

use crate::plan::list;
use crate::{Cause, Dataflow, Driver, DriverOptions, Limits, Options, SinkId, SourceId};

/// The relations of [`check`].
const RELATIONS: &str = "
    CREATE TABLE t (k int PRIMARY KEY, a int, b int);
    CREATE TABLE u (k int PRIMARY KEY, a int, b int);
    CREATE SOURCE s (k int, a int, b int);";

struct NoCatalog;

impl Catalog for NoCatalog {
    fn topic(&self, _: &str) -> Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

pub(crate) fn plan(sql: &str) -> Result<Dataflow> {
    Dataflow::plan(&Program::compile(sql, &NoCatalog)?, Options::default())
}

/// Runs a program on rows that are written as text, such as `1, a, NULL`.
#[derive(Debug)]
pub(crate) struct Harness {
    pub driver: Driver,
}

impl Harness {
    /// Seed 0 has one partition and a fixed schedule. Other seeds have several partitions, small
    /// batches and restarts, and the even ones also have little memory.
    pub(crate) fn new(sql: &str, seed: u64) -> Self {
        Self::start(plan(sql).unwrap(), seed)
    }

    fn start(dataflow: Dataflow, seed: u64) -> Self {
        let mut options = DriverOptions::default();
        if seed > 0 {
            let memory_bytes = if seed.is_multiple_of(2) { 2000 } else { 1 << 20 };
            options = DriverOptions {
                partitions: 3,
                seed: Some(seed),
                batch_rows: 8,
                restart_one_in: 10,
                limits: Limits { memory_bytes, ..Limits::default() },
                ..options
            };
        }
        Self { driver: Driver::new(Arc::new(dataflow), options).unwrap() }
    }

    /// Adds a row to a source, or replaces the row of a table. A source's rows all go to its first
    /// partition, so with several partitions only [`Self::advance`] closes windows.
    pub(crate) fn insert(&mut self, name: &str, row: &str) -> &mut Self {
        let (id, relation) = self.source(name);
        let columns: Vec<_> = (0..relation.columns.len()).collect();
        self.append(id, &self.parse(&relation, &columns, row), 1)
    }

    /// Deletes the row of a table that has this primary key.
    pub(crate) fn delete(&mut self, name: &str, key: &str) -> &mut Self {
        let (id, relation) = self.source(name);
        let columns = definition(&relation).primary_key.clone().unwrap();
        self.append(id, &self.parse(&relation, &columns, key), -1)
    }

    /// Raises the watermarks of all sources, after their current rows.
    pub(crate) fn advance(&mut self, time: &str) -> &mut Self {
        self.driver.advance_watermarks(Timestamp::parse(time).unwrap()).unwrap();
        self
    }

    /// Sets the wall clock, after the current rows.
    pub(crate) fn set_clock(&mut self, time: &str) -> &mut Self {
        self.driver.run().unwrap();
        self.driver.set_clock(Timestamp::parse(time).unwrap());
        self
    }

    /// Returns the rows of a view in ascending order.
    pub(crate) fn rows(&mut self, view: &str) -> Vec<String> {
        let sink = self.finish(view);
        self.driver.rows(sink).iter().map(|row| self.format(row)).collect()
    }

    /// Returns the rows that a view's sink has written since the last call, with all their columns.
    pub(crate) fn sink_rows(&mut self, view: &str) -> Vec<Vec<Datum>> {
        let sink = self.finish(view);
        self.driver.take_changes(sink).into_iter().map(|(row, _)| row.to_vec()).collect()
    }

    /// Returns a view's records since the last call, each with `+` or `-` before its row.
    pub(crate) fn changes(&mut self, view: &str) -> Vec<String> {
        let sink = self.finish(view);
        let width = self.driver.dataflow().sinks[sink.0].definition.view.columns.len();
        let mut records = Vec::new();
        for (row, weight) in self.driver.take_changes(sink) {
            let sign = if weight > 0 { '+' } else { '-' };
            let record = format!("{sign}{}", self.format(&row[..width]));
            records.extend((0..weight.abs()).map(|_| record.clone()));
        }
        records
    }

    /// Returns the message of each failure since the last call, or `late`.
    pub(crate) fn rejections(&mut self) -> Vec<String> {
        self.driver.run().unwrap();
        let causes = self.driver.take_rejections().into_iter().map(|it| it.failure.cause);
        causes
            .map(|cause| match cause {
                Cause::Error(error) => error.message().to_owned(),
                Cause::Late => "late".to_owned(),
            })
            .collect()
    }

    fn finish(&mut self, view: &str) -> SinkId {
        self.driver.run().unwrap();
        self.driver.sink(view).unwrap()
    }

    fn source(&self, name: &str) -> (SourceId, Arc<Relation>) {
        let id = self.driver.source(name).unwrap();
        (id, self.driver.dataflow().sources[id.0].relation.clone())
    }

    fn append(&mut self, source: SourceId, row: &[Datum], weight: i64) -> &mut Self {
        let relation = &self.driver.dataflow().sources[source.0].relation;
        let partition = definition(relation).primary_key.as_ref().map_or(0, |key| {
            let key: Vec<_> = key.iter().map(|column| row[*column].clone()).collect();
            xxh3_64(self.format(&key).as_bytes()) as u32
        });
        self.driver.append(source, partition, row, weight);
        self
    }

    fn zone(&self) -> &Zone {
        &self.driver.dataflow().zone
    }

    /// Returns a row of `relation` that has the values of `text` in `columns`.
    fn parse(&self, relation: &Relation, columns: &[usize], text: &str) -> Vec<Datum> {
        let mut row = vec![Datum::Null; relation.columns.len()];
        for (column, value) in columns.iter().zip(text.split(", ")) {
            if value != "NULL" {
                let ty = &relation.columns[*column].ty;
                row[*column] = text::parse(value, ty, self.zone()).unwrap();
            }
        }
        row
    }

    fn format(&self, row: &[Datum]) -> String {
        list(row.iter().map(|value| match value {
            Datum::Null => "NULL".to_owned(),
            _ => text::to_string(value, self.zone()).unwrap(),
        }))
    }
}

fn definition(relation: &Relation) -> &Source {
    match &relation.definition {
        Definition::Source(source) => source,
        _ => panic!("{} is not a source", relation.name),
    }
}

/// The current rows of each relation, by their key or their position.
#[derive(Default)]
struct Contents(BTreeMap<String, BTreeMap<i32, Vec<Datum>>>);

impl Sources for Contents {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        for row in self.0.get(&scan.relation.name).into_iter().flat_map(BTreeMap::values) {
            sink(&scan.columns.iter().map(|column| row[*column].clone()).collect::<Vec<_>>())?;
        }
        Ok(())
    }
}

/// Checks that a view over [`RELATIONS`] equals its query, after each round of random changes.
pub(crate) fn check(query: &str) {
    let sql = format!("{RELATIONS} CREATE MATERIALIZED VIEW v AS {query};");
    let program = Program::compile(&sql, &NoCatalog).unwrap();
    let Definition::View(view) = &program.sinks[0].view.definition else { unreachable!() };
    for seed in 0..6 {
        let dataflow = Dataflow::plan(&program, Options { is_single_task: seed == 5 }).unwrap();
        let mut harness = Harness::start(dataflow, seed);
        let mut random = fastrand::Rng::with_seed(seed);
        let mut contents = Contents::default();
        for round in 0..8 {
            let context = sql_expr::Context::default();
            let limits = execute::Limits::default();
            let mut expected = execute::run(&view.plan, &contents, &context, limits).unwrap();
            expected.sort_by(|left, right| execute::compare_rows(&[], left, right));
            let expected: Vec<_> = expected.iter().map(|row| harness.format(row)).collect();
            let rows = harness.rows("v");
            let dataflow = harness.driver.dataflow();
            assert_eq!(rows, expected, "seed {seed}, round {round}: {query}\n{dataflow}");
            for _ in 0..random.usize(1..20) {
                change_randomly(&mut harness, &mut contents, &mut random);
            }
        }
    }
}

fn change_randomly(harness: &mut Harness, contents: &mut Contents, random: &mut fastrand::Rng) {
    let count = harness.driver.dataflow().sources.len();
    if count == 0 {
        return;
    }
    let source = SourceId(random.usize(..count));
    let relation = harness.driver.dataflow().sources[source.0].relation.clone();
    let key = random.i32(0..10);
    let mut value = || Datum::from(Some(random.i32(-1..5)).filter(|value| *value >= 0));
    let row = vec![Datum::from(key), value(), value()];
    let rows = contents.0.entry(relation.name.clone()).or_default();
    if definition(&relation).primary_key.is_none() {
        harness.driver.append(source, random.u32(..), &row, 1);
        rows.insert(rows.len() as i32, row);
    } else if random.u8(..4) == 0 {
        harness.append(source, &row[..1], -1);
        rows.remove(&key);
    } else {
        harness.append(source, &row, 1);
        rows.insert(key, row);
    }
}
