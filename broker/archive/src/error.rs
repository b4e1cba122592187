//! Errors of an archive.

use archive_api::store::StoreError;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveError {
    #[error("cannot {action} {object}: {reason}")]
    Store { action: &'static str, object: String, reason: StoreError },
    /// Repeated reads have failed while the store served another object. This is damage, but may pass.
    #[error("the object {object} cannot be read: {reason}")]
    Inaccessible { object: String, reason: String },
    #[error("the object {object} is missing")]
    Missing { object: String },
    #[error("the object {object} is corrupt: {reason}")]
    Corrupt { object: String, reason: String },
    #[error(
        "the object {object} is in an archival storage class: restore or rehydrate it in the store, \
         and exclude the archive from lifecycle rules that move objects there"
    )]
    Cold { object: String },
    #[error("the object {object} has format version {version}; upgrade to read it")]
    Version { object: String, version: u8 },
    #[error("no object of restore point {point} has offset {offset} of {partition}")]
    Gap { point: u64, partition: String, offset: i64 },
    #[error(
        "{url} no longer has restore point {sequence}: it has expired, or its volume is not mounted"
    )]
    PointGone { url: String, sequence: u64 },
    #[error(
        "{object} is in the archive that this cluster was restored from: set archive.recovery.url"
    )]
    NoSource { object: String },
    #[error(
        "{url} is the archive of another cluster, or of an earlier one with the id {cluster_id}: \
         recover a new cluster from it if its data is needed, and archive to an empty location"
    )]
    OtherOwner { url: String, cluster_id: String },
    #[error(
        "the store of {url} ignores conditional writes (If-None-Match), which an archive needs"
    )]
    NoConditionalWrites { url: String },
    #[error("a delayed request or a newer controller has already written restore point {sequence}")]
    Superseded { sequence: u64 },
}

impl ArchiveError {
    /// Returns whether an object is missing, corrupt or unreadable.
    pub fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Missing { .. }
                | Self::Corrupt { .. }
                | Self::Cold { .. }
                | Self::Inaccessible { .. }
        )
    }

    /// Returns whether the store no longer has the data.
    pub fn is_loss(&self) -> bool {
        matches!(self, Self::Missing { .. } | Self::Corrupt { .. } | Self::Gap { .. })
    }

    /// Returns whether the bucket or container does not exist.
    pub fn is_bucket_missing(&self) -> bool {
        matches!(self, Self::Store { reason: StoreError::NoBucket(_), .. })
    }

    /// Returns whether the store has failed, rather than its content being wrong.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Store { .. } | Self::Inaccessible { .. } | Self::Superseded { .. })
    }
}
