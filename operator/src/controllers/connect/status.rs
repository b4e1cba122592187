//! Computes the Connect's status.

use crds::{ConnectStatus, Reason};
use k8s_openapi::api::apps::v1::StatefulSet;

use super::dereference::Live;
use super::size;
use super::validate::Wanted;
use crate::controllers::user::worker;
use crate::kubernetes::conditions::Verdict;
use crate::names::connect as names;
use crate::reconciler::context::Context;
use crate::reconciler::volumes;
use crate::workload::{pods_verdict, set_state};

pub(crate) async fn status(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    applied: &StatefulSet,
) -> (Verdict, ConnectStatus) {
    let state = set_state(applied);
    let url = names::url(&wanted.name, &wanted.namespace);
    let mut status = ConnectStatus {
        url: Some(worker::public_url(&url, wanted.login.as_ref(), &live.pods)),
        selector: Some(names::labels(&wanted.name).query()),
        replicas: state.replicas,
        ready_replicas: state.ready,
        volumes: volumes::count(&live.claims),
        ..Default::default()
    };
    let pods: Vec<_> = (0..wanted.replicas).map(|i| names::pod(&wanted.name, i)).collect();
    let failed_check = live.pods.iter().find_map(size::failed_image_check);
    let failed_check = failed_check.or_else(|| worker::too_old(&live.pods));
    if let Some(verdict) =
        failed_check.or_else(|| pods_verdict("workers", &pods, &live.pods, state))
    {
        return (verdict, status);
    }
    let verdict = match live.rest(ctx).worker(&url).await {
        Ok(worker) => {
            let verdict = serving(wanted, &worker.version);
            status.version = Some(worker.version);
            verdict
        }
        Err(failure) => Verdict::working(
            Reason::EndpointNotReady,
            format!("the workers do not answer at {url}: {failure}"),
        ),
    };
    (verdict, status)
}

/// Returns the verdict when all workers are ready and responding.
fn serving(wanted: &Wanted, version: &str) -> Verdict {
    if let Some(verdict) = &wanted.stays_alone {
        return verdict.clone();
    }
    if !wanted.mounts.is_empty() && size::is_first_release(version) {
        let image = &wanted.image.name;
        let text = format!(
            "workers of image {image} cannot read Secrets or ConfigMaps: set spec.image to a newer image"
        );
        return Verdict::stalled(Reason::Unsupported, text);
    }
    match wanted.replicas {
        1 => Verdict::ready("1 worker serves"),
        all => Verdict::ready(format!("{all} workers serve")),
    }
}
