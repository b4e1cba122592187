//! The brokers' version and available upgrades.

use std::collections::BTreeSet;

use crds::Reason;
use crds::cluster::resource::ClusterStatus;
use futures_util::future::try_join_all;
use k8s_openapi::jiff::Timestamp;

use super::dereference::Live;
use super::validate::Desired;
use super::{archive, security};
use crate::kubernetes::Health;
use crate::kubernetes::labels::UPGRADE_TO;
use crate::names::cluster as names;
use crate::reconciler::Context;
use crate::workload::{is_on_delete, is_stuck};

/// Prefix of the version line in a broker's metrics.
const METRIC: &str = "vltava_broker_build_info{version=\"";
/// The release that has no such line.
const FIRST_RELEASE: &str = "0.1.0";
/// The releases that fail to start with a [`security::added_feature`] or an archive.
const OLD_RELEASES: [&str; 2] = [FIRST_RELEASE, "0.2.0"];
const MAX_CHARS: usize = 40;

/// Returns the brokers' versions, or `None` unless all respond.
pub(super) async fn reported(ctx: &Context, desired: &Desired) -> Option<String> {
    let queries = desired.ids().into_iter().map(|id| query(ctx, desired, id));
    let versions = try_join_all(queries).await.ok()?;
    Some(Vec::from_iter(BTreeSet::from_iter(versions)).join(","))
}

async fn query(ctx: &Context, desired: &Desired, id: i32) -> reqwest::Result<String> {
    let url = names::metrics_url(&desired.name, id, &desired.namespace);
    let response = ctx.http.get(url).send().await?;
    response.error_for_status()?.text().await.map(|metrics| version_in(&metrics))
}

/// Returns a health status if a node's image is too old for its next pod.
pub(super) async fn check_features(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    id: i32,
) -> Option<Health> {
    let is_old = |version: &str| OLD_RELEASES.contains(&version);
    if !live.status.version.as_deref()?.split(',').any(is_old) {
        return None;
    }
    let feature = security::added_feature(desired, live, id)
        .or_else(|| archive::added_feature(desired, live, id))?;
    // The status keeps the previous version until an upgrade is complete.
    if query(ctx, desired, id).await.is_ok_and(|version| !is_old(&version)) {
        return None;
    }
    let text = format!(
        "pod {} keeps its previous spec, because its version cannot start with {feature}: \
         upgrade the brokers, or revert the edit",
        names::pod(&desired.name, id)
    );
    Some(Health::stalled(Reason::Unsupported, text))
}

fn version_in(metrics: &str) -> String {
    let version = metrics.lines().find_map(|line| line.strip_prefix(METRIC)?.split('"').next());
    version.unwrap_or(FIRST_RELEASE).chars().take(MAX_CHARS).collect()
}

/// Moves brokers without an explicit image to the operator's, if it upgrades all workloads.
pub(super) fn upgrade_automatically(mut desired: Desired, live: &Live, ctx: &Context) -> Desired {
    if !ctx.platform.upgrades_workloads {
        return desired;
    }
    let image = &ctx.config.image;
    for broker in desired.brokers.iter_mut().filter(|broker| !broker.image.is_explicit) {
        let set = live.set(&names::broker(&desired.name, broker.id));
        let pod = live.pod(&names::pod(&desired.name, broker.id));
        // A corrected image must reach the broker at which the last upgrade failed.
        let has_failed = set.is_some_and(|set| !is_on_delete(set))
            && pod.is_some_and(|pod| is_stuck(pod, Timestamp::now()));
        if has_failed || !desired.restart_policy.defers_upgrades {
            broker.image.name.clone_from(image);
        }
    }
    // The window may have closed during the upgrade.
    let upgraded = desired.brokers.iter().filter(|broker| broker.image.name == *image).count();
    desired.keep_features |= (1..desired.brokers.len()).contains(&upgraded);
    desired
}

/// The operator's default image, if a broker keeps an earlier default.
pub(super) fn available(desired: &Desired, default_image: &str) -> Option<String> {
    let mut images = desired.brokers.iter().map(|broker| &broker.image);
    let is_behind = images.any(|image| !image.is_explicit && image.name != default_image);
    is_behind.then(|| default_image.to_owned())
}

/// Fails if the brokers are too old for new dedicated controllers. Their metadata log may not name
/// the voters, so listing the controllers' addresses would change the quorum.
pub(super) fn check_controllers(status: &ClusterStatus) -> Result<(), Health> {
    let mut versions = status.version.iter().flat_map(|all| all.split(','));
    if !versions.any(|version| version == FIRST_RELEASE) {
        return Ok(());
    }
    let text = format!(
        "spec.pools: brokers of version {FIRST_RELEASE} cannot move the metadata quorum to \
         dedicated controllers; remove the controller pool and upgrade the brokers first"
    );
    Err(Health::stalled(Reason::Unsupported, text))
}

/// Explains how to upgrade to the available image.
pub(super) fn advice(status: &ClusterStatus) -> Option<String> {
    let image = status.available_image.as_ref()?;
    Some(format!("the annotation {UPGRADE_TO}={image} moves them to the operator's image"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_version_from_metrics() {
        let metrics =
            "# TYPE vltava_broker_build info\nvltava_broker_build_info{version=\"1.2.3\"} 1\n";
        assert_eq!(version_in(metrics), "1.2.3");
        assert_eq!(version_in("vltava_broker_partitions 3\n"), FIRST_RELEASE);
    }
}
