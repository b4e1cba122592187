//! Batched produce through the REST proxy, at maximum and fixed rates.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use e2e::vltava::{Server, free_address};

use super::{Row, Stage, WARM_UP_SHARE, add_cpu, add_memory, orders};
use crate::connect::{create_topic, has_records};
use crate::figures::Figures;
use crate::server::{cpu_seconds_of, memory_of};
use crate::wire::Wire;

pub(super) const ROW: Row = Row {
    name: "REST proxy",
    records: 2_000_000,
    beside: None,
    text: "32 connections post {records} keyed JSON records of about 130 bytes to `/topics/NAME` \
        (v2), 100 per request, after a warm-up with a third as many. At a fixed rate, latency is \
        measured from the scheduled send time.",
    measure,
};

const TOPIC: &str = "orders";
const CONNECTIONS: u64 = 32;
const BATCH: u64 = 100;
/// Half of the 50,000 records a second that the proxy is built for.
const FIXED_RATE: f64 = 25_000.0;
/// Longest run at a fixed rate.
const PACED_SECONDS: f64 = 10.0;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

fn measure(stage: &Stage<'_>, records: u64, figures: &mut Figures) -> Result<()> {
    let (mut wire, address) = (Wire::connect(stage.bootstrap)?, free_address()?);
    create_topic(&mut wire, TOPIC)?;
    let command = stage.vltava.rest(stage.bootstrap, &address.to_string());
    let proxy = Server::start(command, &stage.folder.join("rest.out"))?.listens_on(address)?;
    let mut load = Load::new(address.to_string());
    load.post(records / WARM_UP_SHARE, None)?;
    // Run this first, since disk writeback continues after the maximum-rate run.
    pace(&mut load, ("25,000 records a second", FIXED_RATE), records, figures)?;

    let (cpu_before, began) = (cpu_seconds_of(proxy.pid())?, Instant::now());
    let posted = load.post(records, None)?.len() as u64 * BATCH;
    let most = posted as f64 / began.elapsed().as_secs_f64();
    figures.add("records a second, at most", 1e-3, 0, " k", 0, most);
    add_cpu(figures, "the proxy", 0, cpu_seconds_of(proxy.pid())? - cpu_before, posted);

    pace(&mut load, ("half of that rate", most / 2.0), records, figures)?;
    add_memory(figures, 0, memory_of(proxy.pid(), "VmHWM")?);
    has_records(&mut wire, TOPIC, load.posted)
}

/// Records request latencies at a fixed rate.
fn pace(
    load: &mut Load,
    (name, rate): (&str, f64),
    most: u64,
    figures: &mut Figures,
) -> Result<()> {
    let mut times = load.post(most.min((rate * PACED_SECONDS) as u64), Some(rate))?;
    times.sort_unstable();
    for percent in [50, 99] {
        let time = times[times.len() * percent / 100].as_secs_f64();
        figures.add(format!("p{percent} at {name}"), 1e3, 1, " ms", 0, time);
    }
    Ok(())
}

struct Load {
    address: String,
    request: String,
    posted: u64,
}

impl Load {
    fn new(address: String) -> Self {
        let records: Vec<_> = (0..BATCH)
            .map(|id| format!(r#"{{"key":{id},"value":{}}}"#, orders::order(id)))
            .collect();
        let body = format!(r#"{{"records":[{}]}}"#, records.join(","));
        let request = format!(
            "POST /topics/{TOPIC} HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/vnd.kafka.json.v2+json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        Self { address, request, posted: 0 }
    }

    /// Posts at least `records` records, at `rate` per second if set, and returns the request
    /// latencies.
    fn post(&mut self, records: u64, rate: Option<f64>) -> Result<Vec<Duration>> {
        let requests = records.div_ceil(BATCH).max(1);
        self.posted += requests * BATCH;
        let streams: Result<Vec<_>, _> =
            (0..CONNECTIONS).map(|_| TcpStream::connect(&self.address)).collect();
        let (streams, began, request) = (streams?, Instant::now(), self.request.as_bytes());
        let post_share = |first: u64, stream: TcpStream| {
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
            let mut stream = BufReader::new(stream);
            let post = |number: u64| {
                let after =
                    |rate: f64| began + Duration::from_secs_f64((number * BATCH) as f64 / rate);
                let due = rate.map_or_else(Instant::now, after);
                std::thread::sleep(due.saturating_duration_since(Instant::now()));
                exchange(&mut stream, request).map(|()| due.elapsed())
            };
            (first..requests).step_by(CONNECTIONS as usize).map(post).collect::<Result<Vec<_>>>()
        };
        std::thread::scope(|scope| {
            let spawn = |(first, stream)| scope.spawn(move || post_share(first, stream));
            let threads: Vec<_> = (0..).zip(streams).map(spawn).collect();
            let shares = threads
                .into_iter()
                .map(|thread| thread.join().map_err(|_| anyhow!("a client panicked"))?);
            Ok(shares.collect::<Result<Vec<_>>>()?.concat())
        })
    }
}

/// Fails unless the response is successful.
fn exchange(stream: &mut BufReader<TcpStream>, request: &[u8]) -> Result<()> {
    stream.get_mut().write_all(request)?;
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head)? > 0, "the proxy has closed the connection");
    }
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.with_context(|| format!("no length in {head}"))?.parse()?];
    stream.read_exact(&mut body)?;
    ensure!(head.starts_with("HTTP/1.1 200"), "{head}{}", String::from_utf8_lossy(&body));
    Ok(())
}
