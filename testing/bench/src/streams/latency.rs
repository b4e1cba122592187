//! End-to-end latency of a bid through Nexmark's q1, from producer to consumer.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use client::{Consumer, Producer, ProducerRecord};
use protocol::Str;

use super::job::{Guarantee, Job, System};
use super::report::Report;
use super::rows::Q1;
use super::stage::Stage;
use super::throughput;
use super::topics::{POLL, Topics};

pub(super) const WARM_UP: Duration = Duration::from_secs(2);
pub(super) const COUNTED: Duration = Duration::from_secs(5);
/// Timeout for the last bid's result.
const TIMEOUT: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(1);
/// Number of distinct bids, sent in a cycle.
const BIDS: usize = 10_000;
/// Matches our worker's producer. Kafka Streams defaults to 100 ms.
const KAFKA_SETTINGS: &str = "linger.ms=5\n";

#[derive(Debug, Clone, Copy)]
pub(super) struct Latency {
    /// Achieved producer rate, in records per second.
    pub(super) rate: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
}

/// Measures each system at half its maximum rate, and ours also at half of Kafka's.
pub(super) fn measure(stage: &mut Stage<'_>, report: &mut Report) -> Result<()> {
    let systems = stage.options.among(&[System::Kafka, System::Rust]);
    let of_q1 = |system| (Q1.name, Guarantee::AtLeastOnce, system);
    if systems.iter().any(|system| !report.throughput.contains_key(&of_q1(*system))) {
        throughput::measure(stage, &Q1, Guarantee::AtLeastOnce, report)?;
    }
    for (number, &rate_of) in systems.iter().enumerate() {
        let cost = report.throughput.get(&of_q1(rate_of)).and_then(|costs| costs.last());
        let rate = cost.context("q1 has no rate")?.per_cpu_second() / 2.0;
        for &system in &systems[number..] {
            let mut job = stage.job(Q1.app, Guarantee::AtLeastOnce, "")?;
            (job.input, job.kafka_settings) = (job.id.clone(), KAFKA_SETTINGS);
            stage.topics.create(&format!("{}-bids", job.input), &[])?;
            let latency = stage.run(system, &job, |topics, worker, started| {
                worker.begun(started)?;
                under_load(topics, &job, rate)
            })?;
            stage.topics.delete_all_of(&job.id)?;
            eprintln!("  latency, {}: {latency:.1?}", system.name());
            report.latency.entry((rate_of, system)).or_default().push(latency);
        }
    }
    Ok(())
}

fn under_load(topics: &Topics, job: &Job, rate: f64) -> Result<Latency> {
    let bids = Q1.input.events(0).filter(|event| event.topic == "bids");
    let bids: Vec<Bytes> = bids.map(|event| event.value).take(BIDS).collect();
    let (producer, consumer) = (topics.producer(0), topics.consumer(&job.output));
    let (topic, began) = (Str::from(format!("{}-bids", job.input)), Instant::now());
    let records = (rate * (WARM_UP + COUNTED).as_secs_f64()).ceil() as usize;
    let (took, mut micros) = topics.wait("pass bids through the worker", async {
        let bids = bids
            .iter()
            .cycle()
            .take(records)
            .map(|bid| ProducerRecord::new(topic.clone(), bid.clone()));
        tokio::try_join!(send(&producer, bids, rate, began), receive(&consumer, records, began))
    })?;
    micros.sort_unstable();
    let at = |percent: usize| micros.get(micros.len() * percent / 100).context("no results");
    let (p50_ms, p99_ms) = (*at(50)? as f64 / 1e3, *at(99)? as f64 / 1e3);
    Ok(Latency { rate: records as f64 / took.as_secs_f64(), p50_ms, p99_ms })
}

/// Keys each record by its scheduled time in microseconds, rounded up to a tick, so producer lag
/// counts as latency.
async fn send(
    producer: &Producer,
    records: impl Iterator<Item = ProducerRecord>,
    rate: f64,
    began: Instant,
) -> Result<Duration> {
    let (mut due, mut key) = (Duration::ZERO, Bytes::from_static(&[0; 8]));
    for (number, record) in records.enumerate() {
        while due.as_secs_f64() * rate < number as f64 {
            due += TICK;
            key = Bytes::copy_from_slice(&(due.as_micros() as u64).to_be_bytes());
            tokio::time::sleep_until((began + due).into()).await;
        }
        drop(producer.send(record.with_key(key.clone())).await?);
    }
    producer.close().await?;
    Ok(began.elapsed())
}

/// Returns the latencies after warm-up, in microseconds.
async fn receive(consumer: &Consumer, records: usize, began: Instant) -> Result<Vec<u64>> {
    let (mut micros, mut received) = (Vec::with_capacity(records), 0);
    while received < records {
        let polled = consumer.poll(POLL).await?;
        let now = began.elapsed();
        ensure!(now < WARM_UP + COUNTED + TIMEOUT, "{received} of {records} results have come");
        received += polled.len();
        for record in polled {
            let due = u64::from_be_bytes(record.key.as_deref().unwrap_or_default().try_into()?);
            if Duration::from_micros(due) >= WARM_UP {
                micros.push((now.as_micros() as u64).saturating_sub(due));
            }
        }
    }
    consumer.close().await;
    Ok(micros)
}
