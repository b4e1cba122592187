//! Cost of copying rows from a table to a topic and on to another table. All subjects share one
//! PostgreSQL server and one Vltava broker.

mod sink;
mod source;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use e2e::postgres::Postgres;

use super::worker::Worker;
use crate::driver::Tools;
use crate::figures::Figures;
use crate::kafka::Kafka;
use crate::vltava::Vltava;

/// Rows per measured source run, before `--shrink`.
pub(crate) const ROWS: u64 = 400_000;
/// Size ratio of the large table to the small one.
const SMALL_SHARE: u64 = 4;
/// Table for measured source runs.
const LARGE: &str = "large";
/// Table for source warm-up and sink input.
const SMALL: &str = "small";
pub(super) const DATABASE: &str = "postgres";
/// Must match `drivers/Rows.java`.
pub(super) const COLUMNS: &str = "id bigint PRIMARY KEY, customer integer NOT NULL, item text NOT NULL, \
    price double precision NOT NULL, paid boolean NOT NULL, created timestamp NOT NULL";

#[derive(Debug)]
pub(crate) struct Costs {
    pub(crate) source_rows: u64,
    pub(crate) sink_rows: u64,
    /// Compared with the plain loop.
    pub(crate) source: Figures,
    /// Compared with Debezium's sink on Kafka Connect.
    pub(crate) sink: Figures,
}

impl Costs {
    pub(crate) fn new(rows: u64) -> Self {
        let (source, sink) = Default::default();
        Self { source_rows: rows, sink_rows: rows / SMALL_SHARE, source, sink }
    }
}

#[derive(Debug)]
pub(crate) struct Programs<'a> {
    pub(crate) vltava: &'a Vltava,
    pub(crate) kafka: &'a Kafka,
    pub(crate) tools: &'a Tools,
    /// The jars of Debezium's sink.
    pub(crate) debezium: &'a Path,
}

struct Servers<'a> {
    postgres: Postgres,
    bootstrap: &'a str,
    /// Working directory of the workers and the registry.
    folder: &'a Path,
}

impl Servers<'_> {
    fn url(&self) -> String {
        format!("jdbc:postgresql://{}/{DATABASE}", self.postgres.address())
    }

    fn sql(&self, statements: &str) -> Result<String> {
        Ok(self.postgres.run(DATABASE, statements)?.trim().to_owned())
    }

    fn fill(&self, table: &str, rows: u64) -> Result<()> {
        let insert = insert(table, 1, rows);
        self.sql(&format!("CREATE TABLE {table} ({COLUMNS}); {insert} VACUUM ANALYZE {table};"))
            .map(drop)
    }
}

pub(super) fn insert(table: &str, first: u64, last: u64) -> String {
    format!(
        "INSERT INTO {table}
         SELECT n, n % 10000, md5(n::text), n % 100000 / 100.0, n % 2 = 0, timestamp '2025-01-01' + n * interval '1 second'
         FROM generate_series({first}, {last}) n;"
    )
}

/// One run of all sources and sinks.
pub(crate) fn measure(
    programs: &Programs<'_>,
    (folder, bootstrap): (&Path, &str),
    costs: &mut Costs,
) -> Result<()> {
    let servers = Servers { postgres: Postgres::start()?, bootstrap, folder };
    let tables = [(SMALL, costs.sink_rows), (LARGE, costs.source_rows)];
    tables.iter().try_for_each(|(table, rows)| servers.fill(table, *rows))?;

    let mut ours = Worker::start(programs.vltava.connect_standalone(), folder, bootstrap, "")?;
    source::measure_worker(&ours, programs.vltava, &servers, tables, &mut costs.source)?;
    let driver = jdbc_driver(programs.debezium)?;
    source::measure_loop(programs.tools, &driver, &servers, tables, &mut costs.source)?;
    sink::measure(&ours, sink::Sink::Vltava, &servers, costs)?;
    ours.process.stop()?;

    std::fs::create_dir(folder.join("plugins"))?;
    let jars = std::path::absolute(programs.debezium)?;
    std::os::unix::fs::symlink(jars, folder.join("plugins/debezium"))?;
    let command = programs.kafka.connect_standalone();
    let mut kafkas = Worker::start(command, folder, bootstrap, "plugin.path=plugins\n")?;
    sink::measure(&kafkas, sink::Sink::Debezium, &servers, costs)?;
    kafkas.process.stop()
}

fn jdbc_driver(jars: &Path) -> Result<PathBuf> {
    let missing = || format!("{} has no postgresql-*.jar", jars.display());
    let mut files = std::fs::read_dir(jars).with_context(missing)?.flatten();
    let driver = files.find(|file| file.file_name().to_string_lossy().starts_with("postgresql-"));
    Ok(driver.with_context(missing)?.path())
}

fn add(figures: &mut Figures, what: &str, subject: usize, cpu_seconds: f64, rows: u64) {
    let name = format!("{what}: CPU seconds for a million rows");
    figures.add(name, 1e6, 2, " s", subject, cpu_seconds / rows as f64);
}
