//! Periodic tasks of the active controller: fencing silent brokers and restoring preferred leaders.

use std::sync::Arc;
use std::time::Duration;

use quorum::controller::{BalanceLeaders, ElectMissingLeaders, FenceSilentBrokers};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Cluster;

/// Maximum delay between session expiry and fencing.
const FENCE_INTERVAL: Duration = Duration::from_millis(100);

/// Runs until `stop`; does nothing while another node leads.
pub(crate) async fn run(cluster: Arc<Cluster>, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = run_loop(&cluster) => {}
    }
}

async fn run_loop(cluster: &Cluster) {
    let configs = &cluster.configs;
    let should_balance = configs.static_bool("auto.leader.rebalance.enable");
    let seconds = configs.static_long("leader.imbalance.check.interval.seconds");
    let interval = Duration::from_secs(u64::try_from(seconds).unwrap_or(0).max(1));
    let mut last_balanced_at = Instant::now();
    loop {
        sleep(FENCE_INTERVAL).await;
        if !cluster.quorum.leads() {
            last_balanced_at = Instant::now();
            continue;
        }
        let now_ms = cluster.clock.monotonic_ms();
        // The leadership may have ended meanwhile; its successor does this as well.
        if let Ok(fenced) =
            cluster.controller.submit_without_apply(FenceSilentBrokers { now_ms }).await
            && !fenced.is_empty()
        {
            tracing::warn!(brokers = ?fenced, "fenced brokers whose sessions expired");
        }
        if last_balanced_at.elapsed() >= interval {
            last_balanced_at = Instant::now();
            let moved = if should_balance {
                cluster.controller.submit_without_apply(BalanceLeaders).await
            } else {
                cluster.controller.submit_without_apply(ElectMissingLeaders).await
            };
            if let Ok(moved @ 1..) = moved {
                tracing::info!(partitions = moved, "elected preferred or missing leaders");
            }
        }
    }
}
