//! The level of `transaction.version` that the cluster works by.
//!
//! A cluster that began with a version without transactions is without the feature until all brokers know them: an older leader would
//! serve aborted records, and an older follower would forget which transactions run.

use quorum::MetadataImage;
use transactions::TransactionVersion;

use crate::config::Configs;

/// What clients are told, and administrators read, while transactions are off.
pub(crate) const OFF: &str = "transactions are off in this cluster until `transaction.version` is raised, once all brokers are upgraded: \
     kafka-features.sh upgrade --feature transaction.version=2";

pub(crate) fn are_off(image: &MetadataImage) -> bool {
    version(image).0 == 0
}

pub(super) fn version(image: &MetadataImage) -> TransactionVersion {
    TransactionVersion(image.feature_level("transaction.version"))
}

/// On how many copies records of transactional ids are acknowledged.
pub(crate) const TRANSACTIONS_MIN_ISR: &str = "transaction.state.log.min.isr";

/// As many as the config says. Where nobody has set it, one of two replicas may be missing. With a single one it is as with three: a partition
/// that has fewer replicas than this goes by their number, and it may get more.
pub(crate) fn transactions_min_isr(configs: &Configs, replicas: usize) -> i64 {
    let wanted = configs.static_long(TRANSACTIONS_MIN_ISR);
    if replicas == 2 && !configs.is_static(TRANSACTIONS_MIN_ISR) { wanted.min(1) } else { wanted }
}
