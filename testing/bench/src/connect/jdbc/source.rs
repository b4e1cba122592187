//! Compares our JDBC source with an equivalent plain loop (`drivers/Rows.java`).

use std::path::Path;

use anyhow::{Context, Result, ensure};
use e2e::vltava::{Server, free_address};
use serde_json::json;

use super::{SMALL, Servers, add};
use crate::admin::request;
use crate::connect::worker::Worker;
use crate::connect::{JSON_CONVERTER, TIMEOUT, create_topic, has_records};
use crate::driver::Tools;
use crate::figures::Figures;
use crate::vltava::Vltava;
use crate::wire::Wire;

const AVRO_CONVERTER: &str = "io.confluent.connect.avro.AvroConverter";
/// Long enough that `bulk` mode reads the table only once.
const POLL_INTERVAL_MS: &str = "3600000";

/// Name and row count of the warm-up table and the measured table.
type Tables = [(&'static str, u64); 2];

struct Case {
    mode: &'static str,
    format: &'static str,
    converter: &'static str,
}

const BULK_JSON: Case = Case { mode: "bulk", format: "JSON", converter: JSON_CONVERTER };
const CASES: [Case; 4] = [
    BULK_JSON,
    Case { mode: "incrementing", format: "JSON", converter: JSON_CONVERTER },
    Case { mode: "bulk", format: "Avro", converter: AVRO_CONVERTER },
    Case { mode: "incrementing", format: "Avro", converter: AVRO_CONVERTER },
];

impl Case {
    fn name(&self) -> String {
        format!("{}, {}", self.mode, self.format)
    }

    fn prefix(&self, reader: &str) -> String {
        format!("{reader}-{}-{}-", self.mode, self.format)
    }

    fn query(&self, table: &str) -> String {
        let order = if self.mode == "bulk" { "" } else { " WHERE id > -1 ORDER BY id" };
        format!("SELECT * FROM {table}{order}")
    }
}

/// Returns the topic to which [`measure_worker`] writes the small table, as JSON with schemas.
pub(super) fn topic_for_sinks() -> String {
    BULK_JSON.prefix("worker") + SMALL
}

pub(super) fn measure_worker(
    worker: &Worker,
    vltava: &Vltava,
    servers: &Servers<'_>,
    [warm_up, counted]: Tables,
    figures: &mut Figures,
) -> Result<()> {
    let (_registry, registry_url) = start_registry(vltava, servers)?;
    let mut wire = Wire::connect(servers.bootstrap)?;
    for case in &CASES {
        let mut read = |(table, rows): (&str, u64)| {
            let config = json!({
                "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector",
                "connection.url": servers.url(),
                "connection.user": "admin",
                "table.whitelist": table,
                "mode": case.mode,
                "incrementing.column.name": "id",
                "poll.interval.ms": POLL_INTERVAL_MS,
                "topic.prefix": case.prefix("worker"),
                "value.converter": case.converter,
                "value.converter.schema.registry.url": registry_url,
            });
            let topic = case.prefix("worker") + table;
            create_topic(&mut wire, &topic)?;
            worker.run((&topic, &config), || has_records(&mut wire, &topic, rows))
        };
        read(warm_up)?;
        add(figures, &case.name(), 0, read(counted)?, counted.1);
    }
    Ok(())
}

/// Returns the process and its URL.
fn start_registry(vltava: &Vltava, servers: &Servers<'_>) -> Result<(Server, String)> {
    let address = free_address()?.to_string();
    let command = vltava.registry(servers.bootstrap, &address);
    let registry = Server::start(command, &servers.folder.join("registry.out"))?;
    e2e::wait::until("the registry", TIMEOUT, || {
        let (status, answer) = request(&address, "GET", "/subjects", "")?;
        ensure!(status == 200, "{status} {answer}");
        Ok(())
    })?;
    Ok((registry, format!("http://{address}")))
}

/// Warms up and then measures all cases in one process.
pub(super) fn measure_loop(
    tools: &Tools,
    jdbc_driver: &Path,
    servers: &Servers<'_>,
    tables: Tables,
    figures: &mut Figures,
) -> Result<()> {
    let runs = || tables.iter().flat_map(|table| CASES.iter().map(move |case| (case, *table)));
    let mut wire = Wire::connect(servers.bootstrap)?;
    let mut command = tools.rows(jdbc_driver);
    command.args([servers.bootstrap, &format!("{}?user=admin", servers.url())]);
    for (case, (table, _)) in runs() {
        let topic = case.prefix("loop") + table;
        create_topic(&mut wire, &topic)?;
        command.args([case.format, table, &case.query(table), &topic]);
    }
    let output = e2e::process::run(&mut command, "")?;
    let mut lines = output.lines();
    for (case, (table, rows)) in runs() {
        has_records(&mut wire, &(case.prefix("loop") + table), rows)?;
        let cpu_seconds = lines.next().and_then(|line| line.parse().ok());
        let cpu_seconds = cpu_seconds.with_context(|| format!("the loop has printed {output}"))?;
        if table != SMALL {
            add(figures, &case.name(), 1, cpu_seconds, rows);
        }
    }
    Ok(())
}
