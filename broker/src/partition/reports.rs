//! Disk usage and traffic of the local replicas.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use protocol::messages::partition_traffic_response::{
    PartitionTrafficPartition, PartitionTrafficTopic,
};
use protocol::messages::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, PartitionTrafficResponse,
};
use protocol::{ErrorCode, Str, Uuid};

use super::{Directory, Partitions};

/// One directory's partitions, by topic.
type Content = HashMap<Str, Vec<DescribeLogDirsPartition>>;

pub(crate) fn log_dirs(
    partitions: &Partitions,
    request: &DescribeLogDirsRequest,
) -> DescribeLogDirsResponse {
    let requested: Option<HashSet<(&str, i32)>> = request.topics.as_ref().map(|topics| {
        let named = topics.iter();
        named.flat_map(|it| it.partitions.iter().map(|&index| (it.topic.as_str(), index))).collect()
    });
    let mut contents: HashMap<Uuid, Content> = HashMap::new();
    for partition in partitions.view().online() {
        if requested
            .as_ref()
            .is_some_and(|all| !all.contains(&(partition.topic.as_str(), partition.index)))
        {
            continue;
        }
        let mut add = |directory: &Directory, (size, offset_lag): (u64, i64), is_future_key| {
            let topics = contents.entry(directory.id).or_default();
            topics.entry(partition.topic.clone()).or_default().push(DescribeLogDirsPartition {
                partition_index: partition.index,
                partition_size: i64::try_from(size).unwrap_or(i64::MAX),
                offset_lag,
                is_future_key,
            });
        };
        add(&partition.directory(), partition.size_and_lag(), false);
        if let Some((size, lag, to)) = partition.future() {
            add(&to, (size, lag), true);
        }
    }
    let directories = partitions.directories();
    let mut results: Vec<_> = directories
        .open()
        .iter()
        .map(|directory| {
            if directory.has_failed() {
                return offline(&directory.name);
            }
            online(directory, contents.remove(&directory.id).unwrap_or_default())
        })
        .collect();
    results.extend(directories.closed().iter().map(|directory| offline(&directory.name)));
    DescribeLogDirsResponse { results, ..Default::default() }
}

fn online(directory: &Directory, content: Content) -> DescribeLogDirsResult {
    let space = disk_space(directory.log_dir.path());
    let topics = content.into_iter();
    DescribeLogDirsResult {
        error_code: ErrorCode::NONE.0,
        log_dir: Str::from(directory.name.clone()),
        topics: topics
            .map(|(name, partitions)| DescribeLogDirsTopic { name, partitions })
            .collect(),
        total_bytes: space.map_or(-1, |(total, _)| total),
        usable_bytes: space.map_or(-1, |(_, usable)| usable),
        ..Default::default()
    }
}

fn offline(name: &str) -> DescribeLogDirsResult {
    DescribeLogDirsResult {
        error_code: ErrorCode::KAFKA_STORAGE_ERROR.0,
        log_dir: Str::from(name.to_owned()),
        ..Default::default()
    }
}

/// Returns the volume's total and free bytes.
pub(crate) fn disk_space(dir: &Path) -> Option<(i64, i64)> {
    let volume = rustix::fs::statvfs(dir).ok()?;
    let bytes = |blocks: u64| i64::try_from(blocks.saturating_mul(volume.f_frsize)).ok();
    Some((bytes(volume.f_blocks)?, bytes(volume.f_bavail)?))
}

/// Returns this broker's measurements.
pub(crate) fn traffic(partitions: &Partitions) -> PartitionTrafficResponse {
    let mut topics: HashMap<Uuid, Vec<PartitionTrafficPartition>> = HashMap::new();
    for partition in partitions.view().online() {
        let Some(rates) = partition.traffic.rates() else { continue };
        topics.entry(partition.topic_id).or_default().push(PartitionTrafficPartition {
            partition_index: partition.index,
            bytes_in_per_second: i64::try_from(rates.bytes_in).unwrap_or(i64::MAX),
            bytes_out_per_second: i64::try_from(rates.bytes_out).unwrap_or(i64::MAX),
        });
    }
    let topics = topics.into_iter();
    PartitionTrafficResponse {
        topics: topics
            .map(|(topic_id, partitions)| PartitionTrafficTopic { topic_id, partitions })
            .collect(),
        ..Default::default()
    }
}
