use std::collections::BTreeSet;

use bytes::Bytes;
use protocol::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use protocol::{Decoder, Message, Str};

use crate::machine::{Group, State};

/// The protocol type of groups of Kafka consumers, whose metadata we can read.
pub(crate) const CONSUMER: &str = "consumer";

/// Topics that the members of a consumer group subscribe to; `None` when that is not known (another protocol type,
/// metadata that cannot be read).
pub fn subscribed_topics(group: &Group) -> Option<BTreeSet<Str>> {
    if group.protocol_type().map(|t| &**t) != Some(CONSUMER) || group.state() == State::Empty {
        return None;
    }
    let protocol = group.protocol_name()?;
    let mut topics = BTreeSet::new();
    for member in group.members() {
        topics.extend(subscription_of(member.metadata(protocol)?)?.topics);
    }
    Some(topics)
}

impl Group {
    /// Those that a member subscribes to; `None` likewise.
    pub(crate) fn topics_of(&self, member_id: &str) -> Option<BTreeSet<Str>> {
        let (said, _) = self.said_and_assigned(member_id)?;
        Some(said.topics.into_iter().collect())
    }

    /// Whether a member has yet to give up partitions that it had when it joined, and to join again: only then others get them (KIP-429).
    pub(crate) fn owes_partitions(&self, member_id: &str) -> bool {
        let owes = |(said, assignment): (ConsumerProtocolSubscription, &Bytes)| {
            let assigned = assignment_of(assignment)?.assigned_partitions;
            let has = |topic: &Str, partition: &i32| {
                assigned.iter().any(|of| of.topic == *topic && of.partitions.contains(partition))
            };
            let mut owned = said.owned_partitions.iter();
            Some(owned.any(|of| of.partitions.iter().any(|partition| !has(&of.topic, partition))))
        };
        self.said_and_assigned(member_id).and_then(owes).unwrap_or(false)
    }

    /// What a consumer has said when it joined, and what it was assigned then.
    fn said_and_assigned(&self, member_id: &str) -> Option<(ConsumerProtocolSubscription, &Bytes)> {
        self.protocol_type().filter(|kind| **kind == *CONSUMER)?;
        let member = self.members().find(|member| *member.id == *member_id)?;
        let said = subscription_of(member.metadata(self.protocol_name()?)?)?;
        Some((said, &member.assignment))
    }
}

/// The metadata of a consumer.
pub(crate) fn subscription_of(metadata: &Bytes) -> Option<ConsumerProtocolSubscription> {
    decode(metadata)
}

/// The assignment of a consumer.
pub(crate) fn assignment_of(assignment: &Bytes) -> Option<ConsumerProtocolAssignment> {
    decode(assignment)
}

fn decode<M: Message>(bytes: &Bytes) -> Option<M> {
    let mut decoder = Decoder::new(bytes.clone());
    let version = decoder.i16().ok()?;
    // A newer version only adds fields at the end.
    M::decode(&mut decoder, version.min(*M::VERSIONS.end())).ok()
}
