//! What becomes of objects that were applied and that no file describes any more.

use crds::topic::cluster_topic_config;

use super::action::Action;
use super::actual::Actual;
use super::desired::Desired;
use super::memory::{Applied, Memory};
use super::missing;
use super::object::{Kind, ObjectKey};
use super::plan::{Plan, Running};
use super::status::Status;

impl Plan {
    /// Objects that were applied and that no file describes any more.
    pub(super) fn removals(
        &mut self,
        desired: &Desired,
        actual: &Actual,
        memory: &Memory,
        running: &Running,
    ) {
        let wanted = desired.keys();
        for (key, applied) in memory.objects() {
            let paths = [missing::real(&applied.file), missing::entry(&applied.file)];
            let is_broken = |broken| paths.iter().any(|path| path.starts_with(&broken));
            let unknown = desired.broken.iter().map(|path| missing::real(path)).any(is_broken);
            if wanted.contains(key) || unknown {
                continue;
            }
            match removal(key, applied, desired, actual, memory) {
                Removal::Now(action) => self.actions.push((key.clone(), action)),
                Removal::Later(topic) => {
                    let detail = missing::until(&format!("topic {topic} is deleted"));
                    self.statuses.insert(key.clone(), Status::reconciling(detail));
                }
                Removal::Kept => self.notes.push(kept(&key.name, applied, &running.connect_url)),
                Removal::Unknown => {}
                Removal::Done => self.gone.push(key.clone()),
            }
        }
    }
}

/// What becomes of an object that no file describes.
enum Removal {
    Now(Action),
    /// This topic is deleted unless its object comes back.
    Later(String),
    /// This connector goes on running: the file that described it was not given.
    Kept,
    /// The object may be in a file that was not given or that has a mistake.
    Unknown,
    /// Nothing is left to remove.
    Done,
}

fn removal(
    key: &ObjectKey,
    applied: &Applied,
    desired: &Desired,
    actual: &Actual,
    memory: &Memory,
) -> Removal {
    let name = || key.name.clone();
    let is_taken_out = memory.missing().contains(key);
    match (key.kind, &applied.delete_topic) {
        (Kind::Connector, _) if actual.connectors.contains_key(&key.name) => {
            let delete = || Removal::Now(Action::DeleteConnector { name: name() });
            if is_taken_out { delete() } else { Removal::Kept }
        }
        (Kind::StreamsApp, _) if actual.apps.contains_key(&key.name) => {
            let stop = || Removal::Now(Action::StopApp { name: name() });
            if is_taken_out { stop() } else { Removal::Unknown }
        }
        // What groups have committed, and how far transactions are, goes with the cluster alone.
        (Kind::Topic, Some(topic)) if cluster_topic_config(topic).is_some() => Removal::Done,
        (Kind::Topic, Some(topic))
            if actual.topics.contains_key(topic) && desired.topic_object(topic).is_none() =>
        {
            let is_out_of_sight = |key| !memory.missing().contains(key);
            if is_out_of_sight(key) || others(key, topic, memory).any(is_out_of_sight) {
                Removal::Unknown
            } else if memory.missing().is_recent(key) {
                Removal::Later(topic.clone())
            } else {
                Removal::Now(Action::DeleteTopic { topic: topic.clone() })
            }
        }
        // It may come back, such as in a file that is written in two steps, and then its topic is still its own.
        (Kind::Topic, None) if memory.missing().is_recent(key) => Removal::Unknown,
        (Kind::Topic, None) if !is_taken_out && is_there(applied, actual) => Removal::Unknown,
        _ => Removal::Done,
    }
}

/// Whether the topic of a Topic is there. Earlier releases did not note how it is called.
fn is_there(applied: &Applied, actual: &Actual) -> bool {
    applied.topic.as_ref().is_none_or(|topic| actual.topics.contains_key(topic))
}

/// What a user should know of a connector that goes on running though no file describes it.
fn kept(name: &str, applied: &Applied, connect_url: &str) -> String {
    format!(
        "connector {name} keeps running as described in {}, which was not given; to remove it: \
         curl -X DELETE {connect_url}/connectors/{name}",
        applied.file.display()
    )
}

/// Other objects that described the same topic, such as in the files of another run.
fn others<'a>(
    key: &'a ObjectKey,
    topic: &'a str,
    memory: &'a Memory,
) -> impl Iterator<Item = &'a ObjectKey> {
    let objects = memory.objects().filter(move |(other, _)| *other != key);
    let same = objects.filter(move |(_, other)| other.delete_topic.as_deref() == Some(topic));
    same.map(|(other, _)| other)
}
