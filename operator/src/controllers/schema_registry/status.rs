//! Computes the registry's status.

use crds::{Reason, SchemaRegistryStatus};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::validate::Desired;
use crate::controllers::user::worker;
use crate::kubernetes::Health;
use crate::names::schema_registry as names;
use crate::reconciler::Context;
use crate::reconciler::children::check_service;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::workload::{PodState, pod_state, pods_health, set_state};

/// The line in the metrics of an instance whose topic has lost records.
const TOPIC_LOST: &str = "schema_registry_topic_lost 1";

pub(super) async fn status(
    ctx: &Context,
    desired: &Desired,
    pods: &[Pod],
    applied: &StatefulSet,
) -> (Health, SchemaRegistryStatus) {
    let state = set_state(applied);
    let url = names::url(&desired.name, &desired.namespace);
    let expected: Vec<_> = (0..desired.replicas).map(|i| names::pod(&desired.name, i)).collect();
    let health = match pods_health("instances", &expected, pods, state) {
        Some(health) => {
            let is_missing = pods.len() < expected.len();
            let event_source =
                is_missing.then(|| EventSource::stateful_set(&names::common(&desired.name)));
            diagnosis::explain(ctx, &desired.namespace, event_source, health).await
        }
        None => check_service(ctx, &url, desired.replicas).await,
    };
    let health = worker::unsupported_image(pods).unwrap_or(health);
    let health = lost_topic(ctx, desired, pods).await.unwrap_or(health);
    let status = SchemaRegistryStatus {
        url: Some(worker::public_url(&url, desired.login.as_ref(), pods)),
        selector: Some(names::labels(&desired.name).query()),
        replicas: state.replicas,
        ready_replicas: state.ready,
        ..Default::default()
    };
    (health, status)
}

/// Queries every ready instance, since one started after the loss cannot detect it.
async fn lost_topic(ctx: &Context, desired: &Desired, pods: &[Pod]) -> Option<Health> {
    let query = |pod: String| async move {
        let url = names::instance_url(&desired.name, &desired.namespace, &pod);
        let metrics =
            ctx.http.get(format!("{url}/metrics")).send().await.ok()?.text().await.ok()?;
        metrics.lines().any(|line| line == TOPIC_LOST).then_some(pod)
    };
    let ready = pods.iter().filter(|pod| pod_state(pod) == PodState::Ready);
    let responses = futures_util::future::join_all(ready.map(|pod| query(pod.name_any()))).await;
    let pod = responses.into_iter().flatten().next()?;
    let text = format!(
        "the topic has lost schemas that pod {pod} still has: restore the topic before any instance restarts, or their ids are given \
         to other schemas"
    );
    Some(Health::stalled(Reason::PodFailing, text))
}
