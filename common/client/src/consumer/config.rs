//! [`ConsumerConfig`].

/// Where to begin when a partition has no position: nothing was committed, or the offset no longer exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoOffsetReset {
    /// At the first offset that exists.
    Earliest,
    /// At the end. Where the coordinator assigns, a topic that was made after the consumer had subscribed to it is read from its first
    /// offset.
    Latest,
    /// Nowhere: `poll` reports it.
    None,
}

/// Which records of transactions are seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// All.
    ReadUncommitted,
    /// Those of committed transactions.
    ReadCommitted,
}

impl Isolation {
    pub(crate) fn code(self) -> i8 {
        match self {
            Self::ReadUncommitted => 0,
            Self::ReadCommitted => 1,
        }
    }
}

/// How partitions are spread over a group's members; both as Kafka's Java consumer does. Where the coordinator assigns, these are its
/// `range` and `uniform`. [`AssignmentStrategy`] has more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assignor {
    /// Topic by topic, contiguous ranges: equal partitions of topics go to the same member.
    Range,
    /// All partitions of all topics in turn.
    RoundRobin,
}

/// How partitions are spread over a group's members, for [`Consumer::with_strategy`]. It can be parsed from values of Kafka's key
/// `partition.assignment.strategy`.
///
/// [`Consumer::with_strategy`]: crate::Consumer::with_strategy
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum AssignmentStrategy {
    /// As [`Assignor::Range`].
    Range,
    /// As [`Assignor::Range`], and the group can use nothing else: for members that need equal partitions of topics together.
    OnlyRange,
    /// As [`Assignor::RoundRobin`].
    RoundRobin,
    /// As many partitions to each member as to the others, and as few moves as possible. In a rebalance only partitions that move are
    /// given up, and the others are read on (KIP-429), unless there is a [`RebalanceListener`] that does not
    /// [keep](RebalanceListener::keeps_partitions) them. All other members of the group must offer this assignor: those of this
    /// client do under each strategy, but those of its first release do not.
    ///
    /// [`RebalanceListener`]: crate::RebalanceListener
    /// [`RebalanceListener::keeps_partitions`]: crate::RebalanceListener::keeps_partitions
    CooperativeSticky,
}

impl From<Assignor> for AssignmentStrategy {
    fn from(assignor: Assignor) -> Self {
        match assignor {
            Assignor::Range => Self::Range,
            Assignor::RoundRobin => Self::RoundRobin,
        }
    }
}

/// The package of Kafka's assignors.
const KAFKAS_ASSIGNORS: &str = "org.apache.kafka.clients.consumer.";

/// A value of Kafka's `partition.assignment.strategy` that this client cannot follow.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "no assignor is known for {0:?}: use range, roundrobin or cooperative-sticky, or their class \
     names; only cooperative-sticky can be combined with another one"
)]
pub struct UnknownStrategy(String);

/// Reads the names of assignors or of Kafka's classes, separated by commas. `range,cooperative-sticky`, the default of Kafka's
/// consumers, is [`AssignmentStrategy::Range`], which offers both: partitions are kept in a rebalance only where nothing else is named.
impl std::str::FromStr for AssignmentStrategy {
    type Err = UnknownStrategy;

    fn from_str(value: &str) -> Result<Self, UnknownStrategy> {
        let unknown = || UnknownStrategy(value.to_owned());
        let mut chosen = None;
        for name in value.split(',').map(str::trim) {
            let found = match name.strip_prefix(KAFKAS_ASSIGNORS).unwrap_or(name) {
                "range" | "RangeAssignor" => Self::Range,
                "roundrobin" | "RoundRobinAssignor" => Self::RoundRobin,
                "cooperative-sticky" | "CooperativeStickyAssignor" => Self::CooperativeSticky,
                _ => return Err(unknown()),
            };
            chosen = match chosen {
                None | Some(Self::CooperativeSticky) => Some(found),
                Some(_) if found == Self::CooperativeSticky => chosen,
                Some(other) if found == other => chosen,
                Some(_) => return Err(unknown()),
            };
        }
        chosen.ok_or_else(unknown)
    }
}

/// Settings of a consumer; the defaults are those of Kafka's Java consumer, but for `auto_commit_interval_ms` (off).
#[derive(Debug, Clone)]
pub struct ConsumerConfig {
    /// The group, for `subscribe` and for committed offsets.
    pub group_id: Option<String>,
    /// A name that survives restarts (static membership, KIP-345).
    pub group_instance_id: Option<String>,
    /// Default [`AutoOffsetReset::Latest`].
    pub auto_offset_reset: AutoOffsetReset,
    /// Default [`Isolation::ReadUncommitted`].
    pub isolation: Isolation,
    /// Default [`Assignor::Range`].
    pub assignor: Assignor,
    /// Most records that one `poll` gives. Default 500.
    pub max_poll_records: usize,
    /// A member that does not poll for this long leaves the group. Default 300 000.
    pub max_poll_interval_ms: u32,
    /// The coordinator drops a member that it has not heard of for this long. Default 45 000.
    pub session_timeout_ms: u32,
    /// Default 3 000.
    pub heartbeat_interval_ms: u32,
    /// Longest wait of the broker for `fetch_min_bytes`. Default 500.
    pub fetch_max_wait_ms: u32,
    /// The broker answers a fetch when it has so many bytes. Default 1.
    pub fetch_min_bytes: u32,
    /// Most bytes of one fetch. Default 50 MiB.
    pub fetch_max_bytes: u32,
    /// Most bytes of one partition in one fetch; twice as many are kept in memory for it. Default 1 MiB.
    pub max_partition_fetch_bytes: u32,
    /// Commit the positions of what `poll` gave, so often and before partitions are given up. Default `None`: never.
    pub auto_commit_interval_ms: Option<u32>,
    /// Compare each batch's checksum. Default true.
    pub check_crcs: bool,
}

impl ConsumerConfig {
    /// Whether something is set that counts under the classic group protocol only. Under the new one the group's own
    /// `consumer.session.timeout.ms` and `consumer.heartbeat.interval.ms` count, and a static member that has crashed gets its place
    /// back when its session is over, not when it joins again.
    pub(super) fn needs_classic_protocol(&self) -> bool {
        let default = Self::default();
        self.group_instance_id.is_some()
            || self.session_timeout_ms != default.session_timeout_ms
            || self.heartbeat_interval_ms != default.heartbeat_interval_ms
    }
}

impl Default for ConsumerConfig {
    fn default() -> Self {
        Self {
            group_id: None,
            group_instance_id: None,
            auto_offset_reset: AutoOffsetReset::Latest,
            isolation: Isolation::ReadUncommitted,
            assignor: Assignor::Range,
            max_poll_records: 500,
            max_poll_interval_ms: 300_000,
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 3_000,
            fetch_max_wait_ms: 500,
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 * 1024 * 1024,
            max_partition_fetch_bytes: 1024 * 1024,
            auto_commit_interval_ms: None,
            check_crcs: true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignors_are_named_as_in_kafka() {
        let (range, sticky) =
            (Ok(AssignmentStrategy::Range), Ok(AssignmentStrategy::CooperativeSticky));
        let class = |name| format!("org.apache.kafka.clients.consumer.{name}Assignor");
        let both = format!("{}, {}", class("Range"), class("CooperativeSticky"));
        assert_eq!(both.parse(), range);
        assert_eq!("cooperative-sticky,range".parse(), range);
        assert_eq!(class("CooperativeSticky").parse(), sticky);
        assert_eq!("cooperative-sticky".parse(), sticky);
        assert_eq!(class("RoundRobin").parse(), Ok(AssignmentStrategy::RoundRobin));
        for unknown in ["", "range,roundrobin", "sticky", "range,", "com.example.RangeAssignor"] {
            let refused: Result<AssignmentStrategy, _> = unknown.parse();
            assert_eq!(refused, Err(UnknownStrategy(unknown.to_owned())));
        }
    }

    #[test]
    fn what_is_set_keeps_its_meaning() {
        let default = ConsumerConfig::default;
        let group_id = Some("g".to_owned());
        let table = [
            (ConsumerConfig { group_id, max_poll_interval_ms: 1, ..default() }, false),
            (ConsumerConfig { group_instance_id: Some("1".to_owned()), ..default() }, true),
            (ConsumerConfig { session_timeout_ms: 10_000, ..default() }, true),
            (ConsumerConfig { heartbeat_interval_ms: 100, ..default() }, true),
        ];
        for (config, needed) in table {
            assert_eq!(config.needs_classic_protocol(), needed, "{config:?}");
        }
    }
}
