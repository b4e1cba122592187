//! Collects the state of the brokers.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use client::{
    Client, ClusterDescription, ConfigResourceType, DescribeConfigsOptions, PartitionInfo,
};
use protocol::Str;
use protocol::messages::describe_quorum_response::PartitionData as Quorum;
use serde::Serialize;
use tokio::time::timeout;

use super::disks::{Disk, LogDirs};
use super::safety::{Replication, SafetyCheck};
use crate::Result;
use crate::topics::metadata::{self, Topic};

const MIN_ISR: &str = "min.insync.replicas";
/// Requests for the controller hang while it is unavailable, which is when this page matters most.
pub(super) const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Cluster {
    pub(super) description: ClusterDescription,
    pub(super) replication: Replication,
    pub(super) log_dirs: LogDirs,
}

#[derive(Serialize)]
pub(super) struct Broker {
    id: i32,
    /// The advertised address, unless the broker is offline.
    address: Option<String>,
    rack: Option<String>,
    is_controller: bool,
    leaders: usize,
    replicas: usize,
    out_of_sync: usize,
    log_bytes: Option<i64>,
    disks: Option<Vec<Disk>>,
    safety: SafetyCheck,
}

impl Cluster {
    pub(super) async fn describe(client: &Client) -> Result<Self> {
        let description = client.admin().describe_cluster().await?;
        let topics = metadata::topics(client, None).await?;
        let online = description.brokers.iter().map(|broker| broker.id).collect();
        let (log_dirs, min_isr) =
            tokio::join!(LogDirs::describe(client, online, None), min_isr(client, &topics));
        let quorum = quorum(client).await;
        Ok(Self { description, replication: Replication { topics, min_isr, quorum }, log_dirs })
    }

    fn partitions(&self) -> impl Iterator<Item = &PartitionInfo> + Clone {
        self.replication.topics.iter().flat_map(|topic| &topic.partitions)
    }

    /// Returns the online brokers, and the offline ones that have replicas.
    pub(super) fn broker_ids(&self) -> BTreeSet<i32> {
        let mut ids: BTreeSet<_> =
            self.description.brokers.iter().map(|broker| broker.id).collect();
        ids.extend(self.partitions().flat_map(|partition| &partition.replicas));
        ids
    }

    pub(super) fn broker(&self, id: i32) -> Broker {
        let node = self.description.brokers.iter().find(|broker| broker.id == id);
        let replicas = self.partitions().filter(|partition| partition.replicas.contains(&id));
        let disks = self.log_dirs.disks(id);
        let stored = disks.as_ref().map(|disks| disks.iter().map(|disk| disk.replicas).sum());
        Broker {
            id,
            address: node.map(|node| format!("{}:{}", node.host, node.port)),
            rack: node.and_then(|node| node.rack.clone()),
            is_controller: self
                .replication
                .quorum
                .as_ref()
                .is_some_and(|quorum| quorum.leader_id == id),
            leaders: replicas.clone().filter(|partition| partition.leader == id).count(),
            out_of_sync: replicas.clone().filter(|partition| !partition.isr.contains(&id)).count(),
            replicas: replicas.count(),
            log_bytes: disks.as_ref().map(|disks| disks.iter().map(|disk| disk.log_bytes).sum()),
            safety: self.replication.check_stop(id, stored),
            disks,
        }
    }
}

async fn min_isr(client: &Client, topics: &[Topic]) -> HashMap<Str, usize> {
    let replicated =
        topics.iter().filter(|topic| topic.partitions.iter().any(|p| p.replicas.len() > 1));
    let names: Vec<_> = replicated.map(|topic| &topic.name).collect();
    let options = DescribeConfigsOptions::default().keys(&[MIN_ISR]);
    let results =
        client.admin().describe_configs(ConfigResourceType::Topic, &names, &options).await;
    let values = results.into_iter().flatten().filter_map(|(name, configs)| {
        let value = configs.ok()?.into_iter().find(|config| config.name == MIN_ISR)?.value?;
        Some((name.into(), value.parse().ok()?))
    });
    values.collect()
}

async fn quorum(client: &Client) -> Option<Quorum> {
    let info = timeout(CONTROLLER_TIMEOUT, client.admin().describe_quorum_replication()).await;
    // A response without voters must not make every broker look safe to stop.
    Some(info.ok()?.ok()?.log).filter(|quorum| !quorum.current_voters.is_empty())
}
