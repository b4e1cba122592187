//! Reads the brokers' segment files, and compares the replicas of each partition.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use bytes::Bytes;
use protocol::records::{Record, TransactionMarker, batches};

use crate::broker::Broker;
use crate::cluster::Cluster;
use crate::copies::LATEST;

/// Returns the checkpointed high watermark of each partition, by the name of its directory.
pub(crate) fn high_watermarks(broker: &Broker) -> Result<BTreeMap<String, i64>> {
    let text = fs::read_to_string(broker.disk.data().join("replication-offset-checkpoint"))?;
    let mut offsets = BTreeMap::new();
    for line in text.lines() {
        if let [topic, index, offset] = Vec::from_iter(line.split_whitespace())[..] {
            offsets.insert(format!("{topic}-{index}"), offset.parse()?);
        }
    }
    Ok(offsets)
}

/// Returns the segments in a partition's directory, oldest first.
pub(crate) fn list(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(dir)?.map(|it| Ok(it?.path())).collect::<Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|it| it == "log"));
    paths.sort();
    Ok(paths)
}

pub(crate) fn is_compacted(partition: &str) -> bool {
    partition.starts_with("__") || partition.starts_with(LATEST)
}

/// Checks that all replicas have the same bytes. Compacted ones, which each broker cleans at its own
/// times, must have the same latest record of each key.
pub(crate) fn compare_replicas(cluster: &Cluster) -> Result<()> {
    let mut first_copies = BTreeMap::new();
    for broker in &cluster.brokers {
        for partition in high_watermarks(broker)?.into_keys() {
            let log = read_log(broker, &partition)?;
            let (first, expected) =
                first_copies.entry(partition.clone()).or_insert_with(|| (broker.id, log.clone()));
            let is_same = match is_compacted(&partition) {
                true => latest_records(log)? == latest_records(expected.clone())?,
                false => log == *expected,
            };
            ensure!(is_same, "{partition} differs on brokers {first} and {}", broker.id);
        }
    }
    Ok(())
}

fn read_log(broker: &Broker, partition: &str) -> Result<Bytes> {
    let mut log = Vec::new();
    for path in list(&broker.disk.data().join(partition))? {
        log.extend(fs::read(path)?);
    }
    Ok(log.into())
}

/// Returns the latest committed record of each key.
fn latest_records(log: Bytes) -> Result<BTreeMap<Option<Bytes>, Record>> {
    let mut committed = Vec::new();
    let mut open: BTreeMap<i64, Vec<Record>> = BTreeMap::new();
    for batch in batches(log) {
        let batch = batch?;
        batch.verify_crc()?;
        let header = batch.header();
        let records = batch.records()?.collect::<Result<Vec<_>, _>>()?;
        match TransactionMarker::of(&batch) {
            Some(marker) if marker.is_commit => {
                committed.extend(open.remove(&header.producer_id).unwrap_or_default());
            }
            Some(_) => drop(open.remove(&header.producer_id)),
            None if header.is_transactional() => {
                open.entry(header.producer_id).or_default().extend(records);
            }
            None => committed.extend(records),
        }
    }
    committed.sort_by_key(|record| record.offset);
    Ok(committed.into_iter().map(|record| (record.key.clone(), record)).collect())
}
