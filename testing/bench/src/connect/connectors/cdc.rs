//! Compares our PostgreSQL source with Debezium's on a snapshot and on streamed inserts.

use anyhow::Result;
use e2e::postgres::Postgres;
use serde_json::{Value, json};

use super::{Row, Stage, WARM_UP_SHARE, add_cpu, finish};
use crate::connect::jdbc::{COLUMNS, DATABASE, insert};
use crate::connect::worker::Worker;
use crate::connect::{JSON_CONVERTER, TIMEOUT, create_topic, has_records};
use crate::figures::{Figures, SUBJECTS};
use crate::wire::Wire;

pub(super) const ROW: Row = Row {
    name: "Change data capture",
    records: 400_000,
    beside: Some(("Kafka Connect 4.3.1, Debezium 3.6", "Kafka")),
    text: "A standalone worker reads a PostgreSQL snapshot of {records} six-column rows, and \
        then as many inserts from the log, in transactions of 1,000. Both workers have the same \
        configuration, write schemaless JSON to one partition, and warm up with a third as many \
        rows. The snapshot includes connector startup.",
    measure,
};

const TRANSACTION_ROWS: u64 = 1_000;

fn measure(stage: &Stage<'_>, rows: u64, figures: &mut Figures) -> Result<()> {
    let postgres = Postgres::start()?;
    for subject in 0..SUBJECTS {
        let worker = stage.worker(subject)?;
        capture(stage, &worker, &postgres, &format!("warm_up_{subject}"), rows / WARM_UP_SHARE)?;
        let [snapshot, log] =
            capture(stage, &worker, &postgres, &format!("counted_{subject}"), rows)?;
        add_cpu(figures, "snapshot", subject, snapshot, rows);
        add_cpu(figures, "log", subject, log, rows);
        finish(worker, figures, subject)?;
    }
    Ok(())
}

/// Returns the CPU seconds of the snapshot and of streaming. The table, slot, publication and
/// connector share one name.
fn capture(
    stage: &Stage<'_>,
    worker: &Worker,
    postgres: &Postgres,
    name: &str,
    rows: u64,
) -> Result<[f64; 2]> {
    let table =
        format!("CREATE TABLE {name} ({COLUMNS}); CREATE PUBLICATION {name} FOR TABLE {name};");
    postgres.run(DATABASE, &format!("{table} {} VACUUM ANALYZE {name};", insert(name, 1, rows)))?;
    let (mut wire, topic) = (Wire::connect(stage.bootstrap)?, format!("{name}.public.{name}"));
    create_topic(&mut wire, &topic)?;
    let mut cpu_seconds_at = |records| {
        e2e::wait::until(name, TIMEOUT, || has_records(&mut wire, &topic, records))?;
        worker.process.cpu_seconds()
    };

    let before = worker.process.cpu_seconds()?;
    worker.create(name, &config(postgres, name))?;
    let after_snapshot = cpu_seconds_at(rows)?;
    let firsts = (rows + 1..=2 * rows).step_by(TRANSACTION_ROWS as usize);
    let inserts =
        firsts.map(|first| insert(name, first, (first + TRANSACTION_ROWS - 1).min(2 * rows)));
    postgres.run(DATABASE, &inserts.collect::<String>())?;
    let after_log = cpu_seconds_at(2 * rows)?;
    worker.delete(name)?;
    Ok([after_snapshot - before, after_log - after_snapshot])
}

fn config(postgres: &Postgres, name: &str) -> Value {
    json!({
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "127.0.0.1",
        "database.port": postgres.port().to_string(),
        "database.user": "admin",
        "database.password": "unused",
        "database.dbname": DATABASE,
        "plugin.name": "pgoutput",
        "slot.name": name,
        "publication.name": name,
        "topic.prefix": name,
        "table.include.list": format!("public.{name}"),
        "key.converter": JSON_CONVERTER,
        "key.converter.schemas.enable": "false",
        "value.converter": JSON_CONVERTER,
        "value.converter.schemas.enable": "false",
    })
}
