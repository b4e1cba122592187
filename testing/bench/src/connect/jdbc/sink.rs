//! Our JDBC sink and Debezium's write the records of one topic into tables.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::source::topic_for_sinks;
use super::{COLUMNS, Costs, SMALL, Servers, add};
use crate::connect::JSON_CONVERTER;
use crate::connect::worker::Worker;

/// In the order of the report's columns.
#[derive(Debug, Clone, Copy)]
pub(super) enum Sink {
    Vltava,
    Debezium,
}

impl Sink {
    fn config(self, url: &str, mode: &str, table: &str) -> Value {
        let mut config = match self {
            Self::Vltava => json!({
                "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
                "connection.user": "admin",
                "table.name.format": table,
                "pk.mode": "record_value",
                "pk.fields": "id",
            }),
            Self::Debezium => json!({
                "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
                "connection.username": "admin",
                "connection.password": "unused",
                "collection.name.format": table,
                "primary.key.mode": "record_value",
                "primary.key.fields": "id",
            }),
        };
        config["connection.url"] = url.into();
        config["insert.mode"] = mode.into();
        config["topics"] = topic_for_sinks().into();
        config["value.converter"] = JSON_CONVERTER.into();
        config
    }
}

pub(super) fn measure(
    worker: &Worker,
    sink: Sink,
    servers: &Servers<'_>,
    costs: &mut Costs,
) -> Result<()> {
    let rows = costs.sink_rows;
    // Warm up both modes before measuring: the JVM is still compiling after one pass.
    for is_counted in [false, true] {
        for (mode, old_rows) in [("insert", 0), ("upsert", rows / 2)] {
            let run = if is_counted { "counted" } else { "warm_up" };
            let table = format!("{sink:?}_{mode}_{run}").to_lowercase();
            create_table(servers, &table, old_rows)?;
            let config = sink.config(&servers.url(), mode, &table);
            let cpu_seconds = worker.run((&table, &config), || has_row(servers, &table, rows))?;
            equals_small_table(servers, &table, rows)?;
            if is_counted {
                add(&mut costs.sink, mode, sink as usize, cpu_seconds, rows);
            }
        }
    }
    Ok(())
}

/// Creates the table with `old_rows` rows for the sink to update.
fn create_table(servers: &Servers<'_>, table: &str, old_rows: u64) -> Result<()> {
    let statements = format!(
        "CREATE TABLE {table} ({COLUMNS});
         INSERT INTO {table} SELECT n, 0, 'old', 0, false, now() FROM generate_series(1, {old_rows}) n;"
    );
    servers.sql(&statements).map(drop)
}

/// Looks up one row, which is much cheaper than a count.
fn has_row(servers: &Servers<'_>, table: &str, id: u64) -> Result<()> {
    let found = servers.sql(&format!("SELECT id FROM {table} WHERE id = {id}"))?;
    ensure!(!found.is_empty(), "{table} has no row {id}");
    Ok(())
}

fn equals_small_table(servers: &Servers<'_>, table: &str, rows: u64) -> Result<()> {
    let query = format!(
        "SELECT count(*), count(*) FILTER (WHERE written = {SMALL}) FROM {table} written LEFT JOIN {SMALL} USING (id)"
    );
    let counts = servers.sql(&query)?;
    ensure!(counts == format!("{rows}|{rows}"), "{table} has rows|right rows {counts}, not {rows}");
    Ok(())
}
