//! Parses reassignment throttles.

use crds::cluster::resource::Cluster;

use crate::workload::whole_units;

/// An invalid throttle. The message continues the path of its field.
#[derive(Debug, thiserror::Error)]
#[error("is {0}: expected bytes per second, such as 50Mi")]
pub(crate) struct InvalidBandwidth(String);

/// Parses the Cluster's reassignment throttle in bytes per second.
pub(crate) fn of_cluster(object: &Cluster) -> Result<Option<u64>, InvalidBandwidth> {
    let provided = object.spec.rebalance.as_ref().and_then(|r| r.bandwidth.as_deref());
    provided.map(bytes_per_second).transpose()
}

pub(crate) fn bytes_per_second(text: &str) -> Result<u64, InvalidBandwidth> {
    let parsed = whole_units(text).filter(|bytes| i64::try_from(*bytes).is_ok());
    parsed.ok_or_else(|| InvalidBandwidth(text.to_owned()))
}
