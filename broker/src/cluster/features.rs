//! Upgrades feature levels to this version's maximum. Until then, features unknown to older brokers
//! stay off.

use std::time::Duration;

use protocol::messages::UpdateFeaturesRequest;
use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::features::{Feature, SHARE, SUPPORTED};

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

/// Returns the features that the operator and `vltava up` raise after an upgrade.
///
/// The previous release cannot start while share groups are enabled. An administrator enables them, so
/// that an upgrade alone never prevents a rollback.
pub(crate) fn automatic() -> impl Iterator<Item = &'static Feature> {
    SUPPORTED.iter().filter(|feature| feature.name != SHARE)
}

/// Returns the upgradable features and their maximum levels.
fn upgradable(image: &MetadataImage) -> Vec<(&'static str, i16)> {
    let lower = automatic().filter(|feature| image.feature_level(feature.name) < feature.max);
    lower.map(|feature| (feature.name, feature.max)).collect()
}

/// Raises the [`automatic`] features, and returns those that were raised.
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
