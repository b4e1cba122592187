//! Records the next [`Stage`] once brokers and workers are ready for it.

use client::ClientSecurity;
use crds::Reason;
use crds::cluster::security::SecurityMode;
use futures_util::future::join_all;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use kube::ResourceExt as _;

use super::certificates::Certificates;
use super::{MTLS_PORT, pod, probe};
use crate::cluster_info::identity::{Identity, Recorded};
use crate::cluster_info::security_stage::{Stage, mode_name};
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::existing::set_ids;
use crate::controllers::cluster::validate::Desired;
use crate::controllers::cluster::{build, rest_proxy};
use crate::kubernetes::labels::MANAGED_SELECTOR;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::Context;
use crate::workload::{KAFKA_PORT, PodState, pod_state, set_state};

/// API key of CreateAcls. Brokers that support it also support TLS and SASL.
const CREATE_ACLS: i16 = 30;

/// Returns the transition's status and whether a new stage was recorded, which ends the reconcile.
pub(crate) async fn advance(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    certificates: &Certificates,
) -> Result<(Option<Health>, bool), KubeError> {
    let stage = desired.security.stage;
    let target = desired.security.target;
    if stage == Stage::at(target) {
        return Ok((None, false));
    }
    let progress = |what: &str| {
        let text = format!("changing the security mode to {}: {what}", mode_name(target));
        Health::reconciling(Reason::Rolling, text)
    };
    let next = stage.towards(target, is_rolled(live, stage.to));
    let obstacle = if next == stage {
        Some(progress("waiting for the roll"))
    } else if stage == Stage::OPEN {
        if certificates.authority.is_none() && certificates.problem.is_some() {
            certificates.problem.clone()
        } else {
            check_tls_support(desired, live, progress).await
        }
    } else if stage == Stage::at(SecurityMode::Optional) {
        let port = if next.to == SecurityMode::Required { KAFKA_PORT } else { MTLS_PORT };
        let worker = find_worker_on_port(ctx, desired, port).await?;
        worker.map(|worker| {
            progress(&format!("waiting until {worker} does not use port {port} any more"))
        })
    } else if stage == Stage::at(SecurityMode::Required) {
        // The existing policy may still leave the admin port open to all.
        desired.security.policy_problem.clone()
    } else {
        None
    };
    if obstacle.is_some() {
        return Ok((obstacle, false));
    }
    let written = live.identity.as_ref().and_then(|map| Some((map, Identity::read(map)?)));
    let Some((config_map, identity)) = written else {
        return Ok((Some(progress("waiting until the cluster's id is known")), false));
    };
    if let Err(cause) = ctx.check_namespace_managed(&desired.namespace).await? {
        return Ok((Some(progress(&cause.to_string())), false));
    }
    let recorded = Recorded { security: Some(next), ..identity.recorded.clone() };
    api::set_data(&ctx.client, config_map, &Identity { recorded, ..identity }.changes(config_map))
        .await?;
    let step = if next.from == next.to { "all brokers are" } else { "the brokers become" };
    Ok((Some(progress(&format!("{step} {}", mode_name(next.to)))), true))
}

/// Returns whether all brokers, including departing ones, run in `mode`.
fn is_rolled(live: &Live, mode: SecurityMode) -> bool {
    let is_set_rolled =
        |set: &StatefulSet| pod::mode_of_set(set) == mode && set_state(set).rolled_out;
    let is_pod_rolled =
        |pod: &Pod| pod::mode_of(&pod.metadata) == mode && pod_state(pod) == PodState::Ready;
    live.pods.len() == live.sets.len()
        && live.sets.iter().all(is_set_rolled)
        && live.pods.iter().all(is_pod_rolled)
}

/// Returns a health status if the brokers cannot be secured yet. Probes them once they run the
/// desired image.
async fn check_tls_support(
    desired: &Desired,
    live: &Live,
    progress: impl Fn(&str) -> Health,
) -> Option<Health> {
    let is_current = desired.brokers.iter().all(|broker| {
        let set = live.set(&names::broker(&desired.name, broker.id));
        set.is_some_and(|set| build::is_current(desired, broker, set))
    });
    if !is_current || !is_rolled(live, SecurityMode::Disabled) {
        return Some(progress("waiting until all brokers are ready"));
    }
    let plain = &ClientSecurity::default();
    let query = |id: i32| async move {
        let host = names::host(&desired.name, id, &desired.namespace);
        (id, probe::api_keys((&host, desired.security.ports.internal()), plain).await)
    };
    let responses = join_all(set_ids(live).into_iter().map(query)).await;
    responses.into_iter().find_map(|(id, response)| match response {
        Ok(keys) if keys.contains(&CREATE_ACLS) => None,
        Ok(_) => {
            let text = format!(
                "broker {id} runs an image that has no TLS and no ACLs, so the cluster stays open: set spec.image to a newer one"
            );
            Some(Health::stalled(Reason::Unsupported, text))
        }
        Err(cause) => Some(progress(&format!("broker {id} does not answer: {cause}"))),
    })
}

/// Finds an operator-managed worker that connects to this cluster on a given port.
async fn find_worker_on_port(
    ctx: &Context,
    desired: &Desired,
    port: i32,
) -> Result<Option<String>, KubeError> {
    let host = names::bootstrap_host(&desired.name, &desired.namespace);
    let flag = format!("--bootstrap={host}:{port}");
    let uses_port = |pod: &PodSpec| {
        // These use the plaintext port for anonymous callers until the brokers close it.
        let proxies = [
            rest_proxy::CONTAINER,
            crate::names::console::CONTAINER,
            crate::names::sql_endpoint::CONTAINER,
        ];
        let is_relevant =
            |c: &&Container| port != KAFKA_PORT || !proxies.contains(&c.name.as_str());
        // A canary has no data to lose, so it never delays the brokers.
        let workers = pod.containers.iter().filter(|c| c.name != crate::names::canary::CONTAINER);
        workers.filter(is_relevant).flat_map(|c| &c.args).any(|a| a.contains(&flag))
    };
    let (sets, pods) = tokio::try_join!(
        api::list::<StatefulSet>(&ctx.client, &desired.namespace, MANAGED_SELECTOR),
        api::list::<Pod>(&ctx.client, &desired.namespace, MANAGED_SELECTOR),
    )?;
    let will_use = |set: &&StatefulSet| {
        let spec = set.spec.as_ref().filter(|spec| spec.replicas != Some(0));
        spec.and_then(|spec| spec.template.spec.as_ref()).is_some_and(uses_port)
    };
    let set = sets.iter().find(will_use).map(|set| format!("StatefulSet {}", set.name_any()));
    let pod = pods.iter().find(|pod| pod.spec.as_ref().is_some_and(uses_port));
    Ok(set.or(pod.map(|pod| format!("pod {}", pod.name_any()))))
}
