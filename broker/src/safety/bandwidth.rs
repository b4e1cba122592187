//! The cluster-wide default of `reassignment.replication.throttled.rate`, set as by
//! IncrementalAlterConfigs. It is stored in the metadata log and also applies to moves in progress.

use quorum::MetadataImage;
use quorum::controller::ConfigOp;
use quorum::record::ConfigResource;

use super::Safety;
use super::actions::{ActionError, set_config};
use super::answers::BandwidthAnswer;
use super::questions::{NotActive, confirm};

const RATE: &str = "reassignment.replication.throttled.rate";
const ALL_BROKERS: ConfigResource = ConfigResource::Broker(None);

/// The limit that is set for all brokers.
pub(super) async fn ask(safety: &Safety) -> Result<BandwidthAnswer, NotActive> {
    confirm(safety).await?;
    let bytes_per_second = set(&safety.cluster.image()).and_then(|rate| rate.parse().ok());
    Ok(BandwidthAnswer { bytes_per_second })
}

/// Sets or removes the limit.
pub(super) async fn limit(safety: &Safety, rate: Option<i64>) -> Result<(), ActionError> {
    confirm(safety).await?;
    let wanted = rate.map(|rate| rate.to_string());
    if set(&safety.cluster.image()) == wanted {
        return Ok(());
    }
    let op = wanted.map_or(ConfigOp::Delete, ConfigOp::Set);
    set_config(safety, ALL_BROKERS, RATE, op).await
}

fn set(image: &MetadataImage) -> Option<String> {
    image.configs(&ALL_BROKERS)?.get(RATE).cloned()
}
