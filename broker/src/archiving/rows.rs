//! The archive's rows in the cluster's metadata.
//!
//! They record what should happen, so that any later controller continues it.

use std::collections::BTreeMap;

use archive::{Lineage, TopicId};
use archive_api::admin::{BACKUP_PREFIX, RESTORE_PREFIX};
use archive_api::{RestoreRequest, RestoreStatus, Source, Status};
use quorum::MetadataImage;
use quorum::controller::ArchiveRowEdit;
use quorum::image::RESTORING_PREFIX;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(super) const IDENTITY_KEY: &str = "identity";
pub(super) const LINEAGE_KEY: &str = "lineage";

/// Ties the archive to this history of the metadata. A cluster that has lost its metadata has another,
/// even with the same cluster id, so it cannot overwrite or expire its predecessor's backups.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) archive_id: String,
    /// The URL at which the last point was committed.
    pub(super) url: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BackupRow {
    pub(super) requested_ms: i64,
    /// Whether the backup has had a point.
    pub(super) is_taken: bool,
}

impl BackupRow {
    /// Returns whether `status` shows that the backup is in a former archive, so that its name is free. The row stays
    /// until then, because it retains the point if the cluster returns to that archive.
    pub(super) fn is_hidden(&self, name: &str, status: &Status) -> bool {
        let is_later = status.newest_point.is_some_and(|point| point.time_ms > self.requested_ms);
        self.is_taken && is_later && !status.backups.contains_key(name)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RestoreRow {
    pub(super) request: RestoreRequest,
    pub(super) status: RestoreStatus,
    /// Whether a running recovery has yet to create some of its topics.
    pub(super) has_more_steps: bool,
    /// The archive that the restore reads, once it is running.
    #[serde(default)]
    pub(super) source_url: Option<String>,
    /// The Unix time at which it began to run.
    #[serde(default)]
    pub(super) started_ms: Option<i64>,
    /// The topics that a completed restore has created, by name. A recovery has none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) topics: BTreeMap<String, TopicId>,
}

/// Exists from the creation of a restored topic until its replicas have their records.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct TopicRow {
    /// The name of the restore.
    pub(super) restore: String,
    pub(super) source: Source,
    pub(super) point: u64,
    pub(super) source_topic: TopicId,
    /// Whether replicas leave the chunks in the archive, and copy only the rest.
    pub(super) is_attached: bool,
    /// Whether a tiered topic is copied because chunks are lost. It then shares none with its source.
    #[serde(default)]
    pub(super) has_lost_chunks: bool,
    /// The ranges that every replica skips, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) skipped: Vec<LostRange>,
}

/// The offsets `start..end` of a partition, whose object is missing or corrupt.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct LostRange {
    pub(super) partition: i32,
    pub(super) start: i64,
    pub(super) end: i64,
}

impl LostRange {
    pub(super) fn describe(&self, topic: &str) -> String {
        format!("offsets {} to {} of {topic}-{}", self.start, self.end - 1, self.partition)
    }
}

pub(super) fn identity(image: &MetadataImage) -> Option<Identity> {
    get(image, IDENTITY_KEY)
}

pub(super) fn lineage(image: &MetadataImage) -> Lineage {
    get(image, LINEAGE_KEY).unwrap_or_default()
}

pub(super) fn backups(image: &MetadataImage) -> impl Iterator<Item = (&str, BackupRow)> {
    with_prefix(image, BACKUP_PREFIX)
}

pub(super) fn restores(image: &MetadataImage) -> impl Iterator<Item = (&str, RestoreRow)> {
    with_prefix(image, RESTORE_PREFIX)
}

pub(super) fn restore_key(name: &str) -> String {
    format!("{RESTORE_PREFIX}{name}")
}

pub(super) fn topics(image: &MetadataImage) -> impl Iterator<Item = (TopicId, TopicRow)> {
    let rows = with_prefix(image, RESTORING_PREFIX);
    rows.filter_map(|(id, row)| Some((TopicId(id.parse().ok()?), row)))
}

pub(super) fn topic_key(id: TopicId) -> String {
    format!("{RESTORING_PREFIX}{}", id.0)
}

pub(super) fn get<T: DeserializeOwned>(image: &MetadataImage, key: &str) -> Option<T> {
    T::deserialize(image.archive_rows().get(key)?).ok()
}

/// Returns the edit that replaces the row as `image` has it.
pub(super) fn set(image: &MetadataImage, key: &str, row: &impl Serialize) -> ArchiveRowEdit {
    ArchiveRowEdit { new: Some(value(row)), ..remove(image, key) }
}

pub(super) fn remove(image: &MetadataImage, key: &str) -> ArchiveRowEdit {
    ArchiveRowEdit { key: key.to_owned(), old: image.archive_rows().get(key).cloned(), new: None }
}

pub(super) fn value(row: &impl Serialize) -> Value {
    // Serializing plain structs with string keys cannot fail.
    serde_json::to_value(row).unwrap_or_default()
}

fn with_prefix<'a, T: DeserializeOwned>(
    image: &'a MetadataImage,
    prefix: &'static str,
) -> impl Iterator<Item = (&'a str, T)> {
    let rows = image.archive_rows().iter();
    rows.filter_map(move |(key, row)| Some((key.strip_prefix(prefix)?, T::deserialize(row).ok()?)))
}
