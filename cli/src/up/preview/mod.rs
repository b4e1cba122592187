//! Previews the changes from applying manifests to a running cluster.
//!
//! [`observe`] queries the cluster over the Kafka protocol, [`topic`] compares and [`report`]
//! prints. Only topics are visible this way. Other kinds are reported as not compared.

mod observe;
mod report;
mod topic;

use std::path::PathBuf;

use broker::config::check_broker_configs;
use client::Client;

use super::desired::{Desired, kafka_name_of};
use super::object::{Kind, ObjectKey, ValidationError};
use super::start::mentioned_key;

pub(crate) use super::files::Files;
pub(crate) use report::Report;

/// Effect of applying one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    Unchanged,
    /// Would be created. One line per property.
    Create(Vec<String>),
    /// Would be updated. One line per change.
    Change(Vec<String>),
    /// Would be rejected for this reason.
    Rejected(String),
    /// Could not be compared for this reason.
    NotCompared(String),
}

/// Compares files with the cluster.
///
/// # Errors
/// If a file cannot be read or the cluster is unreachable.
pub(crate) async fn preview(files: &[PathBuf], client: &Client) -> anyhow::Result<Report> {
    let mut contents = Files::new(files.to_vec());
    contents.refresh();
    for path in files {
        if let Some(Err(error)) = contents.contents().get(path) {
            anyhow::bail!("{error}");
        }
    }
    let desired = Desired::read(&contents);
    let names: Vec<String> =
        desired.topics.values().map(|topic| kafka_name_of(topic).to_owned()).collect();
    let observed = observe::observe(&client.admin(), &names).await?;
    let mut report = Report::default();
    for key in desired.keys() {
        let outcome = outcome(&desired, &observed, &key);
        report.add(key.to_string(), outcome);
    }
    for validation_error in desired.errors_without_object() {
        report.add_unidentified(validation_error.to_string());
    }
    Ok(report)
}

fn outcome(desired: &Desired, observed: &observe::Observed, key: &ObjectKey) -> Outcome {
    if let Some(error) = desired.rejected.get(key) {
        return Outcome::Rejected(error.to_string());
    }
    match (key.kind, desired.topics.get(&key.name)) {
        (Kind::Topic, Some(declared)) => {
            topic::compare(declared, observed.topics.get(kafka_name_of(declared)), observed.brokers)
        }
        _ => match rejected_config(desired, key) {
            Some(error) => Outcome::Rejected(error.to_string()),
            None => Outcome::NotCompared(
                "Kafka's protocol does not show it; --kubernetes does".to_owned(),
            ),
        },
    }
}

/// Returns an error if brokers would reject a Cluster's config.
fn rejected_config(desired: &Desired, key: &ObjectKey) -> Option<ValidationError> {
    if key.kind != Kind::Cluster {
        return None;
    }
    let cluster = desired.cluster.as_ref()?;
    let config = &cluster.spec.config;
    let message = check_broker_configs(config).err()?.to_string();
    let config_key = mentioned_key(&message, config).unwrap_or_default();
    Some(cluster.reject(&["config", config_key], message))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::load::load;
    use super::*;

    #[test]
    fn compares_list_items_and_validates_broker_config() {
        let text = "apiVersion: v1\nkind: List\nitems:\n\
                    - apiVersion: vltava.dev/v1alpha1\n  kind: Topic\n  metadata: {name: orders}\n\
                    \x20 spec: {clusterRef: {name: demo}}\n\
                    - apiVersion: vltava.dev/v1alpha1\n  kind: Cluster\n  metadata: {name: demo}\n\
                    \x20 spec: {config: {num.partitions: none}}\n";
        let files = [(PathBuf::from("t.yaml"), Ok(Arc::from(text)))];
        let desired = Desired::resolve(load(&files.into()));
        let observed = observe::Observed { brokers: 1, ..Default::default() };
        let outcomes: Vec<_> =
            desired.keys().iter().map(|key| outcome(&desired, &observed, key)).collect();
        let [Outcome::Rejected(reason), Outcome::Create(_)] = &outcomes[..] else {
            panic!("{outcomes:?}")
        };
        assert!(reason.starts_with("t.yaml:11: ") && reason.contains("num.partitions"), "{reason}");
    }
}
