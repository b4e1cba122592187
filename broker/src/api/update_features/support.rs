//! Checks that every node supports the requested feature levels.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::Str;
use protocol::messages::ApiVersionsRequest;
use quorum::controller::FeatureUpdate;

use crate::cluster::Cluster;
use crate::peers::{Channel, PeerError};

/// First ApiVersions version that lists features that can be disabled.
const FEATURES_VERSION: i16 = 4;
/// Shorter than a broker's timeout for controller requests, so the error can name the slow node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns an error if a node does not support a level or is unreachable.
///
/// Uses the features in each registration and queries the nodes that have none. Offline non-voters
/// are skipped, and are rejected if they return without support.
pub(super) async fn missing(cluster: &Cluster, updates: &[FeatureUpdate]) -> Option<String> {
    let image = cluster.image();
    let raised: Vec<&FeatureUpdate> =
        updates.iter().filter(|update| update.level > image.feature_level(&update.name)).collect();
    if raised.is_empty() {
        return None;
    }
    let voters = cluster.quorum.status().await.map_or_default(|status| status.voters);
    let voters = voters.iter().map(|voter| voter.id);
    let active = image.brokers().filter(|entry| !entry.fenced).map(|entry| entry.id);
    let nodes: BTreeSet<i32> = active.chain(voters).filter(|id| *id != cluster.node_id).collect();
    let results =
        join_all(nodes.into_iter().map(|node| unsupported_on(cluster, node, &raised))).await;
    results.into_iter().flatten().next()
}

async fn unsupported_on(cluster: &Cluster, node: i32, raised: &[&FeatureUpdate]) -> Option<String> {
    let registered = cluster.image().broker(node).map(|entry| Arc::clone(&entry.features));
    let supported = match registered.filter(|features| !features.is_empty()) {
        Some(features) => features,
        None => match fetch_supported_features(cluster, node).await {
            Ok(features) => Arc::new(features),
            Err(error) => {
                return Some(format!(
                    "node {node} did not report its supported features ({error}); start it, or \
                     unregister it if it was removed permanently"
                ));
            }
        },
    };
    let is_missing = |update: &&&FeatureUpdate| {
        supported.get(&update.name).is_none_or(|max| *max < update.level)
    };
    let missing = raised.iter().find(is_missing)?;
    Some(format!("node {node} does not support {} {}", missing.name, missing.level))
}

/// The highest level of each feature that a node supports.
async fn fetch_supported_features(
    cluster: &Cluster,
    node: i32,
) -> Result<BTreeMap<String, i16>, PeerError> {
    let request = ApiVersionsRequest {
        client_software_name: Str::from("vltava"),
        client_software_version: Str::from(env!("CARGO_PKG_VERSION")),
    };
    let is_broker = cluster.image().broker(node).is_some();
    let peers = if is_broker { &cluster.peers } else { &cluster.controllers };
    let response = peers.call(node, Channel::Control, FEATURES_VERSION, &request, REQUEST_TIMEOUT);
    let features = response.await?.supported_features.into_iter();
    Ok(features.map(|entry| (entry.name.to_string(), entry.max_version)).collect())
}
