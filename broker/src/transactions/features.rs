//! The cluster's finalized `transaction.version`.
//!
//! In a cluster created without transactions, the feature stays off until all brokers support it.
//! An older leader would serve aborted records, and an older follower would lose track of open
//! transactions.

use quorum::MetadataImage;
use transactions::TransactionVersion;

/// The error message used while transactions are disabled.
pub(crate) const DISABLED_MESSAGE: &str = "transactions are off in this cluster until `transaction.version` is raised, once all brokers are upgraded: \
     kafka-features.sh upgrade --feature transaction.version=2";

pub(crate) fn is_disabled(image: &MetadataImage) -> bool {
    version(image).0 == 0
}

pub(super) fn version(image: &MetadataImage) -> TransactionVersion {
    TransactionVersion(image.feature_level("transaction.version"))
}
