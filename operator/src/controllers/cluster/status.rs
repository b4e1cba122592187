//! Computes the Cluster's status.

use std::collections::BTreeMap;
use std::time::Duration;

use crds::cluster::BrokerStatus;
use crds::cluster::pool::PoolStatus;
use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::{Condition, Reason};
use k8s_openapi::jiff::Timestamp;

use super::dereference::Live;
use super::validate::Desired;
use crate::clients::kafka::KafkaError;
use crate::cluster_info::members::{Member, POOL, broker_id};
pub(super) use crate::kubernetes::conditions::ConditionState;
use crate::kubernetes::labels::ZONE;
use crate::kubernetes::{Health, api, conditions};
use crate::names::cluster as names;
use crate::reconciler::{Context, volumes};
use crate::workload::{PodState, pod_state, set_state};

/// Poll interval while a component changes. StatefulSet events usually arrive sooner.
const COMPONENT_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Builds a condition that is independent of the Cluster's health.
pub(super) fn condition(
    cluster: &Cluster,
    type_: &str,
    state: ConditionState,
    now: Timestamp,
) -> Condition {
    let before = cluster.status.as_ref().map_or_default(|status| status.conditions.as_slice());
    conditions::independent(before, cluster.metadata.generation, type_, state, now)
}

/// Builds the status of all desired and existing nodes from the live objects.
pub(crate) fn observe(desired: &Desired, live: &Live) -> ClusterStatus {
    let identity = desired.identity().map(|i| i.cluster_id.clone());
    let members = desired.members();
    let mut selector = names::labels(&desired.name).query();
    if !members.is_empty() {
        selector = format!("{selector},!{POOL}");
    }
    let claims = live.claims.iter().filter(|claim| Member::of(*claim).is_none());
    let mut status = ClusterStatus::from(crds::ClusterStatus {
        bootstrap: Some(names::bootstrap(&desired.name, &desired.namespace)),
        selector: Some(selector),
        cluster_id: identity.or_else(|| live.status.cluster_id.clone()),
        volumes: volumes::count(&Vec::from_iter(claims.cloned())),
        ..Default::default()
    });
    let mut pools = BTreeMap::<_, PoolStatus>::new();
    let existing = live.sets.iter().filter(|set| !api::is_deleted(*set)).filter_map(broker_id);
    let mut ids: Vec<i32> = desired.ids().into_iter().chain(existing).collect();
    ids.sort_unstable();
    ids.dedup();
    for id in ids {
        let state = live.set(&names::broker(&desired.name, id)).map(set_state);
        let pod_name = names::pod(&desired.name, id);
        let found = live.pod(&pod_name);
        let pod = found.map(pod_state);
        let ready = state.is_some_and(|s| s.rolled_out) && pod == Some(PodState::Ready);
        match members.get(id) {
            None => status.replicas += state.map_or(0, |s| s.replicas),
            Some(member) => {
                let pool = pools.entry(&member.pool).or_default();
                pool.name.clone_from(&member.pool);
                pool.node_ids.push(id);
            }
        }
        let waiting_for = (!ready).then(|| match pod {
            Some(PodState::Waiting(text) | PodState::Failing(text)) => text,
            Some(PodState::Ready) => "is about to be replaced".to_owned(),
            None => "is about to be created".to_owned(),
        });
        let zone = found.and_then(|p| p.metadata.labels.as_ref()?.get(ZONE)).cloned();
        let zone = zone.filter(|zone| !zone.is_empty());
        let node = BrokerStatus { id, ready, pod: pod_name, zone, waiting_for };
        if members.is_controller(id) {
            status.controllers.push(node);
        } else {
            status.brokers.push(node);
        }
    }
    status.pools = pools.into_values().collect();
    count_ready(&mut status);
    status
}

/// Updates the readiness of the reported nodes while the spec cannot be applied.
pub(super) fn refresh_readiness(status: &mut ClusterStatus, live: &Live) {
    for node in status.common.brokers.iter_mut().chain(&mut status.controllers) {
        node.ready = live.pod(&node.pod).map(pod_state) == Some(PodState::Ready);
        node.waiting_for.take_if(|_| node.ready);
    }
    count_ready(status);
}

fn count_ready(status: &mut ClusterStatus) {
    let ClusterStatus { common, controllers, pools, .. } = status;
    common.ready_replicas = common.brokers.iter().map(|broker| i32::from(broker.ready)).sum();
    for pool in pools {
        let nodes = common.brokers.iter().chain(controllers.iter());
        let members = nodes.filter(|node| pool.node_ids.contains(&node.id));
        pool.ready_replicas = members.map(|node| i32::from(node.ready)).sum();
    }
}

/// Checks that the ready, up-to-date brokers are serving.
pub(crate) async fn check_serving(
    ctx: &Context,
    desired: &Desired,
    status: &mut ClusterStatus,
) -> Health {
    let address = names::bootstrap(&desired.name, &desired.namespace);
    match ctx.kafka.cluster(&address).await {
        Ok(cluster) => {
            let health = ready(desired, &cluster.brokers);
            status.cluster_id = Some(cluster.id);
            health
        }
        Err(failure) => unreachable(&address, &failure),
    }
}

/// Appends a note to a ready status.
pub(crate) fn with_note(note: Option<String>, health: Health) -> Health {
    match (note, health) {
        (Some(note), Health::Ready(_, text)) => Health::ready(format!("{text}; {note}")),
        (_, health) => health,
    }
}

/// Adds the health of a component such as the console to the brokers' outcome. Returns whether the
/// component is ready, and its message.
pub(super) fn report_component(
    title: &str,
    component: &Health,
    health: &mut Health,
    requeue: &mut Duration,
) -> (bool, String) {
    let is_ready = matches!(component, Health::Ready(..));
    let message = component.message().to_owned();
    let note = (!is_ready).then(|| format!("the {title} is not ready: {message}"));
    *health = with_note(note, health.clone());
    if matches!(component, Health::Reconciling(..)) {
        *requeue = (*requeue).min(COMPONENT_POLL_INTERVAL);
    }
    (is_ready, message)
}

/// Requires all brokers to be registered.
fn ready(desired: &Desired, registered: &[i32]) -> Health {
    let brokers = desired.broker_ids();
    let total = brokers.len();
    let joined = brokers.iter().filter(|id| registered.contains(id)).count();
    if joined < total {
        let text = format!("{joined} of {total} brokers have joined the cluster");
        return Health::reconciling(Reason::EndpointNotReady, text);
    }
    if !desired.complete {
        let text = "the first broker has reported the cluster id, and the others can join";
        return Health::reconciling(Reason::Applying, text);
    }
    Health::ready(if total == 1 {
        "1 broker serves".to_owned()
    } else {
        format!("{total} brokers serve")
    })
}

fn unreachable(address: &str, failure: &KafkaError) -> Health {
    Health::reconciling(
        Reason::EndpointNotReady,
        format!("the brokers do not answer at {address}: {failure}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster_info::identity::IdentityState;

    fn desired() -> Desired {
        Desired {
            name: "demo".into(),
            namespace: "shop".into(),
            owner: None,
            brokers: vec![super::super::validate::Broker {
                id: 0,
                image: crate::workload::Image::choose(None, [], "v"),
            }],
            complete: true,
            identity_state: IdentityState::Pending,
            config: Default::default(),
            final_config: Default::default(),
            dynamic_config: Default::default(),
            config_versions: Default::default(),
            pools: Default::default(),
            listed_controllers: Vec::new(),
            withheld: Vec::new(),
            recorded: Default::default(),
            delete_volumes: false,
            replace_lost: false,
            keep_features: false,
            max_unavailable: 1,
            bandwidth: None,
            restart: None,
            restart_policy: Default::default(),
            skips_preflight: false,
            security: Default::default(),
            archive: Default::default(),
        }
    }

    fn live(revision: &str) -> Live {
        let set = serde_json::from_value(serde_json::json!({
            "metadata": {"name": "demo-0", "generation": 2, "labels": {"vltava.dev/broker-id": "0"}},
            "spec": {"replicas": 1, "selector": {}, "serviceName": "s", "template": {}},
            "status": {"observedGeneration": 2, "replicas": 1, "readyReplicas": 1, "currentRevision": "a", "updateRevision": revision}}))
        .unwrap();
        let pod = serde_json::from_value(serde_json::json!({
            "metadata": {"name": "demo-0-0", "labels": {"topology.kubernetes.io/zone": "a"}},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]}}))
        .unwrap();
        Live { sets: vec![set], pods: vec![pod], ..Default::default() }
    }

    #[test]
    fn broker_is_ready_when_stateful_set_and_pod_are_ready() {
        let status = observe(&desired(), &live("a"));
        assert_eq!((status.ready_replicas, status.replicas), (1, 1));
        assert_eq!(status.brokers[0].zone.as_deref(), Some("a"));
    }

    #[test]
    fn outdated_pod_is_not_ready() {
        let status = observe(&desired(), &live("b"));
        assert_eq!(status.ready_replicas, 0);
        assert_eq!(status.brokers[0].waiting_for.as_deref(), Some("is about to be replaced"));
    }

    #[test]
    fn unregistered_broker_is_not_ready() {
        assert_eq!(ready(&desired(), &[1]).reason(), Reason::EndpointNotReady);
        assert_eq!(ready(&desired(), &[0]), Health::ready("1 broker serves"));
        let growing = Desired { complete: false, ..desired() };
        assert!(matches!(ready(&growing, &[0]), Health::Reconciling(..)));
    }

    #[test]
    fn ready_message_includes_note() {
        let note = || Some("features stay at their levels: node 1 is old".to_owned());
        let ready = with_note(note(), Health::ready("3 brokers serve"));
        assert_eq!(
            ready,
            Health::ready("3 brokers serve; features stay at their levels: node 1 is old")
        );
        let working = Health::reconciling(Reason::EndpointNotReady, "wait");
        assert_eq!(with_note(note(), working.clone()), working);
    }
}
