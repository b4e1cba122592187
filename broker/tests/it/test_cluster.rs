//! Several brokers in one process, over real sockets and disks.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Instant;

use broker::{Broker, BrokerConfig, BrokerHandle};
use client::{Client, ClientConfig};
use tempfile::TempDir;

use crate::cluster_protocol::{TIMEOUT, http};
use crate::support::reserve_addresses;

const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// Number of initial voters.
const VOTERS: usize = 3;

pub(crate) struct Cluster {
    dirs: Vec<TempDir>,
    /// One extra log directory per broker, or empty.
    pub(crate) additional_dirs: Vec<TempDir>,
    pub(crate) addrs: Vec<SocketAddr>,
    /// Configured addresses of the initial voters.
    pub(crate) voters: Vec<SocketAddr>,
    pub(crate) brokers: Vec<Option<BrokerHandle>>,
    /// Additional configs, effective from each broker's next start.
    pub(crate) properties: Vec<(String, String)>,
}

impl Cluster {
    pub(crate) async fn start(brokers: usize) -> Self {
        Self::start_some(brokers, brokers).await
    }

    pub(crate) async fn start_with_two_disks(brokers: usize) -> Self {
        let additional_dirs = (0..brokers).map(|_| TempDir::new().unwrap()).collect();
        Self::start_on(additional_dirs, brokers, brokers, &[]).await
    }

    /// Starts only the first `running` brokers.
    pub(crate) async fn start_some(brokers: usize, running: usize) -> Self {
        Self::start_on(Vec::new(), brokers, running, &[]).await
    }

    pub(crate) async fn start_on(
        additional_dirs: Vec<TempDir>,
        brokers: usize,
        running: usize,
        properties: &[(&str, &str)],
    ) -> Self {
        let properties =
            properties.iter().map(|&(key, value)| (key.into(), value.into())).collect();
        let addrs = reserve_addresses(brokers);
        let dirs = (0..brokers).map(|_| TempDir::new().unwrap()).collect();
        // As with the operator, the initial voters stay in the config permanently.
        let voters = addrs.iter().take(VOTERS).copied().collect();
        let mut cluster =
            Self { dirs, additional_dirs, addrs, voters, brokers: Vec::new(), properties };
        for id in 0..running {
            let broker = cluster.boot(id).await;
            cluster.brokers.push(Some(broker));
        }
        cluster.brokers.resize_with(brokers, || None);
        for broker in cluster.brokers.iter().flatten() {
            broker.ready().await.unwrap();
            // The admin port becomes ready shortly after the broker starts to serve.
            let started = Instant::now();
            while http(broker.admin_addr().unwrap(), "GET", "/readyz").await.0 != 200 {
                assert!(started.elapsed() < TIMEOUT, "the admin port is not ready");
            }
        }
        cluster
    }

    pub(crate) async fn boot(&self, id: usize) -> BrokerHandle {
        Broker::start(self.config(id)).await.unwrap()
    }

    pub(crate) fn config(&self, id: usize) -> BrokerConfig {
        let voters = self.voters.iter().enumerate().map(|(id, addr)| format!("{id}@{addr}"));
        let voters = voters.collect::<Vec<_>>().join(",");
        let mut config = BrokerConfig::local(self.dirs[id].path())
            .with("controller.quorum.voters", &voters)
            .with("min.insync.replicas", "2")
            .with("default.replication.factor", "3")
            .with("offsets.topic.num.partitions", "3")
            .with("transaction.state.log.num.partitions", "3")
            .with("group.initial.rebalance.delay.ms", "0")
            .with("broker.session.timeout.ms", "2000")
            .with("broker.heartbeat.interval.ms", "200")
            .with("replica.lag.time.max.ms", "3000")
            .with("broker.rack", &format!("rack-{id}"))
            .with("replica.selector.class", RACK_AWARE);
        if let Some(additional_dirs) = self.additional_dirs.get(id) {
            let dirs =
                [self.dirs[id].path(), additional_dirs.path()].map(|dir| dir.display().to_string());
            config = config.with("log.dirs", &dirs.join(","));
        }
        config.properties.extend(self.properties.clone());
        config.node_id = id as i32;
        config.cluster_id = Some("three".to_owned());
        config.listen = self.addrs[id];
        config.admin_listen = Some((Ipv4Addr::LOCALHOST, 0).into());
        config
    }

    pub(crate) fn client(&self) -> Client {
        let servers = self.addrs.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        Client::new(ClientConfig::new(&servers))
    }

    pub(crate) async fn stop(&mut self, id: usize) {
        self.brokers[id].take().unwrap().shutdown().await.unwrap();
    }

    pub(crate) async fn kill(&mut self, id: usize) {
        self.brokers[id].take().unwrap().abort().await;
    }

    pub(crate) fn data_dir(&self, id: usize) -> &Path {
        self.dirs[id].path()
    }

    pub(crate) fn lose_disk(&mut self, id: usize) {
        assert!(self.brokers[id].is_none(), "it runs");
        self.dirs[id] = TempDir::new().unwrap();
    }

    pub(crate) async fn restart(&mut self, id: usize) {
        let broker = self.boot(id).await;
        broker.ready().await.unwrap();
        self.brokers[id] = Some(broker);
    }

    pub(crate) async fn end(self) {
        for broker in self.brokers.into_iter().flatten() {
            broker.abort().await;
        }
    }
}
