//! A cluster's role in its metadata, and the requests that change it.

use archive::Writer;
use archive_api::admin::ROLE_CHANGE_KEY;
use archive_api::{PointId, Promotion, RECOVERY, Role, RoleChange};
use quorum::MetadataImage;
use quorum::controller::ArchiveRowEdit;
use quorum::image::{DEMOTION_KEY, STANDBY_KEY};
use serde::{Deserialize, Serialize};

use crate::archiving::rows;
use crate::config::{Configs, keys};

pub(in crate::archiving) const PROMOTION_KEY: &str = "promotion";

/// Exists from a cluster's demotion, or its first start as a standby, until it is the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::archiving) struct StandbyRow {
    pub(in crate::archiving) followed: Option<Followed>,
    pub(in crate::archiving) promoting: Option<Promoting>,
    /// Whether it was demoted because its peer had been promoted, and has not followed it since.
    pub(in crate::archiving) is_fenced: bool,
}

/// The restore point whose topics and settings the metadata has, and whose records replicas copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::archiving) struct Followed {
    pub(in crate::archiving) url: String,
    /// A random number that changes with the URL, and with each demotion. Earlier logs are invalid.
    pub(in crate::archiving) copy_id: u64,
    /// The final point of the demotion that began this copy. The logs that end there are valid too.
    pub(in crate::archiving) kept: Option<u64>,
    pub(in crate::archiving) point: PointId,
    pub(in crate::archiving) token: Option<u64>,
    /// Whether it is the point of this cluster's promotion.
    pub(in crate::archiving) is_promoted: bool,
}

/// The decision to promote, which precedes the promotion's point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::archiving) struct Promoting {
    /// The newest point at that time.
    pub(in crate::archiving) after: u64,
    /// Whether that point was final, and the peer had no later one.
    pub(in crate::archiving) is_lossless: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::archiving) struct DemotionRow {
    /// Whether the peer has been promoted, so that the demotion cannot be cancelled.
    pub(in crate::archiving) is_fenced: bool,
}

/// The cluster's last promotion.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::archiving) struct PromotionRow {
    pub(in crate::archiving) promotion: Promotion,
    /// `None` if the cluster had no data.
    pub(in crate::archiving) followed: Option<Followed>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RoleError {
    #[error("the cluster has no standby: set archive.peer.url on its nodes")]
    NoPeer,
    #[error("the cluster is being promoted, which cannot be cancelled")]
    Promoting,
}

pub(in crate::archiving) fn standby(image: &MetadataImage) -> Option<StandbyRow> {
    rows::get(image, STANDBY_KEY)
}

pub(in crate::archiving) fn demotion(image: &MetadataImage) -> Option<DemotionRow> {
    rows::get(image, DEMOTION_KEY)
}

/// Returns whether the cluster has found its peer's promotion, and has not followed the peer since.
pub(in crate::archiving) fn is_fenced(image: &MetadataImage) -> bool {
    demotion(image).is_some_and(|row| row.is_fenced)
        || standby(image).is_some_and(|row| row.is_fenced)
}

pub(in crate::archiving) fn promotion(image: &MetadataImage) -> Option<PromotionRow> {
    rows::get(image, PROMOTION_KEY)
}

pub(in crate::archiving) fn requested(image: &MetadataImage) -> Option<RoleChange> {
    rows::get(image, ROLE_CHANGE_KEY)
}

pub(in crate::archiving) fn role(configs: &Configs, image: &MetadataImage) -> Role {
    match standby(image) {
        Some(row) if row.promoting.is_some() => Role::Promoting,
        Some(_) => Role::Standby,
        None if image.is_read_only() => Role::Demoting,
        None if is_new_standby(configs, image) => Role::Standby,
        None => Role::Primary,
    }
}

/// Returns whether the cluster has a peer and has never had data, but has no role in its metadata yet.
pub(in crate::archiving) fn is_new_standby(configs: &Configs, image: &MetadataImage) -> bool {
    let has_row = |key: &str| image.archive_rows().contains_key(key);
    let has_been_primary = !image.topics().is_empty()
        || has_row(PROMOTION_KEY)
        || has_row(&rows::restore_key(RECOVERY))
        || rows::identity(image).is_some_and(|identity| identity.url.is_some());
    has_peer(configs)
        && configs.static_value(keys::ARCHIVE_RECOVERY_URL).is_empty()
        && !has_been_primary
        && !image.is_read_only()
}

/// Returns the rank of the cluster as a writer, whichever archive it uses.
pub(in crate::archiving) fn own_writer(image: &MetadataImage) -> Option<Writer> {
    let promotion = promotion(image).unwrap_or_default().promotion;
    Some(Writer {
        archive_id: rows::identity(image)?.archive_id,
        promotions: promotion.number,
        last_failover: promotion.last_failover,
        promoted_ms: promotion.time_ms,
        ..Writer::default()
    })
}

/// Returns the edits for a request, which is a cancellation if `change` is `None`.
///
/// # Errors
/// [`RoleError`].
pub(in crate::archiving) fn request(
    configs: &Configs,
    image: &MetadataImage,
    change: Option<RoleChange>,
) -> Result<Vec<ArchiveRowEdit>, RoleError> {
    let stored = match (role(configs, image), change) {
        (Role::Promoting, None | Some(RoleChange::Demote)) => return Err(RoleError::Promoting),
        (Role::Promoting, Some(RoleChange::Promote)) => return Ok(Vec::new()),
        (Role::Primary, Some(RoleChange::Demote)) if !has_peer(configs) => {
            return Err(RoleError::NoPeer);
        }
        // The cluster has that role. The request replaces any other, and must not apply to a later role.
        (Role::Primary, Some(RoleChange::Promote | RoleChange::Failover { .. }))
        | (Role::Standby, Some(RoleChange::Demote)) => None,
        (_, change) => change,
    };
    let edit = match stored {
        Some(change) => rows::set(image, ROLE_CHANGE_KEY, &change),
        None => rows::remove(image, ROLE_CHANGE_KEY),
    };
    if edit.old == edit.new {
        return Ok(Vec::new());
    }
    // The role must be the same when the request is stored.
    Ok(vec![edit, unchanged(image, STANDBY_KEY), unchanged(image, DEMOTION_KEY)])
}

/// Returns the edits that fence a primary. They fail if `image` is from an earlier role.
pub(in crate::archiving) fn fence(image: &MetadataImage) -> Vec<ArchiveRowEdit> {
    vec![
        rows::set(image, DEMOTION_KEY, &DemotionRow { is_fenced: true }),
        rows::remove(image, ROLE_CHANGE_KEY),
        unchanged(image, STANDBY_KEY),
        unchanged(image, PROMOTION_KEY),
    ]
}

/// Returns an edit that only checks that a row is as in `image`.
fn unchanged(image: &MetadataImage, key: &str) -> ArchiveRowEdit {
    let edit = rows::remove(image, key);
    ArchiveRowEdit { new: edit.old.clone(), ..edit }
}

fn has_peer(configs: &Configs) -> bool {
    !configs.static_value(keys::ARCHIVE_PEER_URL).is_empty()
}
