//! Upgrades feature levels to this version's maximum. Until then, features unknown to older brokers
//! stay off.

use std::time::Duration;

use protocol::messages::UpdateFeaturesRequest;
use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::features::SUPPORTED;

use super::{Cluster, to_controller};

/// `UpdateFeaturesRequest.UpgradeType` for upgrades only.
const UPGRADE: i8 = 1;
const TIMEOUT: Duration = Duration::from_secs(30);

/// Failure to raise the feature levels.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RaiseError {
    #[error(transparent)]
    NoController(#[from] to_controller::NoController),
    #[error("{}", .message.as_deref().unwrap_or(.code.message()))]
    Rejected { code: ErrorCode, message: Option<Str> },
}

/// Returns the upgradable features and their maximum levels.
fn upgradable(image: &MetadataImage) -> Vec<(&'static str, i16)> {
    let lower = SUPPORTED.iter().filter(|feature| image.feature_level(feature.name) < feature.max);
    lower.map(|feature| (feature.name, feature.max)).collect()
}

/// Raises all features, and returns those that were raised.
///
/// # Errors
/// If a node does not support a level, or there is no active controller.
pub(crate) async fn raise(cluster: &Cluster) -> Result<Vec<(&'static str, i16)>, RaiseError> {
    let raised = upgradable(&cluster.image());
    if raised.is_empty() {
        return Ok(raised);
    }
    let update = |&(name, level): &(&'static str, i16)| FeatureUpdateKey {
        feature: Str::from(name),
        max_version_level: level,
        upgrade_type: UPGRADE,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest {
        timeout_ms: TIMEOUT.as_millis() as i32,
        feature_updates: raised.iter().map(update).collect(),
        ..Default::default()
    };
    let response = to_controller::call(cluster, &request, TIMEOUT).await?;
    match ErrorCode(response.error_code) {
        ErrorCode::NONE => Ok(raised),
        code => Err(RaiseError::Rejected { code, message: response.error_message }),
    }
}
