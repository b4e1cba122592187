//! Checks that a broker can start with a changed spec before it is stopped for it.

use crds::cluster::resource::Cluster;

use super::dereference::Live;
use super::validate::{Broker, Desired};
use super::{build, version};
use crate::cluster_info::members::broker_id;
use crate::config::extensions::BrokerConfigCheck;
use crate::controllers::rollout::{Replacement, Trial};
use crate::kubernetes::{Health, KubeError};
use crate::names::cluster as names;
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::is_on_delete;

/// Returns a health status if the brokers would reject their configuration file.
pub(super) fn config(
    check: Option<BrokerConfigCheck>,
    default_image: &str,
    (desired, live): (&Desired, &Live),
) -> Option<Health> {
    let problems = check.map_or_default(|check| check(&desired.config));
    let runs_image = |broker: &Broker| {
        let pod = live.pod(&names::pod(&desired.name, broker.id));
        pod.and_then(|pod| pod.spec.as_ref()?.containers.first()?.image.as_ref())
            == Some(&broker.image.name)
    };
    let is_own_version = live.status.version.as_deref() == Some(env!("CARGO_PKG_VERSION"));
    let may_be_newer = |broker: &Broker| {
        broker.image.is_explicit
            && broker.image.name != default_image
            && !(is_own_version && runs_image(broker))
    };
    if problems.is_empty() || desired.brokers.iter().any(may_be_newer) {
        return None;
    }
    // Older brokers may run with a file that this release would reject.
    if desired.brokers.iter().all(|broker| broker.image.name != default_image) {
        let next = build::config_map(desired);
        let name = next.metadata.name.as_deref().unwrap_or_default();
        if live.config_map(name).is_some_and(|file| file.data == next.data) {
            return None;
        }
    }
    Some(Health::invalid_spec(format!("spec.config: {}", problems.join("; "))))
}

/// Returns a health status if one of these brokers has a spec that has worked, and its next pod is
/// not known to start.
pub(super) async fn pods(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    ids: &[i32],
) -> Result<Option<Health>, KubeError> {
    for &id in ids {
        if let Some(health) = version::check_features(ctx, (desired, live), id).await {
            return Ok(Some(health));
        }
    }
    if desired.skips_preflight {
        return Ok(None);
    }
    for &id in ids {
        if let Some(replacement) = replacement(ctx, desired, live, id)
            && let Some(health) = replacement.dry_run(ctx).await?
        {
            return Ok(Some(health));
        }
    }
    trial(ctx, desired, live).run(ctx, Cluster::MANAGER).await
}

/// Returns the trial for the only broker's next pod.
pub(super) fn trial(ctx: &Context, desired: &Desired, live: &Live) -> Trial {
    let only_id = match &live.sets[..] {
        [set] => broker_id(set),
        _ => None,
    };
    let replacement = only_id.and_then(|id| replacement(ctx, desired, live, id));
    let name = (desired.namespace.clone(), names::trial(&desired.name));
    Trial::new(desired.as_owner(), name, replacement.as_ref())
}

/// Returns `None` if the broker has never been ready with its present template.
fn replacement<'a>(
    ctx: &Context,
    desired: &Desired,
    live: &'a Live,
    id: i32,
) -> Option<Replacement<'a>> {
    let set = live.set(&names::broker(&desired.name, id))?;
    if !is_on_delete(set) && !live.is_ready(&names::pod(&desired.name, id)) {
        return None;
    }
    Replacement::new(ctx, (set, &live.pods[..]), build::set(desired, id)?, 0)
}
