//! The version in `meta.properties`, which controls the releases that may open a data directory.
//!
//! A release without transactions would treat aborted records as committed. Its metadata does not
//! prevent that, and only a newer active controller rejects it. Every release does reject an
//! unknown file version. The file therefore has version 2 from before such a feature's first record
//! is written until the feature is disabled. Version 4 does the same for tiered storage and share
//! groups, and version 5 for a cluster that is not the primary.
//!
//! Kafka's tools reject version 2, so [`FOR_KAFKA_TOOLS`] follows it. Java uses the last value of a
//! key, whereas every Vltava release ignores a line without `=`.

use std::path::{Path, PathBuf};

use storage::disk::{Disk, DiskError};
use storage::journal::VERSION_PREFIX;

use super::FILE_NAME;
use crate::features;
use crate::image::MetadataImage;
use crate::record::MetadataRecord;

/// Readable by every release.
pub(super) const FIRST: u8 = 1;
/// Readable by releases that support the optional features.
pub(super) const WITH_FEATURES: u8 = 2;
/// Readable by releases with an archive and share groups. The journal uses version 3.
pub(super) const WITH_ARCHIVE_OR_SHARES: u8 = 4;
/// Readable by releases with standby clusters.
pub(super) const WITH_STANDBY: u8 = 5;

const FOR_KAFKA_TOOLS: [&str; 2] =
    ["# Only Apache Kafka's tools read the next line.", "version: 1"];

/// Keeps the file version in sync with the metadata.
#[derive(Debug)]
pub(crate) struct DirectoryVersion {
    path: PathBuf,
    /// The version on disk, once read.
    written: Option<u8>,
}

impl DirectoryVersion {
    /// Creates a tracker for the data directory that contains `metadata`.
    pub(crate) fn for_metadata_dir(metadata: &Path) -> Self {
        Self { path: metadata.with_file_name(FILE_NAME), written: None }
    }

    /// To be called before records are written.
    pub(crate) fn before(
        &mut self,
        disk: &dyn Disk,
        records: &[MetadataRecord],
    ) -> Result<(), DiskError> {
        match records.iter().map(required_by_record).max() {
            Some(version) if version > self.written.unwrap_or(FIRST) => self.write(disk, version),
            _ => Ok(()),
        }
    }

    /// Must be called before a committed image is used. `tail` holds the uncommitted records.
    pub(crate) fn committed<'a>(
        &mut self,
        disk: &dyn Disk,
        image: &MetadataImage,
        tail: impl Iterator<Item = &'a MetadataRecord>,
    ) -> Result<(), DiskError> {
        let features = image.features().iter().map(|(name, level)| required(name, *level));
        let committed = features.fold(FIRST, u8::max);
        if self.written == Some(committed) {
            return Ok(());
        }
        self.write(disk, tail.map(required_by_record).fold(committed, u8::max))
    }

    fn write(&mut self, disk: &dyn Disk, version: u8) -> Result<(), DiskError> {
        if self.written == Some(version) {
            return Ok(());
        }
        let edit = |text: &str| Some(with_version(text, version)).filter(|edited| edited != text);
        disk.update_file(&self.path, &edit)?;
        self.written = Some(version);
        Ok(())
    }
}

fn required_by_record(record: &MetadataRecord) -> u8 {
    match record {
        MetadataRecord::FeatureLevel { name, level } => required(name, *level),
        _ => FIRST,
    }
}

/// Returns the version that a feature level requires.
fn required(feature: &str, level: i16) -> u8 {
    match feature {
        _ if level <= 0 => FIRST,
        features::ARCHIVE if level >= features::STANDBY_LEVEL => WITH_STANDBY,
        features::ARCHIVE | features::SHARE => WITH_ARCHIVE_OR_SHARES,
        _ if features::supported(feature).is_some_and(|known| known.may_be_off) => WITH_FEATURES,
        _ => FIRST,
    }
}

/// Returns `text` with only the version replaced. The journal's version stays.
fn with_version(text: &str, version: u8) -> String {
    if let Some(rest) = text.strip_prefix(VERSION_PREFIX) {
        return [VERSION_PREFIX, &with_version(rest, version)].concat();
    }
    let is_version =
        |line: &str| line.split_once('=').is_some_and(|(key, _)| key.trim() == "version");
    let line = |line: &str| {
        if is_version(line) { format!("version={version}\n") } else { format!("{line}\n") }
    };
    let mut lines: Vec<&str> =
        text.lines().filter(|line| !FOR_KAFKA_TOOLS.contains(line)).collect();
    if version != FIRST {
        lines.extend(FOR_KAFKA_TOOLS);
    }
    lines.into_iter().map(line).collect()
}
