//! Reads the configs, ACLs, users and quotas of a restore point.
//!
//! All points since the last change of a setting share one object. Its loss must not make their records
//! unrecoverable, so a restore that accepts partial results uses the preceding configs, or none. It never
//! uses earlier ACLs or users, which may have been revoked.

use archive::{ArchiveError, Bucket, Point};
use archive_api::{RETENTION_SUSPENDED, Target};
use quorum::MetadataRecord;
use quorum::record::ConfigResource;

use super::{Planned, StartError, time_of};

/// Producers that survived the disaster still use ids that the lost object had allocated. New
/// ids therefore start at the point's time, multiplied by this.
const PRODUCER_IDS_PER_MS: i64 = 1 << 10;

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
        Err(error) if error.is_loss() => (Vec::new(), "the defaults".to_owned()),
        preceding => preceding?,
    };
    let warning = format!(
        "ACLs, users and quotas are not restored and configs are {origin}, because {cause}; correct \
         them before you run `vltava backup resume-retention`"
    );
    Ok((safe_to_reuse(records, point.id.time_ms), Some(warning)))
}

fn safe_to_reuse(earlier: Vec<MetadataRecord>, time_ms: i64) -> Vec<MetadataRecord> {
    let mut kept = Vec::new();
    let mut next_producer_id = time_ms.saturating_mul(PRODUCER_IDS_PER_MS);
    for record in earlier {
        match record {
            MetadataRecord::ProducerIds { next_producer_id: next } => {
                next_producer_id = next_producer_id.max(next);
            }
            // The tables of ACLs, credentials and quotas are stored under reserved broker ids.
            MetadataRecord::Config { resource: ConfigResource::Broker(Some(_)), .. } => {}
            record => kept.push(record),
        }
    }
    kept.push(MetadataRecord::ProducerIds { next_producer_id });
    kept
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reuses_configs_but_neither_acls_nor_producer_ids() {
        let config = |broker| MetadataRecord::Config {
            resource: ConfigResource::Broker(broker),
            key: "k".to_owned(),
            value: Some("v".to_owned()),
        };
        let ids = |next_producer_id| MetadataRecord::ProducerIds { next_producer_id };
        let acl = config(Some(i32::MIN + 1));
        let kept = safe_to_reuse(vec![ids(7), acl, config(None)], 9);
        assert_eq!(kept, [config(None), ids(9 * PRODUCER_IDS_PER_MS)]);
    }
}
