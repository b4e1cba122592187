//! The version in `meta.properties`: which releases may open a data folder.
//!
//! A release without transactions would take aborted records for committed ones. Its own metadata says nothing against that, and only an
//! active controller of a newer release refuses it. But every release refuses a file of a version that it does not know. So the file has
//! version 2 from before the first record of such a feature is on the disk until the feature is off again.

use std::path::{Path, PathBuf};

use storage::disk::{Disk, DiskError};

use super::FILE_NAME;
use crate::features;
use crate::image::MetadataImage;
use crate::record::MetadataRecord;

/// Every release reads it.
pub(super) const FIRST: u8 = 1;
/// Releases read it that know the features which can be off.
pub(super) const WITH_FEATURES: u8 = 2;

/// Keeps the file's version as the metadata needs it.
#[derive(Debug)]
pub(crate) struct FolderVersion {
    path: PathBuf,
    /// What the file has, once that was looked at.
    written: Option<u8>,
}

impl FolderVersion {
    /// Of the data folder that this metadata folder is in.
    pub(crate) fn beside(metadata: &Path) -> Self {
        Self { path: metadata.with_file_name(FILE_NAME), written: None }
    }

    /// To be called before records are written.
    pub(crate) fn before(
        &mut self,
        disk: &dyn Disk,
        records: &[MetadataRecord],
    ) -> Result<(), DiskError> {
        if records.iter().any(turns_on) { self.write(disk, WITH_FEATURES) } else { Ok(()) }
    }

    /// To be called before anything rests on a committed image. `tail` is what is written and not committed.
    pub(crate) fn committed<'a>(
        &mut self,
        disk: &dyn Disk,
        image: &MetadataImage,
        mut tail: impl Iterator<Item = &'a MetadataRecord>,
    ) -> Result<(), DiskError> {
        let is_on = image.features().iter().any(|(name, level)| is_on(name, *level));
        if is_on {
            self.write(disk, WITH_FEATURES)
        } else if self.written != Some(FIRST) && !tail.any(turns_on) {
            self.write(disk, FIRST)
        } else {
            Ok(())
        }
    }

    fn write(&mut self, disk: &dyn Disk, version: u8) -> Result<(), DiskError> {
        if self.written == Some(version) {
            return Ok(());
        }
        if let Some(bytes) = disk.read_file(&self.path)? {
            let text = String::from_utf8_lossy(&bytes);
            let changed = with_version(&text, version);
            if changed != text {
                disk.write_file_atomically(&self.path, changed.as_bytes())?;
            }
        }
        self.written = Some(version);
        Ok(())
    }
}

fn turns_on(record: &MetadataRecord) -> bool {
    matches!(record, MetadataRecord::FeatureLevel { name, level } if is_on(name, *level))
}

fn is_on(feature: &str, level: i16) -> bool {
    level > 0 && features::supported(feature).is_some_and(|known| known.may_be_off)
}

/// The file's text with another version; all else stays.
fn with_version(text: &str, version: u8) -> String {
    let is_version =
        |line: &str| line.split_once('=').is_some_and(|(key, _)| key.trim() == "version");
    let line = |line: &str| {
        if is_version(line) { format!("version={version}\n") } else { format!("{line}\n") }
    };
    text.lines().map(line).collect()
}
