//! Broker workloads.

mod availability;
mod client;
mod traffic;

use anyhow::Result;

use self::traffic::{Fixture, Measured, Traffic};
use crate::harness::{Bench, Broker, Contender, Environment, Kind, Round, Workload};

const PRODUCE: Traffic = Traffic::PRODUCE;
const TRANSACTIONS: &[&str] =
    &["bench.transaction=100", "transactional.id=bench", "isolation.level=read_committed"];

pub(crate) fn run(bench: &mut Bench) {
    one_broker(bench);
    three_brokers(bench);
    availability(bench);
}

fn one_broker(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Fixture::start(environment, 1));
    let consume =
        |passes| Traffic { measured: Measured::Consume { passes }, records: 150_000, ..PRODUCE };
    for (workload, traffic) in [
        (Workload::new("produce", "Produce").charted(), Traffic { with_floor: true, ..PRODUCE }),
        (Workload::new("consume", "Consume").charted(), Traffic { with_floor: true, ..consume(8) }),
        (
            Workload::new("produce-small", "Produce, 100-byte records"),
            Traffic { records: 1_500_000, record_bytes: 100, ..PRODUCE },
        ),
        (
            Workload::new("produce-lz4", "Produce, lz4").charted(),
            Traffic { records: 150_000, properties: &["compression.type=lz4"], ..PRODUCE },
        ),
        (
            Workload::new("produce-tls", "Produce, TLS").charted(),
            Traffic { records: 150_000, tls: true, ..PRODUCE },
        ),
        (
            Workload::new("consume-tls", "Consume, TLS").charted(),
            Traffic { tls: true, ..consume(2) },
        ),
        (
            Workload::new("transactions", "Produce, 100 records per transaction"),
            Traffic { records: 50_000, properties: TRANSACTIONS, ..PRODUCE },
        ),
        (
            Workload::new("many-partitions", "Produce, 1,000 partitions"),
            Traffic { partitions: 1_000, ..PRODUCE },
        ),
    ] {
        suite.run(workload, |fixture| fixture.compare(traffic));
    }
    for (workload, [small, large]) in [
        (
            Workload::new("scale-records", "Produce 100,000 or 1,000,000 records"),
            [100_000, 1_000_000].map(|records| Traffic { records, ..PRODUCE }),
        ),
        (
            Workload::new("scale-partitions", "Produce to 30 or 300 partitions"),
            [30, 300].map(|partitions| Traffic { partitions, ..PRODUCE }),
        ),
    ] {
        suite.run(workload.table("scaling"), |fixture| fixture.scale(small, large));
    }
}

fn three_brokers(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Fixture::start(environment, 3));
    let workload = Workload::new("produce-3", "Produce, 3 brokers").charted();
    let traffic = Traffic { records: 150_000, ..PRODUCE };
    suite.run(workload, |fixture| fixture.compare(traffic));

    let workload = Workload::new("latency-3", "Produce 10,000 records/s, 3 brokers");
    let measured = Measured::Latency { records_per_second: 10_000 };
    let traffic = Traffic { measured, records: 20_000, ..PRODUCE };
    suite.run(workload.kind(Kind::Latency), |fixture| fixture.compare(traffic));
}

fn availability(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Ok(environment.clone()));
    let mut run = |name: &str, title: &str, round: fn(&Environment, Broker) -> Result<Round>| {
        suite.run(Workload::new(name, title).kind(Kind::Duration).cold(), |environment| {
            let start = |broker| contender(broker, move || round(environment, broker));
            Ok(vec![start(Broker::Vltava), start(Broker::Kafka)])
        });
    };
    run("startup", "Start to first acknowledged record", availability::startup);
    run("failover", "Failover, 3 brokers, 300 partitions", availability::failover);
}

fn contender<'a>(broker: Broker, round: impl FnMut() -> Result<Round> + 'a) -> Contender<'a> {
    match broker {
        Broker::Vltava => Contender::subject("Vltava", round),
        Broker::VltavaFlushOff => Contender::subject("Vltava (flush off)", round),
        Broker::Kafka => Contender::peer("Kafka", round),
        Broker::Floor => Contender::baseline("Minimal server", round),
    }
}
