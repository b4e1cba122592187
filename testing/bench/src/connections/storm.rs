//! Request latency on an established connection during a reconnect storm.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Stage;
use crate::crowd::Crowd;
use crate::wire::Wire;

pub(super) const CLIENTS: u64 = 200;
const WARM_UP: Duration = Duration::from_secs(3);
const CALM: Duration = Duration::from_secs(2);
const STORM: Duration = Duration::from_secs(5);
/// Delay between a response and the next request.
const INTERVAL: Duration = Duration::from_millis(1);

pub(super) fn measure(stage: &mut Stage<'_>, crowd: &Crowd) -> Result<()> {
    let mut wire = Wire::connect(&stage.cluster.bootstrap)?;
    during_storm(stage, crowd, &mut wire, WARM_UP)?;
    std::thread::sleep(super::PAUSE);
    let calm = request_times(&mut wire, CALM)?;
    let (times, connections) = during_storm(stage, crowd, &mut wire, STORM)?;
    ensure!(connections > 0, "no new connection was served in {STORM:?}");
    let lines = [
        ("a request before the storm, p50", percentile(&calm, 50)),
        ("a request before the storm, p99", percentile(&calm, 99)),
        ("a request in the storm, p50", percentile(&times, 50)),
        ("a request in the storm, p99", percentile(&times, 99)),
        ("a request in the storm, the slowest", percentile(&times, 100)),
    ];
    for (name, seconds) in lines {
        stage.figures.add(name, 1e3, 2, " ms", stage.subject, seconds);
    }
    let rate = connections as f64 / STORM.as_secs_f64();
    stage.figures.add("connections served in the storm", 1.0, 0, "/s", stage.subject, rate);
    Ok(())
}

/// Returns the request latencies and the number of new connections served.
fn during_storm(
    stage: &Stage<'_>,
    crowd: &Crowd,
    wire: &mut Wire,
    duration: Duration,
) -> Result<(Vec<Duration>, usize)> {
    let (crowd, clients) = (crowd.clone(), stage.shrunk(CLIENTS));
    // Use other threads so that handshakes do not delay the measured requests.
    let storm =
        stage.runtime.spawn(async move { crowd.reconnect(clients, duration, usize::MAX).await });
    let times = request_times(wire, duration)?;
    Ok((times, stage.runtime.block_on(storm)??))
}

/// Returns a sorted, non-empty list of latencies.
fn request_times(wire: &mut Wire, duration: Duration) -> Result<Vec<Duration>> {
    let (mut times, began) = (Vec::new(), Instant::now());
    while times.is_empty() || began.elapsed() < duration {
        let asked = Instant::now();
        wire.brokers()?;
        times.push(asked.elapsed());
        std::thread::sleep(INTERVAL);
    }
    times.sort();
    Ok(times)
}

fn percentile(sorted: &[Duration], percent: usize) -> f64 {
    sorted[(sorted.len() - 1) * percent / 100].as_secs_f64()
}
