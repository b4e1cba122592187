//! Handles topics of an unready cluster. Changes that the brokers cannot apply yet are deferred.

use crds::{Reason, Topic};

use super::Observed;
use crate::clients::kafka::KafkaError;
use crate::reconciler::references::{self, ResolvedCluster};

/// Classifies a reconcile result. Broker failures do not stall the topic while the cluster is
/// unready, because they may be transient.
pub(super) fn classify(
    object: &Topic,
    cluster: &ResolvedCluster,
    result: Result<Observed, KafkaError>,
) -> Result<Observed, KafkaError> {
    if cluster.ready {
        return result;
    }
    let wait =
        |cause: &str| references::unready(&object.spec.cluster_ref.name, cluster, Some(cause));
    match result {
        Err(KafkaError::Rejected(text) | KafkaError::Retriable(text)) => {
            Ok(Observed::only(wait(&text)))
        }
        Ok(observed) if is_broker_failure(observed.health.reason()) => {
            Ok(Observed { health: wait(observed.health.message()), ..observed })
        }
        observed => observed,
    }
}

/// Returns whether the brokers, rather than the spec, caused the failure.
fn is_broker_failure(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::ReplicationFactorDiffers | Reason::EndpointNotReady | Reason::Unreachable
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::Health;

    #[test]
    fn broker_failures_wait_for_ready_cluster() {
        let topic: Topic = serde_json::from_value(serde_json::json!({
            "apiVersion": crds::API_VERSION, "kind": "Topic", "metadata": {"name": "lines"},
            "spec": {"clusterRef": {"name": "demo"}}}))
        .unwrap();
        let cluster = |ready| ResolvedCluster {
            remote: None,
            address: "a:1".into(),
            ready,
            is_serving: ready,
            deleting: false,
            hold: None,
            recovery_point: None,
            is_standby: false,
            failover: None,
            reason: "ScalingUp".into(),
            stalled: false,
            default_replicas: 1,
        };
        let judged = |ready, result| match classify(&topic, &cluster(ready), result) {
            Ok(observed) => {
                (observed.health.reason().as_str(), observed.health.message().to_owned())
            }
            Err(failure) => ("", failure.to_string()),
        };
        let few = "3 replicas need 3 brokers and there are 1";
        let blocked = || Ok(Observed::only(Health::stalled(Reason::ReplicationFactorDiffers, few)));
        let text =
            format!("waiting for Cluster demo, which is not ready: ScalingUp; until then: {few}");
        assert_eq!(judged(false, blocked()), ("ClusterNotReady", text.clone()));
        assert_eq!(judged(true, blocked()), ("ReplicationFactorDiffers", few.to_owned()));
        let rejected = || Err(KafkaError::Rejected(few.to_owned()));
        assert_eq!(judged(false, rejected()), ("ClusterNotReady", text));
        assert_eq!(judged(true, rejected()), ("", few.to_owned()));
        let moving = Ok(Observed::only(Health::reconciling(Reason::Reassigning, "1 left")));
        assert_eq!(judged(false, moving), ("Reassigning", "1 left".to_owned()));
    }
}
