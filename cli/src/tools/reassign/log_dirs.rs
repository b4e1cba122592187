//! Moves of replicas between the log directories of a broker.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::Context;
use client::{Admin, ApiError};
use protocol::ErrorCode;
use protocol::messages::AlterReplicaLogDirsRequest;
use protocol::messages::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic,
};

use super::plan::{LogDirs, Replica};
use crate::tools::cluster::Cluster;
use crate::tools::print::outln;

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct Locations {
    pub(super) current: LogDirs,
    /// Destinations of the moves in progress.
    pub(super) future: LogDirs,
}

impl Locations {
    /// Locates the replicas of those `brokers` that are online.
    pub(super) async fn fetch(cluster: &Cluster, brokers: BTreeSet<i32>) -> anyhow::Result<Self> {
        let mut locations = Self::default();
        for broker in cluster.node_ids().await?.into_iter().filter(|id| brokers.contains(id)) {
            for dir in cluster.admin.describe_log_dirs(broker, None).await? {
                for (id, replica) in dir.replicas {
                    let dirs = if replica.is_future {
                        &mut locations.future
                    } else {
                        &mut locations.current
                    };
                    dirs.insert((broker, id), dir.path.clone());
                }
            }
        }
        Ok(locations)
    }

    pub(super) fn is_settled(&self, replica: &Replica) -> bool {
        self.current.contains_key(replica) && !self.future.contains_key(replica)
    }

    pub(super) fn status(&self, replica: &Replica, target: &str) -> String {
        let (broker, id) = replica;
        match (self.current.get(replica), self.future.get(replica)) {
            (None, _) => format!(
                "Partition {id} is not found in any live log dir on broker {broker}. There is \
                 likely an offline log directory on the broker."
            ),
            (_, Some(future)) if future == target => {
                format!("Reassignment of replica {id}-{broker} is still in progress.")
            }
            (_, Some(future)) => format!(
                "Partition {id} on broker {broker} is being moved to log dir {future} instead of \
                 {target}."
            ),
            (Some(current), None) if current == target => {
                format!("Reassignment of replica {id}-{broker} completed successfully.")
            }
            (Some(current), None) => format!(
                "Partition {id} on broker {broker} is not being moved from log dir {current} to \
                 {target}."
            ),
        }
    }
}

/// Starts the moves, waiting up to `timeout` for brokers to create new replicas.
pub(super) async fn start_moves(
    admin: &Admin,
    moves: &LogDirs,
    timeout: Duration,
) -> anyhow::Result<()> {
    let started = Instant::now();
    for ((broker, id), dir) in moves {
        let topics = vec![AlterReplicaLogDirTopic {
            name: id.topic.clone(),
            partitions: vec![id.partition],
        }];
        let request = AlterReplicaLogDirsRequest {
            dirs: vec![AlterReplicaLogDir { path: dir.into(), topics }],
        };
        let result = loop {
            let response = admin.request(Some(*broker), &request).await?;
            let mut results = response.results.iter().flat_map(|topic| &topic.partitions);
            match results.try_for_each(|partition| ApiError::check(partition.error_code)) {
                Err(error)
                    if error.code == ErrorCode::REPLICA_NOT_AVAILABLE
                        && started.elapsed() < timeout =>
                {
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
                result => break result,
            }
        };
        result.with_context(|| format!("cannot move {id} to {dir} on broker {broker}"))?;
        outln!(
            "Successfully started moving log directory to {dir} for replica {id} with broker {broker} "
        )?;
    }
    Ok(())
}
