//! UpdateFeatures (KIP-584). A level is raised only when every node of the cluster supports it.

mod open_transactions;
mod support;

use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::messages::update_features_response::UpdatableFeatureResult;
use protocol::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use protocol::{ErrorCode, Str};
use quorum::controller::{FeatureUpdate, UpdateFeatures, UpdateFeaturesUnsafely};
use quorum::features::SHARE;

use super::submit_error_response;
use crate::cluster::Cluster;
use crate::session::RequestContext;
use crate::transactions::TransactionCoordinator;

/// First version with a kind of upgrade; before, there is a flag.
const WITH_UPGRADE_TYPE: i16 = 1;
/// First version without per-feature results.
const WITHOUT_RESULTS: i16 = 2;

/// Kafka's upgrade type codes.
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

pub(crate) async fn handle(
    cluster: &Cluster,
    transactions: &TransactionCoordinator,
    _ctx: &RequestContext,
    request: UpdateFeaturesRequest,
    version: i16,
) -> UpdateFeaturesResponse {
    let updated = update(cluster, transactions, &request, version).await;
    let (error_code, error_message) = updated.err().unwrap_or((0, None));
    if version >= WITHOUT_RESULTS {
        return UpdateFeaturesResponse { error_code, error_message, ..Default::default() };
    }
    let results = request.feature_updates.into_iter().map(|update| UpdatableFeatureResult {
        feature: update.feature,
        error_code,
        error_message: error_message.clone(),
    });
    UpdateFeaturesResponse {
        error_code,
        error_message: error_message.clone(),
        results: results.collect(),
        ..Default::default()
    }
}

async fn update(
    cluster: &Cluster,
    transactions: &TransactionCoordinator,
    request: &UpdateFeaturesRequest,
    version: i16,
) -> Result<(), (i16, Option<Str>)> {
    let invalid_update =
        |reason: String| (ErrorCode::INVALID_UPDATE_VERSION.0, Some(Str::from(reason)));
    let kinds: Vec<i8> =
        request.feature_updates.iter().map(|update| kind(update, version)).collect();
    if let Some(invalid) = kinds.iter().find(|kind| !(UPGRADE..=UNSAFE_DOWNGRADE).contains(kind)) {
        return Err(invalid_update(format!(
            "invalid upgrade type {invalid}; expected 1 (upgrade), 2 (safe downgrade) or 3 (unsafe downgrade)"
        )));
    }
    let updates = request.feature_updates.iter().zip(&kinds).map(|(update, kind)| FeatureUpdate {
        name: update.feature.to_string(),
        level: update.max_version_level,
        allow_downgrade: *kind != UPGRADE,
    });
    let is_release =
        request.feature_updates.iter().any(|update| update.feature == "metadata.version");
    let updates = updates.filter(|update| !is_no_op(cluster, update, is_release));
    let validate_only = version >= WITH_UPGRADE_TYPE && request.validate_only;
    let command = UpdateFeatures { updates: updates.collect(), validate_only };
    if let Some(reason) = support::missing(cluster, &command.updates).await {
        return Err(invalid_update(reason));
    }
    // An unsafe downgrade of one feature must not bypass the checks on another.
    let submitted = if kinds.contains(&UNSAFE_DOWNGRADE) && !kinds.contains(&SAFE_DOWNGRADE) {
        if let Some(reason) = open_transactions::check(cluster, transactions, &command).await {
            return Err(invalid_update(reason));
        }
        cluster.controller.submit(UpdateFeaturesUnsafely(command)).await
    } else {
        cluster.controller.submit(command).await
    };
    let result = submitted.map_err(|error| submit_error_response(&error))?;
    result.map_err(|error| (error.code().0, Some(Str::from(error.to_string()))))
}

/// Returns whether an update asks for something that the cluster already has.
/// `kafka-features.sh --release-version` sends all of Kafka's features with `metadata.version`.
fn is_no_op(cluster: &Cluster, update: &FeatureUpdate, is_release: bool) -> bool {
    match update.name.as_str() {
        // Dynamic voters are always on.
        "kraft.version" => update.level == 1,
        // Level 2 is above the default of every release that `metadata.version` can name.
        SHARE => {
            is_release
                && !update.allow_downgrade
                && update.level < cluster.image().feature_level(SHARE)
        }
        _ => false,
    }
}

fn kind(update: &FeatureUpdateKey, version: i16) -> i8 {
    match (version >= WITH_UPGRADE_TYPE, update.allow_downgrade) {
        (true, _) => update.upgrade_type,
        (false, true) => SAFE_DOWNGRADE,
        (false, false) => UPGRADE,
    }
}
