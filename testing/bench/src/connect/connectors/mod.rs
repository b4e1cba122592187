//! Connector cost compared with Kafka Connect or a plain loop, and REST proxy throughput.

mod cdc;
mod orders;
mod replicator;
mod rest;
mod sinks;

use std::path::Path;

use anyhow::{Result, ensure};

use super::worker::Worker;
use crate::figures::Figures;
use crate::kafka::Kafka;
use crate::page::Section;
use crate::vltava::Vltava;

/// Minimum for a meaningful measurement.
const MIN_RECORDS: u64 = 1_000;
/// Divisor of the record count for the warm-up run.
const WARM_UP_SHARE: u64 = 3;

/// One comparison, reported in a separate table.
#[derive(Debug)]
struct Row {
    name: &'static str,
    /// Before `--shrink`.
    records: u64,
    /// Full and short name of the baseline.
    beside: Option<(&'static str, &'static str)>,
    text: &'static str,
    measure: fn(&Stage<'_>, u64, &mut Figures) -> Result<()>,
}

const ROWS: [Row; 5] = [cdc::ROW, sinks::SEARCH, sinks::S3, replicator::ROW, rest::ROW];

/// The programs under test and their shared Vltava broker.
#[derive(Debug)]
pub(crate) struct Stage<'a> {
    pub(crate) vltava: &'a Vltava,
    pub(crate) kafka: &'a Kafka,
    /// The jars of Debezium's PostgreSQL source and of MirrorMaker's connectors.
    pub(crate) plugins: &'a Path,
    pub(crate) folder: &'a Path,
    pub(crate) bootstrap: &'a str,
}

impl Stage<'_> {
    /// Starts a new worker, so that its peak memory reflects one connector. Subject 0 is Vltava.
    fn worker(&self, subject: usize) -> Result<Worker> {
        if subject == 0 {
            return Worker::start(
                self.vltava.connect_standalone(),
                self.folder,
                self.bootstrap,
                "",
            );
        }
        let plugins = self.folder.join("plugins");
        std::fs::create_dir_all(&plugins)?;
        std::os::unix::fs::symlink(std::path::absolute(self.plugins)?, plugins.join("all"))?;
        Worker::start(
            self.kafka.connect_standalone(),
            self.folder,
            self.bootstrap,
            "plugin.path=plugins\n",
        )
    }
}

/// The chosen rows, each with its number of records and its figures.
#[derive(Debug)]
pub(crate) struct Costs(Vec<(Row, u64, Figures)>);

impl Costs {
    /// Selects rows whose name contains `part`, ignoring case.
    pub(crate) fn new(part: Option<&str>, shrink: u64) -> Self {
        let part = part.unwrap_or_default().to_lowercase();
        let rows = ROWS.into_iter().filter(|row| row.name.to_lowercase().contains(&part));
        let with_figures = |row: Row| {
            let records = (row.records / shrink).max(MIN_RECORDS);
            (row, records, Figures::default())
        };
        Self(rows.map(with_figures).collect())
    }

    pub(crate) fn rows(&self) -> usize {
        self.0.len()
    }

    /// Runs a row once. On failure, its section of the page is left unchanged.
    pub(crate) fn measure(&mut self, row: usize, stage: &Stage<'_>) -> Result<()> {
        let (row, records, figures) = &mut self.0[row];
        eprintln!("{}", row.name);
        (row.measure)(stage, *records, figures).inspect_err(|_| *figures = Figures::default())
    }

    /// Returns one section per row, so that running one row preserves the other results.
    pub(crate) fn sections(&self, options: &str) -> Vec<Section> {
        let measured = self.0.iter().filter(|(.., figures)| !figures.is_empty());
        let section = |(row, records, figures): &(Row, u64, Figures)| {
            let table = match row.beside {
                Some((other, short)) => figures.table_beside(row.name, other, short),
                None => figures.table_alone(row.name),
            };
            let text = row.text.replace("{records}", &records.to_string());
            Section::new(
                row.name,
                format!("`cargo xtask bench --part connectors {options}`\n\n{text}\n{table}"),
            )
        };
        measured.map(section).collect()
    }
}

fn add_cpu(figures: &mut Figures, what: &str, subject: usize, cpu_seconds: f64, records: u64) {
    let name = format!("{what}: CPU seconds for a million records");
    figures.add(name, 1e6, 2, " s", subject, cpu_seconds / records as f64);
}

fn add_memory(figures: &mut Figures, subject: usize, bytes: u64) {
    figures.add("peak memory", 1e-6, 0, " MB", subject, bytes as f64);
}

/// Records the worker's peak memory and stops it.
fn finish(mut worker: Worker, figures: &mut Figures, subject: usize) -> Result<()> {
    add_memory(figures, subject, worker.process.peak_bytes()?);
    worker.process.stop()
}

fn same_count(what: &str, found: u64, expected: u64) -> Result<()> {
    ensure!(found == expected, "{what} has {found} of {expected} records");
    Ok(())
}
