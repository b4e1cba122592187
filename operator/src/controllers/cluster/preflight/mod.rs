//! Checks that a broker can start with a changed spec before it is stopped for it.

mod quota;
mod trial;

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};

pub(super) use self::trial::clean_up;
use super::build;
use super::dereference::Live;
use super::validate::{Broker, Desired};
use crate::config::extensions::BrokerConfigCheck;
use crate::kubernetes::labels::SKIP_PREFLIGHT;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::Context;
use crate::workload::{PodState, pod_state};

/// Returns a health status if the brokers would reject their configuration file.
pub(super) async fn config(
    client: &Client,
    check: Option<BrokerConfigCheck>,
    default_image: &str,
    (desired, live): (&Desired, &Live),
) -> Result<Option<Health>, KubeError> {
    let problems = check.map(|check| check(&desired.config)).unwrap_or_default();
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
        return Ok(None);
    }
    // Older brokers may run with a file that this release would reject.
    if desired.brokers.iter().all(|broker| broker.image.name != default_image) {
        let name = names::config_map(&desired.name);
        let file = api::get::<ConfigMap>(client, &desired.namespace, &name).await?;
        if file.map(|file| file.data) == build::build(desired).shared.config.map(|file| file.data) {
            return Ok(None);
        }
    }
    Ok(Some(Health::invalid_spec(format!("spec.config: {}", problems.join("; ")))))
}

/// Returns a health status if one of these brokers is ready, and its next pod is not known to
/// start.
pub(super) async fn pods(
    object: &Cluster,
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    ids: &[i32],
) -> Result<Option<Health>, KubeError> {
    if object.annotations().get(SKIP_PREFLIGHT).is_some_and(|skip| skip == "true") {
        return Ok(None);
    }
    for &id in ids {
        let pod = live
            .pod(&names::pod(&desired.name, id))
            .filter(|pod| pod_state(pod) == PodState::Ready);
        let set = live.set(&names::broker(&desired.name, id));
        let (Some(pod), Some(set)) = (pod, set) else { continue };
        let Some(next) = next_pod(ctx, desired, id, set) else { continue };
        if let Some(health) = dry_run(ctx, pod, &next).await? {
            return Ok(Some(health));
        }
    }
    trial::run(ctx, desired, live).await
}

/// Builds the pod that the broker's StatefulSet would create after its update.
fn next_pod(ctx: &Context, desired: &Desired, id: i32, set: &StatefulSet) -> Option<Pod> {
    let template = ctx.platform.adapt(build::set(desired, id)?).spec?.template;
    let metadata = ObjectMeta {
        name: Some(names::pod(&desired.name, id)),
        namespace: Some(desired.namespace.clone()),
        // Some admission policies reject pods without an owner.
        owner_references: set.owner_ref(&()).map(|owner| vec![owner]),
        ..template.metadata?
    };
    Some(Pod { metadata, spec: template.spec, status: None })
}

async fn dry_run(ctx: &Context, current: &Pod, next: &Pod) -> Result<Option<Health>, KubeError> {
    let pods = Api::namespaced(ctx.client.clone(), &next.namespace().unwrap_or_default());
    let params = PostParams { dry_run: true, field_manager: None };
    let Err(error) = pods.create(&params, next).await else { return Ok(None) };
    let failure = KubeError::new("create its replacement in a dry run", error);
    // The API server notices that the name is in use only after validation and admission.
    if failure.code() == Some(409) || quota::fits_without(current, &failure.describe()) {
        return Ok(None);
    }
    if !failure.is_rejection() {
        return Err(failure);
    }
    // A policy may reject only the operator's pods, but its response does not reveal that.
    let text = format!("pod {} keeps running: {failure}", current.name_any());
    Ok(Some(failed(Reason::ApiError, &text)))
}

fn failed(reason: Reason, cause: &str) -> Health {
    let text = format!("{cause}; to restart it anyway, annotate the Cluster {SKIP_PREFLIGHT}=true");
    Health::stalled(reason, text)
}
