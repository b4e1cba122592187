//! Determines whether a referenced topic exists, is pending or is missing.

use super::actual::Actual;
use super::desired::{Desired, kafka_name_of};
use super::object::{Kind, Location, ObjectKey, ValidationError};

/// Availability of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Availability {
    Exists,
    /// Expected from this Topic object or SQL app, possibly after a fix.
    Pending(ObjectKey),
    Missing(ValidationError),
}

/// Looks up `topic`, which is referenced at `location`.
pub(crate) fn availability(
    topic: &str,
    location: Location,
    desired: &Desired,
    actual: &Actual,
) -> Availability {
    if actual.topics.contains_key(topic) {
        return Availability::Exists;
    }
    if let Some(object) = desired.topic_object(topic) {
        return Availability::Pending(ObjectKey::new(Kind::Topic, &object.name));
    }
    // An invalid Topic object may declare this topic and reports its own error.
    if desired.rejected.contains_key(&ObjectKey::new(Kind::Topic, topic)) {
        return Availability::Missing(ValidationError::new(
            location,
            format!(
                "topic '{topic}' is missing because Topic/{topic} was rejected; correct that first"
            ),
        ));
    }
    if let Some(app) = desired.app_with_view(topic) {
        return Availability::Pending(ObjectKey::new(Kind::StreamsApp, app));
    }
    let candidates =
        desired.topics.values().map(kafka_name_of).chain(actual.topics.keys().map(String::as_str));
    let hint = match crate::yaml::nearest(topic, candidates.filter(|name| !name.starts_with("__")))
    {
        Some(suggestion) => format!("did you mean '{suggestion}'? Else add a Topic object"),
        None => "add a Topic object for it".to_owned(),
    };
    Availability::Missing(ValidationError::new(
        location,
        format!("topic '{topic}' does not exist; {hint}, or run: vltava topic create {topic}"),
    ))
}
