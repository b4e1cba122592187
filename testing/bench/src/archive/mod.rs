//! Workloads of a cluster whose archive is in SeaweedFS on this host.

mod fixture;
mod standby;
mod tiered;
mod upload;

use self::fixture::Fixture;
use self::standby::Pair;
use self::tiered::Tiered;
use crate::harness::{Bench, Kind, Workload};

pub(crate) fn run(bench: &mut Bench) {
    let mut suite = bench.suite("archive", Fixture::start);
    suite.run(Workload::new("archive-produce", "Produce"), upload::unthrottled);
    let workload = Workload::new("archive-latency", "Produce 10,000 records/s");
    suite.run(workload.kind(Kind::Latency), upload::paced);
    drop(suite);

    let mut suite = bench.suite("archive", Tiered::start);
    suite.run(Workload::new("archive-read", "Read 10 GB from the store").cold(), Tiered::read);
    let duration = |name, title| Workload::new(name, title).kind(Kind::Duration).cold();
    suite.run(duration("archive-replica", "Add a replica of 10 GB"), Tiered::add_replica);
    suite.run(duration("archive-restore", "Restore 10 GB"), Tiered::restore);
    drop(suite);

    for gigabytes in [1, 10] {
        let mut suite = bench.suite("standby", |environment| Pair::start(environment, gigabytes));
        let name = format!("standby-promote-{gigabytes}gb");
        let workload = Workload::new(name, format!("Promote with {gigabytes} GB"));
        suite.run(workload.kind(Kind::Duration).cold(), Pair::promote);
    }
    let mut suite = bench.suite("standby", |environment| Pair::start(environment, 0));
    suite.run(duration("standby-age", "Largest age at 10 MiB/s"), Pair::age);
}
