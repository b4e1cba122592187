//! Cleanup of applied objects that are no longer declared.

use crds::topic::cluster_topic_config;

use super::action::Action;
use super::actual::Actual;
use super::desired::Desired;
use super::inventory::{Applied, Inventory};
use super::missing;
use super::object::{Kind, ObjectKey};
use super::plan::{Plan, Running};
use super::status::Status;

impl Plan {
    /// Plans the removal of applied objects that are no longer declared.
    pub(super) fn removals(
        &mut self,
        desired: &Desired,
        actual: &Actual,
        inventory: &Inventory,
        running: &Running,
    ) {
        let declared = desired.keys();
        for (key, applied) in inventory.objects() {
            let paths =
                [missing::canonicalize(&applied.file), missing::canonicalize_parent(&applied.file)];
            let is_broken = |unreadable| paths.iter().any(|path| path.starts_with(&unreadable));
            let is_unreadable =
                desired.unreadable.iter().map(|path| missing::canonicalize(path)).any(is_broken);
            if declared.contains(key) || is_unreadable {
                continue;
            }
            match removal(key, applied, desired, actual, inventory) {
                Removal::Now(action) => self.actions.push((key.clone(), action)),
                Removal::Deferred(topic) => {
                    let detail =
                        missing::grace_period_message(&format!("topic {topic} is deleted"));
                    self.statuses.insert(key.clone(), Status::reconciling(detail));
                }
                Removal::Retained => {
                    self.notes.push(retained_note(&key.name, applied, &running.connect_url));
                }
                Removal::Unknown => {}
                Removal::Done => self.finalized.push(key.clone()),
            }
        }
    }
}

/// Decision for an undeclared object.
enum Removal {
    Now(Action),
    /// This topic is deleted unless its object comes back.
    Deferred(String),
    /// The connector keeps running because its file was not passed.
    Retained,
    /// The object may be in a file that is invalid or was not passed.
    Unknown,
    /// Nothing is left to remove.
    Done,
}

fn removal(
    key: &ObjectKey,
    applied: &Applied,
    desired: &Desired,
    actual: &Actual,
    inventory: &Inventory,
) -> Removal {
    let name = || key.name.clone();
    let is_removed = inventory.missing().contains(key);
    match (key.kind, &applied.delete_topic) {
        (Kind::Connector, _) if actual.connectors.contains_key(&key.name) => {
            let delete = || Removal::Now(Action::DeleteConnector { name: name() });
            if is_removed { delete() } else { Removal::Retained }
        }
        (Kind::StreamsApp, _) if actual.apps.contains_key(&key.name) => {
            let stop = || Removal::Now(Action::StopApp { name: name() });
            if is_removed { stop() } else { Removal::Unknown }
        }
        // The offsets and transaction state topics are deleted only with the cluster.
        (Kind::Topic, Some(topic)) if cluster_topic_config(topic).is_some() => Removal::Done,
        (Kind::Topic, Some(topic))
            if actual.topics.contains_key(topic) && desired.topic_object(topic).is_none() =>
        {
            let is_unlisted = |key| !inventory.missing().contains(key);
            if is_unlisted(key) || other_owners(key, topic, inventory).any(is_unlisted) {
                Removal::Unknown
            } else if inventory.missing().is_recent(key) {
                Removal::Deferred(topic.clone())
            } else {
                Removal::Now(Action::DeleteTopic { topic: topic.clone() })
            }
        }
        // The object may reappear, for example after a partial write, and must still own its topic.
        (Kind::Topic, None) if inventory.missing().is_recent(key) => Removal::Unknown,
        (Kind::Topic, None) if !is_removed && topic_exists(applied, actual) => Removal::Unknown,
        _ => Removal::Done,
    }
}

/// Returns whether a Topic's Kafka topic exists. Earlier releases did not record its name.
fn topic_exists(applied: &Applied, actual: &Actual) -> bool {
    applied.topic.as_ref().is_none_or(|topic| actual.topics.contains_key(topic))
}

/// Returns the note for an undeclared connector that keeps running.
fn retained_note(name: &str, applied: &Applied, connect_url: &str) -> String {
    format!(
        "connector {name} keeps running as described in {}, which was not given; to remove it: \
         curl -X DELETE {connect_url}/connectors/{name}",
        applied.file.display()
    )
}

/// Returns other objects that declared the same topic, for example in another run.
fn other_owners<'a>(
    key: &'a ObjectKey,
    topic: &'a str,
    inventory: &'a Inventory,
) -> impl Iterator<Item = &'a ObjectKey> {
    let objects = inventory.objects().filter(move |(other, _)| *other != key);
    let owners = objects.filter(move |(_, other)| other.delete_topic.as_deref() == Some(topic));
    owners.map(|(other, _)| other)
}
