//! The address prefixes and capabilities that a broker announces in its `open` frame.
//!
//! ActiveMQ Classic ignores a link's capabilities. It treats an address without a prefix as a
//! queue, and a shared subscription as a separate one for each consumer.

use super::value::Amqp;
use crate::message::{Destination, Kind};

/// Indexes of fields in an `open` frame.
const OFFERED_CAPABILITIES: usize = 7;
const PROPERTIES: usize = 9;

#[derive(Debug)]
pub(super) struct Peer {
    queue_prefix: String,
    topic_prefix: String,
    pub(super) has_shared_subscriptions: bool,
}

impl Peer {
    /// Reads the fields of the broker's `open` frame.
    pub(super) fn from_open_frame(fields: &[Amqp]) -> Peer {
        let property = |name| {
            let Amqp::Map(properties) = fields.get(PROPERTIES)? else { return None };
            properties.iter().find(|(key, _)| key.text() == Some(name))?.1.text()
        };
        let [queue_prefix, topic_prefix] = ["queue-prefix", "topic-prefix"]
            .map(|name| property(name).unwrap_or_default().to_owned());
        let capabilities = match fields.get(OFFERED_CAPABILITIES) {
            Some(Amqp::List(all)) => all.as_slice(),
            Some(one) => std::slice::from_ref(one),
            None => &[],
        };
        let has_shared_subscriptions =
            capabilities.iter().any(|capability| capability.text() == Some("SHARED-SUBS"));
        Peer { queue_prefix, topic_prefix, has_shared_subscriptions }
    }

    /// Returns the prefix for a destination, unless its name already has one.
    pub(super) fn missing_prefix(&self, destination: &Destination) -> Option<&str> {
        let has_prefix = |prefix: &str| !prefix.is_empty() && destination.name.starts_with(prefix);
        let prefix = match destination.kind {
            Kind::Queue => &self.queue_prefix,
            Kind::Topic => &self.topic_prefix,
        };
        (!has_prefix(&self.queue_prefix) && !has_prefix(&self.topic_prefix)).then_some(prefix)
    }
}
