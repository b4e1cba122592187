//! Rebalancing partitions onto a new broker.

use broker::Broker;

use crate::cluster::create;
use crate::lost_volume::wait_for_response;
use crate::support::reserve_addresses;
use crate::test_cluster::Cluster;

const SPREAD: (&str, &str) = ("POST", "/safety/spread");

/// The operator stops at the first response without moves, which would leave the broker empty.
#[tokio::test(flavor = "multi_thread")]
async fn rebalance_does_not_finish_while_new_broker_is_unreachable() {
    let mut cluster = Cluster::start_some(4, 3).await;
    create(&cluster.client(), "t", 4).await;
    // The broker sends heartbeats, but its registered address is unreachable.
    let mut config = cluster.config(3);
    let unused = reserve_addresses(1)[0];
    config.advertised = Some((unused.ip().to_string(), unused.port()));
    cluster.brokers[3] = Some(Broker::start(config).await.unwrap());
    wait_for_response(&cluster, SPREAD, "broker 3 did not answer").await;

    cluster.stop(3).await;
    cluster.restart(3).await;
    wait_for_response(&cluster, SPREAD, r#""planned":0,"moving":0,"left":0"#).await;
    wait_for_response(&cluster, ("GET", "/safety/replicas?brokers=3"), r#""topics":["t"]"#).await;
    cluster.end().await;
}
