//! Feature levels (KIP-584). An upgrade leaves them unchanged, which allows a downgrade until they
//! are raised explicitly.

use quorum::features::Feature;

use super::Safety;
use super::actions::ActionError;
use super::queries::{NotActive, confirm_active};
use super::responses::{FeatureLevel, FeaturesResponse};
use crate::cluster::features;

/// The finalized levels of the automatic features, and the highest that this version supports.
pub(super) async fn get(safety: &Safety) -> Result<FeaturesResponse, NotActive> {
    confirm_active(safety).await?;
    let image = safety.cluster.image();
    let level = |feature: &Feature| FeatureLevel {
        name: feature.name,
        level: image.feature_level(feature.name),
        highest: feature.max,
    };
    Ok(FeaturesResponse { features: features::automatic().map(level).collect() })
}

/// Raises all of them to the highest level that this version supports, or none if any node does not
/// support one.
pub(super) async fn raise(safety: &Safety) -> Result<(), ActionError> {
    confirm_active(safety).await?;
    let raised = features::raise(&safety.cluster).await;
    raised.map(drop).map_err(|error| ActionError::Conflict(error.to_string()))
}
