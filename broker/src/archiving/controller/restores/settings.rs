//! Reads the configs, ACLs, users and quotas of a restore point.
//!
//! All points since the last change of a setting share one object. Its loss must not make their records
//! unrecoverable, so a restore that accepts partial results uses the preceding object, or none.

use archive::{ArchiveError, Bucket, Point};
use archive_api::{RETENTION_SUSPENDED, Target};
use quorum::MetadataRecord;

use super::{Planned, StartError, time_of};

/// Returns the settings, and a warning if they are not those of `point`.
pub(super) async fn read(
    bucket: &Bucket,
    point: &Point,
    target: &Target,
) -> Result<(Vec<MetadataRecord>, Option<String>), StartError> {
    let cause = match bucket.read(&point.metadata, None).await {
        Err(cause) if cause.is_loss() => cause,
        records => return Ok((records?, None)),
    };
    if !target.allows_partial {
        return Err(StartError::SettingsLost(cause));
    }
    let (records, origin) = match read_preceding(bucket, point).await {
        Err(error) if error.is_loss() => (Vec::new(), "not restored".to_owned()),
        preceding => preceding?,
    };
    let warning = format!(
        "configs, ACLs, users and quotas are {origin}, because {cause}; correct them before you run \
         `vltava backup resume-retention`"
    );
    Ok((records, Some(warning)))
}

async fn read_preceding(
    bucket: &Bucket,
    point: &Point,
) -> Result<(Vec<MetadataRecord>, String), ArchiveError> {
    let written_at = point.metadata.sequence().unwrap_or(point.id.sequence);
    let earlier = bucket.point(written_at.saturating_sub(1)).await?;
    let records = bucket.read(&earlier.metadata, None).await?;
    Ok((records, format!("those of {}", time_of(earlier.id))))
}

/// Keeps a wrong retention from deleting the records of topics whose configs are lost.
pub(super) fn protect(topics: &mut [Planned]) {
    for Planned { topic, .. } in topics {
        let (key, value) = match &*topic.topic.name {
            groups::OFFSETS_TOPIC => ("cleanup.policy", "compact"),
            share::STATE_TOPIC => ("retention.ms", "-1"),
            _ => (RETENTION_SUSPENDED, "true"),
        };
        topic.archived_configs.insert(key.to_owned(), value.to_owned());
    }
}
