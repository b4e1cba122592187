//! Reconciles the backups in the metadata with those in the archive. No I/O.
//!
//! A backup stays in the archive until a row records its deletion. One that the metadata merely lacks,
//! as after the restore of an older disk, gets a new row.

use std::collections::{BTreeMap, BTreeSet};

use archive::Point;
use archive_api::PointId;
use archive_api::admin::BACKUP_PREFIX;
use planted_bugs::planted;
use quorum::MetadataImage;
use quorum::controller::ArchiveRowEdit;

use super::rows::{self, BackupRow};

/// Precedes the name of a deleted backup, whose row stays until the newest point has dropped it.
const DELETED_PREFIX: &str = "deleted-backup/";

/// The name of a backup, and the Unix time of its request.
pub(super) type BackupId = (String, i64);

/// Returns the edits that delete a backup, if it exists.
pub(super) fn delete(image: &MetadataImage, name: &str) -> Vec<ArchiveRowEdit> {
    let Some(row) = row(image, name) else { return Vec::new() };
    vec![rows::remove(image, &key(name)), rows::set(image, &deletion_key(name), &row)]
}

/// Returns the edits that remove all records of deletions.
pub(super) fn forget_deletions(image: &MetadataImage) -> Vec<ArchiveRowEdit> {
    deletions(image).map(|name| rows::remove(image, &deletion_key(name))).collect()
}

/// Returns the edits that remove all rows of backups, because another cluster manages them from now on.
pub(super) fn forget_all(image: &MetadataImage) -> Vec<ArchiveRowEdit> {
    let backups = rows::backups(image).map(|(name, _)| rows::remove(image, &key(name)));
    backups.chain(forget_deletions(image)).collect()
}

/// Returns the backups of `newest` that have not been deleted, with their requests and points.
pub(super) fn kept<'a>(
    image: &'a MetadataImage,
    newest: &'a Point,
) -> impl Iterator<Item = (&'a str, i64, PointId)> {
    newest.backups.iter().filter_map(move |(name, point)| {
        let requested_ms = match row(image, name) {
            Some(row) if newest.backup(name, row.requested_ms).is_some() => row.requested_ms,
            _ if image.archive_rows().contains_key(&deletion_key(name)) => return None,
            _ => {
                planted!(UnknownBackupDropped, return None);
                newest.backup_requests.get(name).copied().unwrap_or(point.time_ms)
            }
        };
        Some((name.as_str(), requested_ms, *point))
    })
}

/// Returns the backups that wait for a point.
pub(super) fn pending(image: &MetadataImage, newest: &Point) -> BTreeSet<BackupId> {
    let kept: BTreeSet<_> = kept(image, newest).map(|(name, ..)| name).collect();
    let pending = rows::backups(image).filter(|(name, row)| !row.is_taken && !kept.contains(name));
    pending.map(|(name, row)| (name.to_owned(), row.requested_ms)).collect()
}

/// Returns each backup with its point, or with `None` while it is pending.
pub(super) fn points(image: &MetadataImage, newest: &Point) -> BTreeMap<String, Option<PointId>> {
    let pending = pending(image, newest).into_iter().map(|(name, _)| (name, None));
    let kept = kept(image, newest).map(|(name, _, point)| (name.to_owned(), Some(point)));
    pending.chain(kept).collect()
}

/// Describes a backup that the archive has lost together with its newest points. An earlier request
/// than the oldest point may belong to a former archive.
pub(super) fn describe_lost(image: &MetadataImage, newest: &Point) -> Option<String> {
    let since_ms = (newest.id.sequence > 0).then_some(newest.oldest.time_ms)?;
    let (name, _) = rows::backups(image).find(|(name, row)| {
        row.is_taken && row.requested_ms > since_ms && !newest.backups.contains_key(*name)
    })?;
    Some(format!("The archive has lost the backup {name}: create it again under that name"))
}

/// Returns the edits that make the rows describe the committed point `newest`.
pub(super) fn reconcile(image: &MetadataImage, newest: &Point) -> Vec<ArchiveRowEdit> {
    let mut edits = Vec::new();
    let mut to_drop: BTreeSet<&str> = newest.backups.keys().map(String::as_str).collect();
    for (name, requested_ms, _) in kept(image, newest) {
        to_drop.remove(name);
        let taken = BackupRow { requested_ms, is_taken: true };
        if row(image, name).as_ref() != Some(&taken) {
            edits.push(rows::set(image, &key(name), &taken));
        }
    }
    let finished = deletions(image).filter(|name| !to_drop.contains(name));
    edits.extend(finished.map(|name| rows::remove(image, &deletion_key(name))));
    edits
}

fn row(image: &MetadataImage, name: &str) -> Option<BackupRow> {
    rows::get(image, &key(name))
}

fn deletions(image: &MetadataImage) -> impl Iterator<Item = &str> {
    image.archive_rows().keys().filter_map(|key| key.strip_prefix(DELETED_PREFIX))
}

fn key(name: &str) -> String {
    format!("{BACKUP_PREFIX}{name}")
}

fn deletion_key(name: &str) -> String {
    format!("{DELETED_PREFIX}{name}")
}
