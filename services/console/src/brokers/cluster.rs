//! Collects the state of the brokers.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::Client;
use health::cluster::{Contact, Partition, Quorum};
use health::safety::{Replication, SafetyCheck};
use serde::Serialize;

use super::disks::{Disk, LogDirs};
use crate::Result;
use crate::monitor::Observation;
use crate::topics::metadata::{self, Topic};

pub(super) struct Cluster {
    pub(super) observed: Arc<Observation>,
    pub(super) topics: Vec<Topic>,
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
    repaired_segments: u64,
    safety: SafetyCheck,
}

impl Cluster {
    pub(super) async fn describe(client: &Client, observed: Arc<Observation>) -> Result<Self> {
        let mut topics = metadata::topics(client, None).await?;
        metadata::read_reassignments(client, &observed.health.quorum, &mut topics).await;
        let replicated: Vec<_> = topics
            .iter_mut()
            .filter(|it| it.partitions.iter().any(|p| p.replicas.len() > 1))
            .collect();
        let (log_dirs, ()) = tokio::join!(
            LogDirs::describe(client, observed.responding(), None),
            metadata::read_min_isr(client, replicated)
        );
        Ok(Self { observed, topics, log_dirs })
    }

    pub(super) fn partitions(&self) -> Vec<Partition<'_>> {
        self.topics.iter().flat_map(Topic::replication).collect()
    }

    /// Returns the brokers in the metadata, and the offline ones that have replicas.
    pub(super) fn broker_ids(&self) -> Vec<i32> {
        let mut ids: BTreeSet<_> = self.observed.nodes.iter().map(|node| node.id).collect();
        ids.extend(self.partitions().iter().flat_map(|partition| partition.replicas));
        ids.into_iter().collect()
    }

    pub(super) fn broker(&self, id: i32) -> Broker {
        let cluster = &self.observed.health;
        let partitions = &self.partitions();
        let node = self.observed.nodes.iter().find(|node| node.id == id && cluster.responds(id));
        let replicas = partitions.iter().filter(|partition| partition.replicas.contains(&id));
        let disks = self.log_dirs.disks(id);
        let stored = disks.as_ref().map(|disks| disks.iter().map(|disk| disk.replicas).sum());
        Broker {
            id,
            address: node.map(|node| node.address.clone()),
            rack: node.and_then(|node| node.rack.clone()),
            is_controller: matches!(cluster.quorum, Quorum::Active { leader, .. } if leader == id),
            leaders: replicas.clone().filter(|partition| partition.leader == id).count(),
            out_of_sync: replicas
                .clone()
                .filter(|it| !cluster.is_followed(it))
                .filter(|it| !cluster.is_in_sync(id, it) && !it.adding.contains(&id))
                .count(),
            replicas: replicas.count(),
            log_bytes: disks.as_ref().map(|disks| disks.iter().map(|disk| disk.log_bytes).sum()),
            repaired_segments: match cluster.brokers.get(&id) {
                Some(Contact::Responded(status)) => status.repaired_segments,
                _ => 0,
            },
            safety: Replication { cluster, partitions }.check_stop(id, stored),
            disks,
        }
    }
}
