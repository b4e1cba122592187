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
use crate::cluster_info::identity::{Identity, Noted};
use crate::cluster_info::security_stage::{Stage, mode_name};
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::existing::set_ids;
use crate::controllers::cluster::validate::Wanted;
use crate::controllers::cluster::{build, rest_proxy};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::labels::MANAGED_SELECTOR;
use crate::names::cluster as names;
use crate::reconciler::context::Context;
use crate::workload::{KAFKA_PORT, PodState, pod_state, set_state};

/// API key of CreateAcls. Brokers that support it also support TLS and SASL.
const CREATE_ACLS: i16 = 30;

/// Returns the transition's status and whether a new stage was recorded, which ends the reconcile.
pub(crate) async fn advance(
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
    certificates: &Certificates,
) -> Result<(Option<Verdict>, bool), ApiFailure> {
    let (stage, goal) = (wanted.security.stage, wanted.security.goal);
    if stage == Stage::at(goal) {
        return Ok((None, false));
    }
    let say = |what: &str| {
        let text = format!("changing the security mode to {}: {what}", mode_name(goal));
        Verdict::working(Reason::Rolling, text)
    };
    let next = stage.towards(goal, is_rolled(live, stage.to));
    let obstacle = if next == stage {
        Some(say("waiting for the roll"))
    } else if stage == Stage::OPEN {
        let problem = certificates.problem.clone().filter(|_| certificates.authority.is_none());
        if problem.is_some() { problem } else { incapable(wanted, live, say).await }
    } else if stage == Stage::at(SecurityMode::Optional) {
        let port = if next.to == SecurityMode::Required { KAFKA_PORT } else { MTLS_PORT };
        let worker = worker_on(ctx, wanted, port).await?;
        worker
            .map(|worker| say(&format!("waiting until {worker} does not use port {port} any more")))
    } else if stage == Stage::at(SecurityMode::Required) {
        // The existing policy may still leave the admin port open to all.
        wanted.security.policy_problem.clone()
    } else {
        None
    };
    if obstacle.is_some() {
        return Ok((obstacle, false));
    }
    let written = live.identity.as_ref().and_then(|map| Some((map, Identity::read(map)?)));
    let Some((config_map, identity)) = written else {
        return Ok((Some(say("waiting until the cluster's id is known")), false));
    };
    if let Err(why) = ctx.may_act(&wanted.namespace).await? {
        return Ok((Some(say(&why)), false));
    }
    let noted = Noted { security: Some(next), ..identity.noted.clone() };
    api::set_data(&ctx.client, config_map, &Identity { noted, ..identity }.changes(config_map))
        .await?;
    let step = if next.from == next.to { "all brokers are" } else { "the brokers become" };
    Ok((Some(say(&format!("{step} {}", mode_name(next.to)))), true))
}

/// Returns whether all brokers, including departing ones, run in `mode`.
fn is_rolled(live: &Live, mode: SecurityMode) -> bool {
    let set_is = |set: &StatefulSet| pod::mode_of_set(set) == mode && set_state(set).rolled_out;
    let pod_is =
        |pod: &Pod| pod::mode_of(&pod.metadata) == mode && pod_state(pod) == PodState::Ready;
    live.pods.len() == live.sets.len()
        && live.sets.iter().all(set_is)
        && live.pods.iter().all(pod_is)
}

/// Returns a verdict if the brokers cannot be secured yet. Probes them once they run the desired
/// image.
async fn incapable(wanted: &Wanted, live: &Live, say: impl Fn(&str) -> Verdict) -> Option<Verdict> {
    let is_current = wanted.brokers.iter().all(|broker| {
        let set = live.set(&names::broker(&wanted.name, broker.id));
        set.is_some_and(|set| build::is_current(wanted, broker, set))
    });
    if !is_current || !is_rolled(live, SecurityMode::Disabled) {
        return Some(say("waiting until all brokers are ready"));
    }
    let plain = &ClientSecurity::default();
    let ask = |id: i32| async move {
        let host = names::host(&wanted.name, id, &wanted.namespace);
        (id, probe::api_keys((&host, KAFKA_PORT), plain).await)
    };
    let answers = join_all(set_ids(live).into_iter().map(ask)).await;
    answers.into_iter().find_map(|(id, answer)| match answer {
        Ok(keys) if keys.contains(&CREATE_ACLS) => None,
        Ok(_) => {
            let text = format!(
                "broker {id} runs an image that has no TLS and no ACLs, so the cluster stays open: set spec.image to a newer one"
            );
            Some(Verdict::stalled(Reason::Unsupported, text))
        }
        Err(why) => Some(say(&format!("broker {id} does not answer: {why}"))),
    })
}

/// Finds an operator-managed worker that connects to this cluster on a given port.
async fn worker_on(
    ctx: &Context,
    wanted: &Wanted,
    port: i32,
) -> Result<Option<String>, ApiFailure> {
    let host = names::bootstrap_host(&wanted.name, &wanted.namespace);
    let flag = format!("--bootstrap={host}:{port}");
    let uses = |pod: &PodSpec| {
        // These use the plaintext port for anonymous callers until the brokers close it.
        let proxies = [rest_proxy::CONTAINER, crate::names::console::CONTAINER];
        let counts = |c: &&Container| port != KAFKA_PORT || !proxies.contains(&c.name.as_str());
        pod.containers.iter().filter(counts).flat_map(|c| &c.args).any(|a| a.contains(&flag))
    };
    let (sets, pods) = tokio::try_join!(
        api::list::<StatefulSet>(&ctx.client, &wanted.namespace, MANAGED_SELECTOR),
        api::list::<Pod>(&ctx.client, &wanted.namespace, MANAGED_SELECTOR),
    )?;
    let will_use = |set: &&StatefulSet| {
        let spec = set.spec.as_ref().filter(|spec| spec.replicas != Some(0));
        spec.and_then(|spec| spec.template.spec.as_ref()).is_some_and(uses)
    };
    let set = sets.iter().find(will_use).map(|set| format!("StatefulSet {}", set.name_any()));
    let pod = pods.iter().find(|pod| pod.spec.as_ref().is_some_and(uses));
    Ok(set.or(pod.map(|pod| format!("pod {}", pod.name_any()))))
}
