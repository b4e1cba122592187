//! Group protocol messages and leader selection.

use serde::{Deserialize, Serialize};

/// Metadata that a member sends when joining.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct MemberMetadata {
    pub(super) url: Option<String>,
    /// Registries with different topics may share the default group id. Each topic gets a leader.
    pub(super) topic: String,
    /// The last generation in which it led.
    pub(super) led_in: Option<i32>,
}

/// The assignment sent to each member.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Elected {
    pub(super) member_id: String,
    pub(super) url: Option<String>,
}

/// Elects a leader, preferring the previous one if it is reachable.
pub(super) fn elect(members: &[(&str, MemberMetadata)], topic: &str) -> Option<Elected> {
    let candidates = members.iter().filter(|(_, metadata)| metadata.topic == topic);
    let (id, metadata) =
        candidates.max_by_key(|(id, metadata)| (metadata.url.is_some(), metadata.led_in, *id))?;
    Some(Elected { member_id: (*id).to_owned(), url: metadata.url.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elects_most_recent_reachable_leader_per_topic() {
        let member = |id, topic: &str, reachable: bool, led_in| {
            let url = reachable.then(|| format!("http://{id}"));
            (id, MemberMetadata { url, topic: topic.to_owned(), led_in })
        };
        let members = [
            member("a", "one", true, Some(7)),
            member("b", "one", true, Some(3)),
            member("c", "one", true, None),
            member("d", "two", true, None),
            member("e", "two", false, Some(9)),
        ];
        let leader = |topic| elect(&members, topic).map(|elected| elected.member_id);
        assert_eq!(leader("one").as_deref(), Some("a"));
        assert_eq!(leader("two").as_deref(), Some("d"));
        assert_eq!(leader("three"), None);
    }
}
