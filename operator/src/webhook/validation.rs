//! Rejects on apply what a CRD cannot check: pod settings and schemas. Warns about open listeners,
//! and about a recovery that comes too late.
//!
//! The webhook fails open, so the controllers repeat these checks. Only changed fields are checked,
//! so that an object that is already invalid can still be edited.

use crds::Schema;
use crds::cluster::resource::{Cluster, ClusterSpec};
use crds::pod::PodSettings;
use kube::ResourceExt as _;
use serde::Deserialize as _;
use serde_json::Value;

use crate::clients::kafka::KafkaClients;
use crate::cluster_info::recovery::has_served;
use crate::controllers::{cluster, schema};
use crate::names;
use crate::webhook::Request;
use crate::workload::PodExtras;

/// The resources that the webhook receives.
pub(crate) const RESOURCES: [&str; 5] =
    ["clusters", "connects", "schemaregistries", "schemas", "streamsapps"];

pub(crate) struct Validator {
    pub(crate) client: kube::Client,
    pub(crate) http: reqwest::Client,
    pub(crate) kafka: KafkaClients,
}

impl Validator {
    pub(crate) async fn handle(&self, request: &Request) -> Value {
        let problem = if request.targets(crds::GROUP, "schemas", "") {
            self.schema_problem(request).await
        } else {
            pod_problem(&request.object["spec"], &request.old_object["spec"])
        };
        if let Some(text) = problem {
            return request.deny(422, "Invalid", &text);
        }
        if !request.targets(crds::GROUP, "clusters", "") {
            return request.allow(&[]);
        }
        let mut warnings = new_warnings(&request.object["spec"], &request.old_object["spec"]);
        warnings.extend(late_recovery(&request.object["spec"], &request.old_object));
        request.allow(&warnings)
    }

    async fn schema_problem(&self, request: &Request) -> Option<String> {
        let object = Schema::deserialize(&request.object).ok()?;
        let text = schema::rejection(&object, (&self.client, &self.http, &self.kafka)).await?;
        Some(format!("spec.schema: {text}"))
    }
}

/// Returns the security warnings of a Cluster that `old` did not have.
fn new_warnings(spec: &Value, old: &Value) -> Vec<String> {
    let warnings = |spec: &Value| {
        let spec = ClusterSpec::deserialize(spec).unwrap_or_default();
        cluster::admission_warnings(&spec)
    };
    let known = warnings(old);
    warnings(spec).into_iter().filter(|warning| !known.contains(warning)).collect()
}

/// Warns if `spec` selects other data to recover, although the Cluster `old` is past its recovery.
fn late_recovery(spec: &Value, old: &Value) -> Option<String> {
    let spec = ClusterSpec::deserialize(spec).ok()?;
    let old = Cluster::deserialize(old).ok()?;
    let selection = |spec: &ClusterSpec| {
        let recovery = spec.recovery()?;
        let target = recovery.recovery_target.clone().unwrap_or_default();
        Some((recovery.source.url.clone(), target.backup, target.time))
    };
    let is_changed = spec.recovery().is_some() && selection(&spec) != selection(&old.spec);
    (is_changed && has_served(&old)).then(|| {
        format!(
            "spec.bootstrap.recovery restores nothing into a cluster that has topics. To recover, \
             delete the Cluster, its volumes and the ConfigMap {}, and apply it again",
            names::cluster::identity(&old.name_any())
        )
    })
}

/// Returns the first problem in pod settings that differ from those of `old`.
fn pod_problem(spec: &Value, old: &Value) -> Option<String> {
    let existing = pods(old);
    let mut changed = pods(spec).into_iter().filter(|pod| !existing.contains(pod));
    changed.find_map(|(path, pod)| {
        let settings = PodSettings::deserialize(pod).ok()?;
        let health = match path.as_str() {
            "spec.pod" => PodExtras::of(Some(&settings)).err(),
            _ => PodExtras::with_shared_account(&path, Some(&settings)).err(),
        };
        health.map(|health| health.message().to_owned())
    })
}

/// Returns the pod settings in the spec of any kind, with their paths.
fn pods(spec: &Value) -> Vec<(String, &Value)> {
    let mut owners = vec![("spec".to_owned(), spec)];
    owners.extend(
        ["canary", "console", "restProxy", "sql"]
            .map(|field| (format!("spec.{field}"), &spec[field])),
    );
    let pools = spec["pools"].as_array().into_iter().flatten().enumerate();
    owners.extend(pools.map(|(index, pool)| (format!("spec.pools[{index}]"), pool)));
    let pod = |(path, owner): (String, _)| Some((path + ".pod", Value::get(owner, "pod")?));
    owners.into_iter().filter_map(pod).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn warns_when_a_listener_is_opened() {
        let listener =
            json!({"name": "a", "type": "internal", "port": 9092, "authentication": "none"});
        let spec = json!({"listeners": [listener]});
        let warning = "anyone can connect as User:ANONYMOUS to listener a";
        assert_eq!(new_warnings(&spec, &Value::Null), [warning]);
        assert_eq!(new_warnings(&spec, &spec), [""; 0]);
    }

    #[test]
    fn warns_of_a_recovery_only_after_the_cluster_has_served() {
        let from = |url: &str| json!({"bootstrap": {"recovery": {"source": {"url": url}}}});
        let warns = |spec: Value, mut status: Value| {
            status["readyReplicas"] = json!(1);
            let old = json!({"metadata": {"name": "demo"}, "spec": spec, "status": status});
            late_recovery(&from("s3://b/new"), &old).is_some()
        };
        let archiving = |reason: &str| {
            json!({"conditions": [{"type": "Archiving", "status": "False", "reason": reason,
                "message": "", "lastTransitionTime": "2027-01-01T00:00:00Z"}]})
        };
        let in_phase = |phase: &str| json!({"recovery": {"phase": phase}});
        let archive = || json!({"archive": {"url": "s3://b/new"}});
        assert!(warns(archive(), archiving("ArchiveFailing")));
        assert!(!warns(archive(), archiving("LocationOccupied")));
        assert!(warns(from("s3://b/old"), in_phase("Completed")));
        assert!(!warns(from("s3://b/old"), in_phase("Pending")));
        assert!(!warns(from("s3://b/new"), in_phase("Completed")));
        let mut partial = from("s3://b/new");
        partial["bootstrap"]["recovery"]["recoveryTarget"] = json!({"allowPartial": true});
        assert!(!warns(partial, in_phase("Completed")));
        assert_eq!(late_recovery(&from("s3://b/new"), &Value::Null), None);
    }

    #[test]
    fn reports_the_path_of_a_changed_invalid_setting() {
        let pod = json!({"pod": {"tolerations": [{"kye": "a"}]}});
        for (spec, path) in [
            (pod.clone(), "spec.pod"),
            (json!({"console": pod}), "spec.console.pod"),
            (json!({"pools": [{}, pod]}), "spec.pools[1].pod"),
        ] {
            let problem = pod_problem(&spec, &Value::Null).unwrap();
            assert!(problem.starts_with(&format!("{path}.tolerations[0].kye ")), "{problem}");
            assert_eq!(pod_problem(&spec, &spec), None);
        }
        assert_eq!(pod_problem(&json!({"pod": {"labels": {"a": "b"}}}), &Value::Null), None);
    }
}
