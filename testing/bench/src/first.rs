//! Time to the first acknowledged record. Uses a raw socket, since client startup would dominate
//! the result.

use std::time::Duration;

use anyhow::{Result, bail, ensure};

use crate::server::Cluster;
use crate::wire::Wire;

const START_TIMEOUT: Duration = Duration::from_secs(120);
/// Negligible relative to the measured time.
const RETRY_DELAY: Duration = Duration::from_millis(2);
/// Failed attempts before reconnecting.
const TRIES: usize = 500;

/// Returns the seconds from process start until a new topic acknowledges a record (acks=all). Also
/// waits for all brokers to join.
pub(crate) fn acknowledged(cluster: &mut Cluster) -> Result<f64> {
    let ids: Vec<i32> = cluster.servers.iter().map(|server| server.id).collect();
    let taken = until(cluster, |address| {
        let mut wire = Wire::connect(address)?;
        wire.create("first", 1, &ids)?;
        takes(&mut wire, "first", 0)
    })?;
    // Two of three brokers suffice for that, but later measurements need all of them.
    for server in &cluster.servers {
        while Wire::connect(&server.address).and_then(|mut wire| wire.brokers()).unwrap_or(0)
            < ids.len()
        {
            ensure!(cluster.started.elapsed() < START_TIMEOUT, "a broker has not joined");
            std::thread::sleep(RETRY_DELAY);
        }
    }
    Ok(taken)
}

/// Returns the seconds from process start until an existing partition accepts a record.
pub(crate) fn acknowledged_again(cluster: &mut Cluster, topic: &str, index: i32) -> Result<f64> {
    until(cluster, |address| {
        let mut wire = Wire::connect(address)?;
        let taken = wire.produce(topic, &[index])?;
        Ok(taken.first().is_some_and(|(_, code)| *code == 0))
    })
}

fn until(cluster: &mut Cluster, attempt: impl Fn(&str) -> Result<bool>) -> Result<f64> {
    loop {
        cluster.check_alive()?;
        for server in &cluster.servers {
            if matches!(attempt(&server.address), Ok(true)) {
                return Ok(cluster.started.elapsed().as_secs_f64());
            }
        }
        let waited = cluster.started.elapsed();
        ensure!(waited < START_TIMEOUT, "no record acknowledged in {START_TIMEOUT:?}");
        std::thread::sleep(RETRY_DELAY);
    }
}

/// Produces one record. Returns `false` if the broker is not ready for it.
fn takes(wire: &mut Wire, topic: &str, index: i32) -> Result<bool> {
    // A new topic may have no leader yet, so retry on the same connection.
    for _ in 0..TRIES {
        match wire.produce(topic, &[index])?.first() {
            Some((_, 0)) => return Ok(true),
            // leader not available, too few replicas in sync (before and after the append)
            Some((_, 5 | 19 | 20)) => std::thread::sleep(RETRY_DELAY),
            // unknown topic or partition, or not the leader
            Some((_, 3 | 6)) => return Ok(false),
            other => bail!("produce failed: {other:?}"),
        }
    }
    Ok(false)
}
