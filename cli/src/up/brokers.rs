//! The in-process brokers of `vltava up`.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use broker::{Broker, BrokerConfig, BrokerHandle};
use crds::cluster::archive::{RECOVERY_BROKERS, RECOVERY_URL, URL};

use super::addresses::BrokerAddresses;
use super::bootstrap::{self, Cluster};
use super::platform::{Environment, PlatformError};
use super::voters;

/// Maximum number of brokers. More would only waste memory on a laptop.
pub(crate) const MAX_BROKERS: u16 = 9;

/// Running brokers.
#[derive(Debug)]
pub(crate) struct Brokers {
    handles: Vec<BrokerHandle>,
}

impl Brokers {
    /// Starts all brokers and waits until they are ready.
    ///
    /// # Errors
    /// If a broker fails to start. The others are stopped.
    pub(crate) async fn start(
        env: &Environment,
        properties: &BTreeMap<String, String>,
    ) -> Result<Self, PlatformError> {
        let count = u16::try_from(env.brokers.len()).unwrap_or(MAX_BROKERS);
        let cluster = bootstrap::find(&env.data_dir, count)
            .map_err(|error| PlatformError::Broker(error.into()))?;
        let listen_addrs: Vec<_> = env.brokers.iter().map(|broker| broker.listen).collect();
        let voters = cluster.voters;
        let shared = SharedConfig::new(cluster, &listen_addrs, properties);
        let mut brokers = Self { handles: Vec::new() };
        for (id, addresses) in (0..).zip(&env.brokers) {
            match Broker::start(shared.config(env, id, addresses)).await {
                Ok(handle) => brokers.handles.push(handle),
                Err(error) => {
                    brokers.abort().await;
                    return Err(PlatformError::Broker(error.into()));
                }
            }
        }
        for handle in &brokers.handles {
            if let Err(error) = handle.ready().await {
                brokers.abort().await;
                return Err(PlatformError::Broker(error.into()));
            }
        }
        // All brokers run this version, so there is no upgrade to wait for.
        if let Some(first) = brokers.handles.first()
            && let Err(reason) = first.raise_features().await
        {
            tracing::warn!("cannot enable this version's features: {reason}");
        }
        if brokers.handles.len() > 1 {
            let addrs: Vec<SocketAddr> = brokers.handles.iter().map(BrokerHandle::addr).collect();
            voters::restore(&env.data_dir, &addrs, voters).await;
        }
        Ok(brokers)
    }

    pub(crate) fn bootstrap(&self) -> String {
        let addrs = self.handles.iter().map(|handle| handle.addr().to_string());
        addrs.collect::<Vec<_>>().join(",")
    }

    /// Replaces port 0 with the bound ports, so that a restart keeps them.
    pub(super) fn record_ports(&self, addresses: &mut [BrokerAddresses]) {
        for (handle, addresses) in self.handles.iter().zip(addresses) {
            addresses.listen = handle.addr();
            for external in &mut addresses.external {
                external.listen = handle.listener_addr(&external.name).unwrap_or(external.listen);
            }
        }
    }

    /// Waits for a broker to fail and returns the reason.
    pub(crate) async fn wait_for_failure(&self) -> String {
        let failures = self.handles.iter().map(|handle| Box::pin(handle.failed()));
        futures_util::future::select_all(failures).await.0
    }

    /// Stops all brokers. No broker remains to take over leadership.
    pub(crate) async fn shutdown(self) {
        let stopping = self.handles.into_iter().map(BrokerHandle::close);
        futures_util::future::join_all(stopping).await.into_iter().for_each(report);
    }

    async fn abort(self) {
        let aborts = self.handles.into_iter().map(BrokerHandle::abort);
        futures_util::future::join_all(aborts).await;
    }
}

fn report<E: std::fmt::Display>(stopped: Result<(), E>) {
    if let Err(error) = stopped {
        tracing::warn!("a broker did not stop cleanly: {error}");
    }
}

/// Configuration shared by all brokers.
struct SharedConfig {
    cluster: Cluster,
    properties: BTreeMap<String, String>,
}

impl SharedConfig {
    fn new(
        cluster: Cluster,
        listen_addrs: &[SocketAddr],
        properties: &BTreeMap<String, String>,
    ) -> Self {
        let mut properties = properties.clone();
        // Local groups have one member, so skip the initial rebalance delay.
        let no_delay = || "0".to_owned();
        properties.entry("group.initial.rebalance.delay.ms".to_owned()).or_insert_with(no_delay);
        if listen_addrs.len() == 1 {
            return Self { cluster, properties };
        }
        let voters = listen_addrs
            .iter()
            .take(cluster.voters)
            .enumerate()
            .map(|(id, addr)| format!("{id}@{addr}"));
        let voters = voters.collect::<Vec<_>>().join(",");
        properties.insert("controller.quorum.voters".to_owned(), voters);
        let replicas = listen_addrs.len().min(3);
        let in_sync = replicas.div_ceil(2);
        for (key, value) in [
            ("default.replication.factor", replicas),
            ("offsets.topic.replication.factor", replicas),
            ("min.insync.replicas", in_sync),
        ] {
            properties.entry(key.to_owned()).or_insert_with(|| value.to_string());
        }
        Self { cluster, properties }
    }

    fn config(&self, env: &Environment, id: i32, addresses: &BrokerAddresses) -> BrokerConfig {
        let admin = env.admin_port.map(|port| match port {
            0 => 0,
            port => port.saturating_add(id as u16),
        });
        let mut properties = self.properties.clone();
        properties.extend(addresses.properties());
        if properties.contains_key(RECOVERY_URL) {
            properties.insert(RECOVERY_BROKERS.to_owned(), env.brokers.len().to_string());
        }
        if env.is_input_complete && properties.contains_key(URL) {
            // The process exits only after two more restore points.
            properties.insert("archive.interval.ms".to_owned(), "1000".to_owned());
        }
        if self.cluster.joining.contains(&id) {
            properties.insert("controller.quorum.found.enable".to_owned(), "false".to_owned());
        }
        BrokerConfig {
            node_id: id,
            cluster_id: Some(self.cluster.id.clone()),
            listen: addresses.listen,
            advertised: None,
            admin_listen: admin.map(|port| SocketAddr::new(env.bind, port)),
            data_dir: bootstrap::broker_dir(&env.data_dir, id),
            properties,
        }
    }
}
