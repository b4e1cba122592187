//! Computes the Connect's status.

use crds::{ConnectStatus, Reason};
use k8s_openapi::api::apps::v1::StatefulSet;

use super::dereference::Live;
use super::size;
use super::validate::Desired;
use crate::controllers::user::worker;
use crate::kubernetes::Health;
use crate::names::connect as names;
use crate::reconciler::{Context, volumes};
use crate::workload::{pods_health, set_state};

pub(crate) async fn status(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    applied: &StatefulSet,
) -> (Health, ConnectStatus) {
    let state = set_state(applied);
    let url = names::url(&desired.name, &desired.namespace);
    let mut status = ConnectStatus {
        url: Some(worker::public_url(&url, desired.login.as_ref(), &live.pods)),
        selector: Some(names::labels(&desired.name).query()),
        replicas: state.replicas,
        ready_replicas: state.ready,
        volumes: volumes::count(&live.claims),
        ..Default::default()
    };
    let pods: Vec<_> = (0..desired.replicas).map(|i| names::pod(&desired.name, i)).collect();
    let failed_check = live.pods.iter().find_map(size::failed_image_check);
    let failed_check = failed_check.or_else(|| worker::unsupported_image(&live.pods));
    if let Some(health) = failed_check.or_else(|| pods_health("workers", &pods, &live.pods, state))
    {
        return (health, status);
    }
    let health = match live.rest(ctx).worker(&url).await {
        Ok(worker) => {
            let health = serving(desired, &worker.version);
            status.version = Some(worker.version);
            health
        }
        Err(failure) => Health::reconciling(
            Reason::EndpointNotReady,
            format!("the workers do not answer at {url}: {failure}"),
        ),
    };
    (health, status)
}

/// Returns the health status when all workers are ready and responding.
fn serving(desired: &Desired, version: &str) -> Health {
    if let Some(health) = &desired.scale_up_blocker {
        return health.clone();
    }
    if !desired.mounts.is_empty() && size::is_first_release(version) {
        let image = &desired.image.name;
        let text = format!(
            "workers of image {image} cannot read Secrets or ConfigMaps: set spec.image to a newer image"
        );
        return Health::stalled(Reason::Unsupported, text);
    }
    match desired.replicas {
        1 => Health::ready("1 worker serves"),
        all => Health::ready(format!("{all} workers serve")),
    }
}
