//! [`ShareKey`]: the identity of a share partition.

use std::fmt;

use protocol::{Str, Uuid};

/// A share partition. Its text form is the coordinator key, `group:topicId:partition`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ShareKey {
    pub group_id: Str,
    pub topic_id: Uuid,
    pub partition: i32,
}

impl ShareKey {
    /// Parses a coordinator key, whose group id may contain colons.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.rsplitn(3, ':');
        let partition = parts.next()?.parse().ok()?;
        let topic_id = parts.next()?.parse().ok()?;
        let group_id = parts.next().filter(|id| !id.trim().is_empty())?;
        Some(Self { group_id: Str::copy(group_id), topic_id, partition })
    }

    /// Returns a copy that does not keep a request's buffer in memory.
    pub fn detached(&self) -> Self {
        Self { group_id: Str::copy(&self.group_id), ..*self }
    }
}

impl fmt::Display for ShareKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.group_id, self.topic_id, self.partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// KAFKA-20183.
    #[test]
    fn group_id_may_contain_colons() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let group_id: String = (0..5).filter_map(|_| rng.choice([':', 'ž', '1'])).collect();
            let topic_id = Uuid::from_random(rng.u128(..));
            let key = ShareKey { group_id: group_id.into(), topic_id, partition: rng.i32(0..) };
            assert_eq!(ShareKey::parse(&key.to_string()), Some(key));
        }
    }

    #[test]
    fn rejects_malformed_keys() {
        let id = Uuid([1; 16]);
        for text in ["", "g:x:0", &format!("{id}:0"), &format!(" :{id}:0"), &format!("g:{id}:")] {
            assert_eq!(ShareKey::parse(text), None, "{text}");
        }
    }
}
