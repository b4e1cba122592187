//! The decisions of the Restore controller. No I/O.

use archive_api::{RestoreRequest, Source, Target, TopicSelection};
use crds::cluster::archive::{RestorePhase, RestoreProgress};
use crds::cluster::resource::Cluster;
use crds::restore::{RestoreSource, RestoredTopic};
use crds::{Reason, Restore, RestoreSpec};
use kube::ResourceExt as _;

use crate::cluster_info::{recovery, standby};
use crate::kubernetes::Health;

/// Returns the name of the object's restore in the brokers.
pub(super) fn name(object: &Restore) -> String {
    format!("{}.{}", object.name_any(), object.uid().unwrap_or_default())
}

pub(super) fn request(spec: &RestoreSpec) -> RestoreRequest {
    let target = spec.recovery_target.clone().unwrap_or_default();
    let selection = |topic: &RestoredTopic| TopicSelection {
        name: topic.name.clone(),
        new_name: topic.new_name.clone(),
        configs: topic.config.clone(),
    };
    RestoreRequest {
        source: match spec.source {
            RestoreSource::Archive => Source::Own,
            RestoreSource::Recovery => Source::Recovery,
        },
        target: Target {
            backup: target.backup,
            time_ms: target.time.map(|time| time.0.as_millisecond()),
            allows_partial: target.allow_partial,
        },
        topics: spec.topics.iter().map(selection).collect(),
    }
}

/// Skips a Restore that was applied together with a recovering Cluster, as GitOps does after a
/// disaster. It was written for the previous archive, and the recovery includes its result.
///
/// The same holds for one from before a promotion, which the other region has run.
pub(super) fn skipped(object: &Restore, cluster: &Cluster) -> Option<RestoreProgress> {
    let promotion = standby::status(cluster).and_then(|status| status.last_promotion.as_ref());
    if let Some(promoted) = promotion.filter(|it| it.number > 0).and_then(|it| it.time.as_ref())
        && object.creation_timestamp()? < *promoted
    {
        let cause = "this Restore is older than the promotion of its Cluster".to_owned();
        return Some(recovery::in_phase(RestorePhase::Skipped, Some(cause)));
    }
    let recovered = cluster.status.as_ref()?.recovery.as_ref()?.completion_time.clone()?;
    let is_older = object.creation_timestamp()? < recovered;
    (object.spec.source == RestoreSource::Archive && is_older).then(|| {
        let cause = "this Restore is older than the recovery of its Cluster".to_owned();
        recovery::in_phase(RestorePhase::Skipped, Some(cause))
    })
}

pub(super) fn has_ended(progress: &RestoreProgress) -> bool {
    recovery::is_done(progress) || progress.phase == Some(RestorePhase::Failed)
}

pub(super) fn health(progress: &RestoreProgress) -> Health {
    let text = recovery::describe(progress);
    if recovery::is_done(progress) {
        Health::ready(text)
    } else if has_ended(progress) {
        // Kafka's error messages end with a period.
        let text = text.trim_end_matches('.');
        Health::stalled(Reason::BrokerRefused, format!("{text}; to retry, recreate the Restore"))
    } else {
        Health::reconciling(Reason::Applying, text)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn restore(created: &str, mut spec: Value) -> Restore {
        spec["clusterRef"] = json!({"name": "demo"});
        spec["topics"] = json!([{"name": "a", "newName": "b", "config": {"retention.ms": -1}}]);
        let metadata = json!({"name": "undo", "creationTimestamp": created});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
    }

    #[test]
    fn translates_the_spec() {
        let spec =
            json!({"source": "recovery", "recoveryTarget": {"time": "1970-01-01T00:00:02Z"}});
        let expected = json!({
            "source": "recovery",
            "target": {"backup": null, "time_ms": 2000, "allows_partial": false},
            "topics": [{"name": "a", "new_name": "b", "configs": {"retention.ms": "-1"}}],
        });
        assert_eq!(json!(request(&restore("2027-01-01T00:00:00Z", spec).spec)), expected);
    }

    #[test]
    fn appends_the_retry_advice_without_a_period() {
        let message = Some("Duplicate topic name.".to_owned());
        let health = format!("{:?}", health(&recovery::in_phase(RestorePhase::Failed, message)));
        assert!(health.contains("Duplicate topic name; to retry"), "{health}");
    }

    #[test]
    fn skips_only_restores_of_the_own_archive_that_predate_a_recovery() {
        let recovery = json!({"phase": "Completed", "completionTime": "2027-01-01T00:05:00Z"});
        let cluster = json!({"metadata": {}, "spec": {}, "status": {"recovery": recovery}});
        let cluster: Cluster = serde_json::from_value(cluster).unwrap();
        let is_skipped = |created, spec| skipped(&restore(created, spec), &cluster).is_some();
        assert!(is_skipped("2027-01-01T00:00:00Z", json!({})));
        assert!(!is_skipped("2027-01-01T00:06:00Z", json!({})));
        assert!(!is_skipped("2027-01-01T00:00:00Z", json!({"source": "recovery"})));
    }
}
