//! Broker workloads.

mod availability;
pub(crate) mod client;
mod queue;
mod traffic;

use anyhow::Result;

use self::traffic::{Fixture, Measured, Traffic};
use crate::harness::{Bench, Broker, Contender, Environment, Kind, Round, Workload};

const PRODUCE: Traffic = Traffic::PRODUCE;

// A producer allocates `batch.size` for every batch that is open or in flight, however few records
// it holds. With keys, each partition has an open batch, and each of five requests has up to one
// batch per partition, or about 1,000. If `buffer.memory` (32 MiB by default) cannot hold them all,
// the producer blocks on nearly empty batches.
const KEYED_200: Traffic =
    Traffic { keyed: true, partitions: 200, properties: &["batch.size=16384"], ..PRODUCE };
const KEYED_2000: Traffic = Traffic {
    partitions: 2_000,
    properties: &["batch.size=8192", "buffer.memory=67108864"],
    ..KEYED_200
};
/// The buffers take 160 MiB of the client's heap.
const MANY_PRODUCERS: Traffic = Traffic {
    producers: 16,
    properties: &["batch.size=8192", "buffer.memory=10485760"],
    ..KEYED_200
};
const ROUND_ROBIN: &[&str] =
    &["partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"];

pub(crate) fn run(bench: &mut Bench) {
    one_broker(bench);
    three_brokers(bench);
    availability(bench);
    queues(bench);
}

fn one_broker(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Fixture::start(environment, 1));
    let consume =
        |passes| Traffic { measured: Measured::Consume { passes }, records: 150_000, ..PRODUCE };
    let small_records = |traffic| Traffic { records: 3_200_000, record_bytes: 100, ..traffic };
    let commits = |records_per_commit| Traffic {
        measured: Measured::Commits { records_per_commit },
        records: 500 * records_per_commit,
        ..PRODUCE
    };
    for (workload, traffic) in [
        (Workload::new("produce", "Produce").charted(), Traffic { with_floor: true, ..PRODUCE }),
        (Workload::new("consume", "Consume").charted(), Traffic { with_floor: true, ..consume(8) }),
        (Workload::new("produce-small", "Produce, 100-byte records"), small_records(PRODUCE)),
        (
            Workload::new("produce-lz4", "Produce, lz4").charted(),
            Traffic { records: 620_000, properties: &["compression.type=lz4"], ..PRODUCE },
        ),
        (Workload::new("produce-tls", "Produce, TLS").charted(), Traffic { tls: true, ..PRODUCE }),
        (
            Workload::new("consume-tls", "Consume, TLS").charted(),
            Traffic { tls: true, ..consume(2) },
        ),
        (Workload::new("produce-200", "Produce, 200 partitions").charted(), KEYED_200),
        (Workload::new("produce-2000", "Produce, 2,000 partitions").charted(), KEYED_2000),
        (
            Workload::new("produce-200-small", "Produce, 200 partitions, 100-byte records"),
            small_records(KEYED_200),
        ),
        (
            Workload::new("produce-200-producers", "Produce, 200 partitions, 16 producers"),
            MANY_PRODUCERS,
        ),
        (
            Workload::new("produce-200-tailing", "Produce, 200 partitions, tailing consumer"),
            Traffic { measured: Measured::Tailing, ..KEYED_200 },
        ),
        (
            Workload::new("transactions", "Transactions of 100 records").kind(Kind::Commits),
            commits(100),
        ),
        (
            Workload::new("transactions-10", "Transactions of 10 records over 10 partitions")
                .kind(Kind::Commits),
            Traffic { partitions: 10, properties: ROUND_ROBIN, ..commits(10) },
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
            Workload::new("scale-2000", "Produce keyed records to 6 or 2,000 partitions"),
            [Traffic { keyed: true, ..PRODUCE }, KEYED_2000],
        ),
    ] {
        suite.run(workload.table("scaling"), |fixture| fixture.scale(small, large));
    }
}

fn three_brokers(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Fixture::start(environment, 3));
    let workload = Workload::new("produce-3", "Produce, 3 brokers").charted();
    suite.run(workload, |fixture| fixture.compare(PRODUCE));

    let workload = Workload::new("produce-3-200", "Produce, 3 brokers, 200 partitions").charted();
    suite.run(workload, |fixture| fixture.compare(KEYED_200));

    for (name, traffic) in [("latency-3", PRODUCE), ("latency-3-200", KEYED_200)] {
        let partitions = traffic.partitions;
        let title = format!("Half of Kafka's peak rate, 3 brokers, {partitions} partitions");
        suite.run(Workload::new(name, title).kind(Kind::Latency), |fixture| {
            let records_per_second = fixture.kafka_peak(traffic)? / 2;
            let measured = Measured::Latency { records_per_second };
            fixture.compare(Traffic { measured, records: traffic.records / 2, ..traffic })
        });
    }
}

fn availability(bench: &mut Bench) {
    let mut suite = bench.suite("broker", |environment| Ok(environment.clone()));
    let mut run = |name: &str, title: &str, round: fn(&Environment, Broker) -> Result<Round>| {
        suite.run(Workload::new(name, title).kind(Kind::Duration).cold(), |environment| {
            let start = |broker| contender(broker, move || round(environment, broker));
            let baseline = environment.options.baseline.is_some().then_some(Broker::VltavaBaseline);
            let brokers = [Some(Broker::Vltava), baseline, Some(Broker::Kafka)];
            Ok(brokers.into_iter().flatten().map(start).collect())
        });
    };
    run("startup", "Start to first acknowledged record", availability::startup);
    run("failover", "Failover, 3 brokers, 300 partitions", availability::failover);
}

fn queues(bench: &mut Bench) {
    let mut suite = bench.suite("queues", queue::Fixture::start);
    suite.run(Workload::new("queue-1", "Queue, 1 consumer"), |fixture| fixture.compare(1));
    suite.run(Workload::new("queue-32", "Queue, 32 consumers"), |fixture| fixture.compare(32));
    let workload = Workload::new("queue-backlog", "Backlog of 100,000 or 1,000,000 records");
    suite.run(workload, |fixture| fixture.scale(100_000, 1_000_000));
}

fn contender<'a>(broker: Broker, round: impl FnMut() -> Result<Round> + 'a) -> Contender<'a> {
    match broker {
        Broker::Vltava => Contender::subject("Vltava", round),
        Broker::VltavaFlushOff => Contender::subject("Vltava (flush off)", round),
        Broker::VltavaBaseline => Contender::baseline("Vltava (baseline)", round),
        Broker::Kafka => Contender::peer("Kafka", round),
        Broker::Floor => Contender::baseline("Minimal server", round),
    }
}
