//! Compares a Streams worker with Kafka Streams and Flink SQL on the same apps, topics and broker.
//!
//! The apps are in `bin/streams-worker` and `drivers/streams`. Each round runs an app with empty
//! state. Each peer reuses one JVM, and Vltava starts a new process.

mod fixture;
mod flink;
mod input;
mod job;
mod latency;
mod nexmark;
mod restoration;
mod rows;
mod scaling;
mod sql;
mod throughput;
mod worker;

use self::fixture::Fixture;
use crate::harness::{Bench, Kind, Workload};

/// A stateless and a stateful app, which also run with the guarantee that is not their default.
const WITH_BOTH_GUARANTEES: [&str; 2] = ["q1", "windowed-count"];

pub(crate) fn run(bench: &mut Bench) {
    let mut suite = bench.suite("streams", Fixture::start);
    for row in &rows::ALL {
        let guarantee = row.default_guarantee();
        let title = format!("{}, {}", row.title, guarantee.name());
        let workload = Workload::new(format!("streams-{}", row.app), title).charted();
        suite.run(workload, |fixture| throughput::contenders(fixture, row, guarantee));
    }
    for row in rows::ALL.iter().filter(|row| WITH_BOTH_GUARANTEES.contains(&row.app)) {
        let guarantee = row.default_guarantee().other();
        let name = format!("streams-{}-{}", row.app, guarantee.name());
        let workload = Workload::new(name, format!("{}, {}", row.title, guarantee.name()));
        suite.run(workload.table("streams-guarantee"), |fixture| {
            throughput::contenders(fixture, row, guarantee)
        });
    }
    let workload = Workload::new("streams-scaling", "Windowed count");
    suite.run(workload.table("streams-scaling").cold(), scaling::contenders);

    let title = format!("Nexmark q1, {} records/s", latency::RATE);
    let workload = Workload::new("streams-latency", title).kind(Kind::Latency);
    suite.run(workload.table("streams-other"), |fixture| Ok(latency::contenders(fixture)));

    let workload = Workload::new("streams-restore", "Restore 250 MB of state").kind(Kind::Duration);
    suite.run(workload.table("streams-other"), |fixture| Ok(restoration::contenders(fixture)));
}
