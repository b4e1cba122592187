//! Handles topics of an unready cluster. Changes that the brokers cannot apply yet are deferred.

use crds::{Reason, Topic};

use super::Seen;
use crate::clients::kafka::KafkaFailure;
use crate::reconciler::references::{self, ClusterFound};

/// Classifies a reconcile result. Broker failures do not stall the topic while the cluster is
/// unready, because they may be transient.
pub(super) fn judge(
    object: &Topic,
    cluster: &ClusterFound,
    result: Result<Seen, KafkaFailure>,
) -> Result<Seen, KafkaFailure> {
    if cluster.ready {
        return result;
    }
    let wait = |why: &str| references::unready(&object.spec.cluster_ref.name, cluster, Some(why));
    match result {
        Err(KafkaFailure::Refused(text) | KafkaFailure::Later(text)) => Ok(Seen::only(wait(&text))),
        Ok(seen) if is_of_brokers(seen.verdict.reason()) => {
            Ok(Seen { verdict: wait(seen.verdict.message()), ..seen })
        }
        seen => seen,
    }
}

/// Returns whether the brokers, rather than the spec, caused the failure.
fn is_of_brokers(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::ReplicationFactorDiffers | Reason::EndpointNotReady | Reason::Unreachable
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::conditions::Verdict;

    #[test]
    fn broker_failures_wait_for_ready_cluster() {
        let topic: Topic = serde_json::from_value(serde_json::json!({
            "apiVersion": crds::API_VERSION, "kind": "Topic", "metadata": {"name": "lines"},
            "spec": {"clusterRef": {"name": "demo"}}}))
        .unwrap();
        let cluster = |ready| ClusterFound {
            remote: None,
            address: "a:1".into(),
            ready,
            serves: ready,
            deleting: false,
            reason: "ScalingUp".into(),
            stalled: false,
            copies: 1,
        };
        let judged = |ready, result| match judge(&topic, &cluster(ready), result) {
            Ok(seen) => (seen.verdict.reason().as_str(), seen.verdict.message().to_owned()),
            Err(failure) => ("", failure.to_string()),
        };
        let few = "3 replicas need 3 brokers and there are 1";
        let blocked = || Ok(Seen::only(Verdict::stalled(Reason::ReplicationFactorDiffers, few)));
        let text =
            format!("waiting for Cluster demo, which is not ready: ScalingUp; until then: {few}");
        assert_eq!(judged(false, blocked()), ("ClusterNotReady", text.clone()));
        assert_eq!(judged(true, blocked()), ("ReplicationFactorDiffers", few.to_owned()));
        let refused = || Err(KafkaFailure::Refused(few.to_owned()));
        assert_eq!(judged(false, refused()), ("ClusterNotReady", text));
        assert_eq!(judged(true, refused()), ("", few.to_owned()));
        let moving = Ok(Seen::only(Verdict::working(Reason::Reassigning, "1 left")));
        assert_eq!(judged(false, moving), ("Reassigning", "1 left".to_owned()));
    }
}
