//! Computes the registry's status.

use crds::{Reason, SchemaRegistryStatus};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::validate::Wanted;
use crate::controllers::user::worker;
use crate::kubernetes::conditions::Verdict;
use crate::names::schema_registry as names;
use crate::reconciler::children::ask_service;
use crate::reconciler::context::Context;
use crate::reconciler::diagnosis::{self, Suspect};
use crate::workload::{PodState, pod_state, pods_verdict, set_state};

/// The line in the metrics of an instance whose topic has lost records.
const TOPIC_LOST: &str = "schema_registry_topic_lost 1";

pub(super) async fn status(
    ctx: &Context,
    wanted: &Wanted,
    pods: &[Pod],
    applied: &StatefulSet,
) -> (Verdict, SchemaRegistryStatus) {
    let state = set_state(applied);
    let url = names::url(&wanted.name, &wanted.namespace);
    let expected: Vec<_> = (0..wanted.replicas).map(|i| names::pod(&wanted.name, i)).collect();
    let verdict = match pods_verdict("instances", &expected, pods, state) {
        Some(verdict) => {
            let is_missing = pods.len() < expected.len();
            let suspect = is_missing.then(|| Suspect::stateful_set(&names::common(&wanted.name)));
            diagnosis::explain(ctx, &wanted.namespace, suspect, verdict).await
        }
        None => ask_service(ctx, &url, wanted.replicas).await,
    };
    let verdict = worker::too_old(pods).unwrap_or(verdict);
    let verdict = lost_topic(ctx, wanted, pods).await.unwrap_or(verdict);
    let status = SchemaRegistryStatus {
        url: Some(worker::public_url(&url, wanted.login.as_ref(), pods)),
        selector: Some(names::labels(&wanted.name).query()),
        replicas: state.replicas,
        ready_replicas: state.ready,
        ..Default::default()
    };
    (verdict, status)
}

/// Queries every ready instance, since one started after the loss cannot detect it.
async fn lost_topic(ctx: &Context, wanted: &Wanted, pods: &[Pod]) -> Option<Verdict> {
    let ask = |pod: String| async move {
        let url = names::instance_url(&wanted.name, &wanted.namespace, &pod);
        let metrics =
            ctx.http.get(format!("{url}/metrics")).send().await.ok()?.text().await.ok()?;
        metrics.lines().any(|line| line == TOPIC_LOST).then_some(pod)
    };
    let ready = pods.iter().filter(|pod| pod_state(pod) == PodState::Ready);
    let answers = futures_util::future::join_all(ready.map(|pod| ask(pod.name_any()))).await;
    let pod = answers.into_iter().flatten().next()?;
    let text = format!(
        "the topic has lost schemas that pod {pod} still has: restore the topic before any instance restarts, or their ids are given \
         to other schemas"
    );
    Some(Verdict::stalled(Reason::PodFailing, text))
}
