use std::sync::Arc;

/// A topic's throttled replicas config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// `*`.
    All,
    /// Partition and broker; usually none.
    Listed(Vec<(i32, i32)>),
}

impl ThrottledReplicas {
    /// Parses `*` or `partition:broker,…`. Invalid input is ignored, since values are validated
    /// when set.
    pub fn parse(text: &str) -> Self {
        if text.trim() == "*" {
            return Self::All;
        }
        let replica = |item: &str| {
            let (partition, broker) = item.trim().split_once(':')?;
            Some((partition.parse().ok()?, broker.parse().ok()?))
        };
        Self::Listed(text.split(',').filter_map(replica).collect())
    }

    fn includes(&self, partition: i32, broker: i32) -> bool {
        match self {
            Self::All => true,
            Self::Listed(replicas) => replicas.contains(&(partition, broker)),
        }
    }
}

/// The throttles that apply to a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Limits {
    /// Kafka's throttle, for replicas listed in the topic config.
    pub listed: bool,
    /// The reassignment throttle, for replicas being added.
    pub adding: bool,
}

impl Limits {
    /// Returns whether any throttle applies.
    pub fn any(self) -> bool {
        self.listed || self.adding
    }
}

/// A partition's throttling state on this broker, derived from the metadata.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Marks {
    /// This broker is listed as a leader.
    leader: bool,
    /// This broker is listed as a follower.
    follower: bool,
    /// Replicas that a reassignment is adding.
    adding: Arc<[i32]>,
}

impl Marks {
    /// Derives the state for one partition and broker from the topic's leader and follower lists.
    pub fn of(
        (node_id, index): (i32, i32),
        (leaders, followers): (&ThrottledReplicas, &ThrottledReplicas),
        adding: &Arc<[i32]>,
    ) -> Self {
        Self {
            leader: leaders.includes(index, node_id),
            follower: followers.includes(index, node_id),
            adding: Arc::clone(adding),
        }
    }

    /// Returns whether any throttle may apply.
    pub fn any(&self) -> bool {
        self.leader || self.follower || !self.adding.is_empty()
    }

    /// Returns the throttles for sending to `follower`. ISR members are never throttled.
    pub fn sending(&self, follower: i32, isr: &[i32]) -> Limits {
        if isr.contains(&follower) {
            return Limits::default();
        }
        Limits { listed: self.leader, adding: self.adding.contains(&follower) }
    }

    /// Returns the throttles for fetching as a follower. ISR members are never throttled.
    pub fn taking(&self, node_id: i32, isr: &[i32]) -> Limits {
        if isr.contains(&node_id) {
            return Limits::default();
        }
        Limits { listed: self.follower, adding: self.adding.contains(&node_id) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_name_partitions_and_brokers() {
        let list = ThrottledReplicas::parse("0:1, 2:3");
        assert!(
            list.includes(0, 1)
                && list.includes(2, 3)
                && !list.includes(0, 3)
                && !list.includes(1, 1)
        );
        assert!(ThrottledReplicas::parse("*").includes(7, 7));
        let none = ThrottledReplicas::parse("");
        assert_eq!(none, ThrottledReplicas::Listed(Vec::new()));
        let marks = Marks::of((1, 0), (&list, &none), &Arc::from([5]));
        assert_eq!(marks.sending(5, &[1]), Limits { listed: true, adding: true });
        assert_eq!(marks.sending(4, &[1]), Limits { listed: true, adding: false });
        assert_eq!(marks.taking(1, &[]), Limits::default());
        assert_eq!(marks.sending(5, &[1, 5]), Limits::default(), "it is in sync");
        assert!(marks.any());
        assert!(!Marks::of((1, 1), (&list, &none), &Arc::from([])).any());
    }
}
