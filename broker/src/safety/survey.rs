//! Collects sizes, free space and traffic from all brokers with DescribeLogDirs and the custom
//! PartitionTraffic API.

use std::collections::HashSet;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::messages::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, PartitionTrafficRequest,
    PartitionTrafficResponse,
};
use quorum::MetadataImage;
use quorum::balance::{Rate, Report, Survey};

use super::Safety;
use crate::partition::reports;
use crate::peers::Channel;

const LOG_DIRS_VERSION: i16 = 4;
const TRAFFIC_VERSION: i16 = 0;
/// A broker that times out counts as having empty partitions and no free space, and disables
/// traffic-based planning.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Queries all brokers.
pub(super) async fn gather(safety: &Safety) -> Survey {
    gather_with_unreachable(safety).await.0
}

/// Queries all brokers, and also returns those that did not describe their log directories.
pub(super) async fn gather_with_unreachable(safety: &Safety) -> (Survey, Vec<i32>) {
    let image = safety.cluster.image();
    let ids: HashSet<i32> = image
        .brokers()
        .map(|b| b.id)
        .chain(safety.cluster.roles.broker.then_some(safety.cluster.node_id))
        .collect();
    let responses =
        join_all(ids.into_iter().map(async |id| (id, query_broker(safety, id).await))).await;
    let unreachable = responses.iter().filter(|(_, (dirs, _))| dirs.is_none());
    let unreachable = unreachable.map(|(id, _)| *id).collect();
    let reports =
        responses.into_iter().map(|(id, (dirs, traffic))| report(&image, id, dirs, traffic));
    (Survey::of(&image, &reports.collect::<Vec<_>>()), unreachable)
}

async fn query_broker(
    safety: &Safety,
    id: i32,
) -> (Option<DescribeLogDirsResponse>, Option<PartitionTrafficResponse>) {
    let dirs = DescribeLogDirsRequest { topics: None };
    let traffic = PartitionTrafficRequest { cluster_id: safety.cluster.id.clone() };
    if id == safety.cluster.node_id {
        let dirs = reports::log_dirs(&safety.partitions, &dirs);
        let traffic = reports::traffic(&safety.partitions);
        return (Some(dirs), Some(traffic));
    }
    let peers = &safety.cluster.peers;
    let (dirs, traffic) = tokio::join!(
        peers.call(id, Channel::Control, LOG_DIRS_VERSION, &dirs, TIMEOUT),
        peers.call(id, Channel::Traffic, TRAFFIC_VERSION, &traffic, TIMEOUT),
    );
    (dirs.ok(), traffic.ok())
}

fn report(
    image: &MetadataImage,
    broker: i32,
    dirs: Option<DescribeLogDirsResponse>,
    traffic: Option<PartitionTrafficResponse>,
) -> Report {
    let dirs = dirs.map_or_default(|response| response.results);
    let disks = dirs.iter().filter_map(|dir| {
        let total = u64::try_from(dir.total_bytes).ok()?;
        Some((total, u64::try_from(dir.usable_bytes).ok()?))
    });
    // A new replica may land in any directory, so use the fullest.
    let disk = disks.min_by_key(|(_, usable)| *usable);
    let mut sizes = Vec::new();
    for topic in dirs.into_iter().flat_map(|dir| dir.topics) {
        let Some(topic_image) = image.topic(&topic.name) else { continue };
        // A replica that moves within its broker counts once.
        let current = topic.partitions.into_iter().filter(|partition| !partition.is_future_key);
        sizes.extend(current.map(|partition| {
            let bytes = u64::try_from(partition.partition_size).unwrap_or(0);
            ((topic_image.id, partition.partition_index), bytes)
        }));
    }
    let traffic = traffic.filter(|response| response.error_code == 0).map(rates);
    Report { broker, sizes, disk, traffic }
}

fn rates(response: PartitionTrafficResponse) -> Vec<((protocol::Uuid, i32), Rate)> {
    let rates = response.topics.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| {
            let rate = Rate {
                bytes_in: u64::try_from(partition.bytes_in_per_second).unwrap_or(0),
                bytes_out: u64::try_from(partition.bytes_out_per_second).unwrap_or(0),
            };
            ((topic.topic_id, partition.partition_index), rate)
        })
    });
    rates.collect()
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;
    use protocol::messages::partition_traffic_response::{
        PartitionTrafficPartition, PartitionTrafficTopic,
    };

    use super::*;

    fn dirs(total_bytes: i64, usable_bytes: i64) -> DescribeLogDirsResponse {
        let dir = DescribeLogDirsResult { total_bytes, usable_bytes, ..Default::default() };
        DescribeLogDirsResponse { results: vec![dir], ..Default::default() }
    }

    #[test]
    fn missing_values_are_not_treated_as_zero() {
        let image = MetadataImage::default();
        let of = |dirs, traffic| {
            let report = report(&image, 1, dirs, traffic);
            (report.disk, report.traffic)
        };
        assert_eq!(of(None, None), (None, None));
        let rejected = PartitionTrafficResponse { error_code: 104, ..Default::default() };
        assert_eq!(of(Some(dirs(-1, -1)), Some(rejected)), (None, None));
        let response = of(Some(dirs(100, 40)), Some(PartitionTrafficResponse::default()));
        assert_eq!(response, (Some((100, 40)), Some(vec![])));
    }

    #[test]
    fn uses_fullest_usable_directory() {
        let results = [(100, 40), (-1, -1), (300, 20)].map(|(total, usable)| dirs(total, usable));
        let results = results.into_iter().flat_map(|response| response.results).collect();
        let response = DescribeLogDirsResponse { results, ..Default::default() };
        let report = report(&MetadataImage::default(), 1, Some(response), None);
        assert_eq!(report.disk, Some((300, 20)));
    }

    #[test]
    fn parses_traffic() {
        let partitions = vec![PartitionTrafficPartition {
            partition_index: 3,
            bytes_in_per_second: 7,
            bytes_out_per_second: -1,
        }];
        let topic_id = protocol::Uuid([1; 16]);
        let topics = vec![PartitionTrafficTopic { topic_id, partitions }];
        let read = rates(PartitionTrafficResponse { topics, ..Default::default() });
        assert_eq!(read, [((topic_id, 3), Rate { bytes_in: 7, bytes_out: 0 })]);
    }
}
