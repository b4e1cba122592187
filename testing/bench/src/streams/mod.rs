//! Compares our Streams worker with Kafka Streams on the same apps, topics and Vltava broker.
//!
//! | file | contents |
//! |---|---|
//! | `options`, `rows` | options and workloads |
//! | `input`, `nexmark` | seeded records |
//! | `topics`, `digest` | filling, watching and reading topics; whether results agree |
//! | `job`, `programs`, `worker` | a run of an app; the process that runs it (`bin/streams-worker`, `vltava streams`, `drivers/streams`) |
//! | `stage` | shared broker, input topics and warm JVM |
//! | `throughput`, `restoration`, `latency`, `idle` | the measurements |
//! | `report`, `tables` | their section of the page |

mod digest;
mod idle;
mod input;
mod job;
mod latency;
mod nexmark;
mod options;
mod programs;
mod report;
mod restoration;
mod rows;
mod stage;
mod tables;
mod throughput;
mod topics;
mod worker;

use std::path::Path;
use std::time::Instant;

use anyhow::Result;

pub(crate) use self::options::Options;
pub(crate) use self::programs::Programs;
pub(crate) use self::report::Report;
use self::stage::Stage;
pub(crate) use self::topics::Topics;
use crate::server::Plan;

/// Plans one broker with no initial rebalance delay.
pub(crate) fn plan() -> Plan {
    Plan { settings: vec![("group.initial.rebalance.delay.ms", "0".to_owned())], ..Plan::single() }
}

/// Measures the selected rows once, recording failures in the report.
pub(crate) fn measure(
    programs: &Programs,
    (folder, bootstrap): (&Path, &str),
    report: &mut Report,
) -> Result<()> {
    let choice = report.choice.clone();
    let mut stage = Stage::new(programs, &choice, folder, bootstrap)?;
    let mut attempt = |name: &str, row: &dyn Fn(&mut Stage<'_>, &mut Report) -> Result<()>| {
        let began = Instant::now();
        if let Err(error) = row(&mut stage, report) {
            eprintln!("  {name} has failed: {error:#}");
            report.failures.push(format!("The row \"{name}\" has failed: {error:#}."));
        }
        eprintln!("  {name}: took {:.0} s", began.elapsed().as_secs_f64());
    };
    for row in rows::ALL.iter().filter(|row| choice.has(row.name)) {
        for guarantee in choice.guarantees() {
            let name = format!("{}, {}", row.name, guarantee.name());
            attempt(&name, &|stage, report| throughput::measure(stage, row, guarantee, report));
        }
    }
    if choice.has("latency") {
        attempt("latency", &latency::measure);
    }
    if choice.has("idle") {
        attempt("idle", &idle::measure);
    }
    if choice.has("restoration") {
        attempt("restoration", &restoration::measure);
    }
    Ok(())
}
