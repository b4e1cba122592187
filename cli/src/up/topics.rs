//! Determines whether a referenced topic exists, is pending or is missing.

use super::actual::Actual;
use super::desired::{Desired, kafka_name_of};
use super::object::{Kind, ObjectKey, Place, Refusal};

/// Availability of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Need {
    There,
    /// Expected from a Topic object, possibly after a fix. Holds the interim status message.
    Coming(String),
    Missing(Refusal),
}

/// Looks up `topic`, which is referenced at `place`.
pub(crate) fn need(topic: &str, place: Place, desired: &Desired, actual: &Actual) -> Need {
    if actual.topics.contains_key(topic) {
        return Need::There;
    }
    if let Some(object) = desired.topic_object(topic) {
        return Need::Coming(format!("waiting for Topic/{}", object.name));
    }
    // An invalid Topic object may declare this topic and reports its own error.
    if desired.refused.contains_key(&ObjectKey::new(Kind::Topic, topic)) {
        return Need::Missing(Refusal::new(
            place,
            format!(
                "topic '{topic}' is missing because Topic/{topic} was rejected; correct that first"
            ),
        ));
    }
    let known =
        desired.topics.values().map(kafka_name_of).chain(actual.topics.keys().map(String::as_str));
    let hint = match crate::yaml::nearest(topic, known.filter(|name| !name.starts_with("__"))) {
        Some(near) => format!("did you mean '{near}'? Else add a Topic object"),
        None => "add a Topic object for it".to_owned(),
    };
    Need::Missing(Refusal::new(
        place,
        format!("topic '{topic}' does not exist; {hint}, or run: vltava topic create {topic}"),
    ))
}
