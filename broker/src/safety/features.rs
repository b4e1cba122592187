//! Feature levels (KIP-584). An upgrade leaves them unchanged, which allows a downgrade until they
//! are raised explicitly.

use quorum::features::{Feature, SUPPORTED};

use super::Safety;
use super::actions::ActionError;
use super::answers::{FeatureAnswer, FeaturesAnswer};
use super::questions::{NotActive, confirm};
use crate::cluster::features;

/// The finalized levels, and the highest that this version supports.
pub(super) async fn ask(safety: &Safety) -> Result<FeaturesAnswer, NotActive> {
    confirm(safety).await?;
    let image = safety.cluster.image();
    let answer = |feature: &Feature| FeatureAnswer {
        name: feature.name,
        level: image.feature_level(feature.name),
        highest: feature.max,
    };
    Ok(FeaturesAnswer { features: SUPPORTED.iter().map(answer).collect() })
}

/// Raises all of them to the highest level that this version supports, or none if any node does not
/// support one.
pub(super) async fn raise(safety: &Safety) -> Result<(), ActionError> {
    confirm(safety).await?;
    features::raise(&safety.cluster).await.map(drop).map_err(ActionError::Refused)
}
