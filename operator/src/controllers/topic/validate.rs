//! Step 2 (pure): validates the Topic.

use crds::topic::cluster_topic_config;
use crds::{DeletionPolicy, Reason, Topic};

use super::dereference::Live;
use crate::kubernetes::{Health, conditions};
use crate::reconciler::references::{ResolvedCluster, cluster_exists, cluster_ready};

/// Returns whether deleting the object requires cleanup in Kafka.
pub(crate) fn needs_finalizer(object: &Topic) -> bool {
    object.spec.deletion_policy == DeletionPolicy::Delete
        && cluster_topic_config(object.kafka_name()).is_none()
}

pub(crate) fn validate<'a>(object: &Topic, found: &'a Live) -> Result<&'a ResolvedCluster, Health> {
    let spec = &object.spec;
    if let Some(older) = &found.older {
        let text = format!(
            "Topic {older} is older and manages the same topic {}; delete one of the two",
            object.kafka_name()
        );
        return Err(Health::stalled(Reason::Conflict, text));
    }
    if !is_topic_name(object.kafka_name()) {
        let text = format!(
            "{:?} is not a valid Kafka topic name: use 1 to 249 letters, digits, '.', '_' and '-'",
            object.kafka_name()
        );
        return Err(Health::invalid_spec(text));
    }
    if let Some(config) = cluster_topic_config(object.kafka_name()) {
        let text = format!(
            "Cluster {} itself manages topic {}: delete this Topic, and write {config} into the \
             Cluster's spec.config",
            spec.cluster_ref.name,
            object.kafka_name()
        );
        return Err(Health::invalid_spec(text));
    }
    if !(1..=crds::topic::MAX_PARTITIONS).contains(&spec.partitions) {
        let text = format!(
            "spec.partitions is {}: write 1 to {}",
            spec.partitions,
            crds::topic::MAX_PARTITIONS
        );
        return Err(Health::invalid_spec(text));
    }
    let name = &spec.cluster_ref.name;
    let cluster = cluster_exists(object, found.cluster.as_ref(), name)?;
    let field = if spec.topic_name.is_some() { "spec.topicName" } else { "metadata.name" };
    cluster.check_prefix(field, object.kafka_name())?;
    if may_change_early(object, cluster) {
        Ok(cluster)
    } else {
        cluster_ready(object, Some(cluster), name)
    }
}

/// Returns whether to create or alter a topic before its cluster is ready. One serving broker
/// suffices, and the cluster may depend on the change: a topic's replicas can block a broker's
/// removal, and `min.insync.replicas` its restart. Up-to-date topics wait, to avoid loading
/// restarting brokers.
fn may_change_early(object: &Topic, cluster: &ResolvedCluster) -> bool {
    let status = object.status.as_ref();
    let conditions = status.map_or_default(|status| status.conditions.as_slice());
    let is_known = status.is_some_and(|status| status.topic_id.is_some());
    (is_known || cluster.stalled || cluster.is_serving)
        && !conditions::is_ready(conditions, object.metadata.generation)
}

/// Kafka's rule, `Topic.validate`.
fn is_topic_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    (1..=249).contains(&name.len()) && name != "." && name != ".." && name.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use k8s_openapi::jiff::Timestamp;

    use super::*;

    fn topic(spec: serde_json::Value) -> Topic {
        serde_json::from_value(serde_json::json!({
            "apiVersion": crds::API_VERSION, "kind": "Topic",
            "metadata": {"name": "lines", "namespace": "n"}, "spec": spec}))
        .unwrap()
    }

    fn found(ready: bool) -> Live {
        let cluster = ResolvedCluster {
            remote: None,
            address: "a:1".into(),
            ready,
            is_serving: ready,
            deleting: false,
            hold: None,
            recovery_point: None,
            is_standby: false,
            failover: None,
            reason: "PodsNotReady".into(),
            stalled: false,
            default_replicas: 1,
        };
        Live { cluster: Some(cluster), older: None }
    }

    fn reason(topic: &Topic, found: &Live) -> Option<Reason> {
        validate(topic, found).err().map(|v| v.reason())
    }

    #[test]
    fn accepts_valid_topic_of_ready_cluster() {
        assert_eq!(
            reason(&topic(serde_json::json!({"clusterRef": {"name": "demo"}})), &found(true)),
            None
        );
    }

    #[test]
    fn reports_a_reason_for_each_blocker() {
        let good = topic(serde_json::json!({"clusterRef": {"name": "demo"}}));
        assert_eq!(reason(&good, &found(false)), Some(Reason::ClusterNotReady));
        assert_eq!(
            reason(&good, &Live { cluster: None, older: None }),
            Some(Reason::ClusterNotFound)
        );
        assert_eq!(
            reason(&good, &Live { older: Some("x".into()), ..found(true) }),
            Some(Reason::Conflict)
        );
        let bad = topic(serde_json::json!({"clusterRef": {"name": "demo"}, "topicName": "a b"}));
        assert_eq!(reason(&bad, &found(true)), Some(Reason::InvalidSpec));
        let none = topic(serde_json::json!({"clusterRef": {"name": "demo"}, "partitions": 0}));
        assert_eq!(reason(&none, &found(true)), Some(Reason::InvalidSpec));
    }

    #[test]
    fn alters_existing_topic_before_cluster_is_ready() {
        let mut lines = topic(serde_json::json!({"clusterRef": {"name": "demo"}, "replicas": 2}));
        assert_eq!(reason(&lines, &found(false)), Some(Reason::ClusterNotReady));
        let mut serves = found(false);
        serves.cluster.as_mut().unwrap().is_serving = true;
        assert_eq!(reason(&lines, &serves), None, "one of its brokers is offline");
        // The topic may exist without having been observed yet.
        let mut stalled = found(false);
        stalled.cluster.as_mut().unwrap().stalled = true;
        assert_eq!(reason(&lines, &stalled), None);
        lines.status = Some(crds::TopicStatus { topic_id: Some("a".into()), ..Default::default() });
        assert_eq!(reason(&lines, &found(false)), None);
        let conditions = Health::ready("").conditions(&[], None, Time(Timestamp::UNIX_EPOCH));
        lines.status.as_mut().unwrap().conditions = conditions;
        assert_eq!(reason(&lines, &found(false)), Some(Reason::ClusterNotReady));
    }

    #[test]
    fn internal_topics_are_rejected_and_never_deleted() {
        for &(name, config) in crds::topic::INTERNAL_TOPICS {
            let own = topic(serde_json::json!({
                "clusterRef": {"name": "demo"}, "topicName": name, "deletionPolicy": "delete"}));
            let health = validate(&own, &found(true)).unwrap_err();
            assert_eq!(health.reason(), Reason::InvalidSpec);
            assert!(health.message().contains(config), "{health:?}");
            assert!(!needs_finalizer(&own));
        }
    }
}
