//! Client settings, quoted in the report.

use crate::driver::Role;

/// Records per second per producer, unless a scenario states another rate.
pub(crate) const PER_SECOND: u32 = 100;
/// Quoted in the report.
pub(crate) const DELIVERY_TIMEOUT_MS: u32 = 60_000;
/// The only way for clients to detect a paused broker.
pub(crate) const REQUEST_TIMEOUT_MS: u32 = 3_000;
const SESSION_TIMEOUT_MS: u32 = 6_000;

/// The clients' delivery guarantees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guarantees {
    /// acks=all, idempotence, and transactions with `read_committed`.
    Full,
    /// Like `Full`, but defers transactions because the earlier release lacks them.
    TransactionsLater,
    /// Negative control: also reads aborted transactions.
    ReadUncommitted,
    /// Negative control: acks=1.
    OneAck,
    /// acks=all without idempotence: a negative control.
    NotIdempotent,
}

impl Guarantees {
    pub(super) fn settings(self) -> [String; 2] {
        let (acks, idempotence) = match self {
            Self::Full | Self::TransactionsLater | Self::ReadUncommitted => ("all", true),
            Self::OneAck => ("1", false),
            Self::NotIdempotent => ("all", false),
        };
        [format!("acks={acks}"), format!("enable.idempotence={idempotence}")]
    }

    /// Returns the reader of transactional output, if there is any.
    pub(super) fn follower(self) -> Option<Role> {
        match self {
            Self::Full => Some(Role::Follow),
            Self::ReadUncommitted => Some(Role::FollowUncommitted),
            Self::TransactionsLater | Self::OneAck | Self::NotIdempotent => None,
        }
    }
}

pub(super) fn librdkafka_produces() -> Vec<String> {
    vec![
        format!("delivery.timeout.ms={DELIVERY_TIMEOUT_MS}"),
        format!("request.timeout.ms={REQUEST_TIMEOUT_MS}"),
        format!("socket.timeout.ms={REQUEST_TIMEOUT_MS}"),
        "socket.connection.setup.timeout.ms=2000".into(),
        "reconnect.backoff.max.ms=1000".into(),
        "linger.ms=5".into(),
    ]
}

pub(super) fn java_produces() -> Vec<String> {
    vec![
        format!("delivery.timeout.ms={DELIVERY_TIMEOUT_MS}"),
        format!("max.block.ms={DELIVERY_TIMEOUT_MS}"),
        format!("request.timeout.ms={REQUEST_TIMEOUT_MS}"),
        "socket.connection.setup.timeout.ms=2000".into(),
        "linger.ms=5".into(),
    ]
}

/// The oldest assignor, with which every client can share a group.
const ASSIGNOR: &str = "partition.assignment.strategy";

pub(super) fn librdkafka_consumes() -> Vec<String> {
    vec![
        format!("session.timeout.ms={SESSION_TIMEOUT_MS}"),
        "heartbeat.interval.ms=1000".into(),
        format!("{ASSIGNOR}=range"),
        format!("socket.timeout.ms={}", 2 * REQUEST_TIMEOUT_MS),
        "socket.connection.setup.timeout.ms=2000".into(),
        "reconnect.backoff.max.ms=1000".into(),
    ]
}

pub(super) fn java_consumes() -> Vec<String> {
    vec![
        format!("session.timeout.ms={SESSION_TIMEOUT_MS}"),
        "heartbeat.interval.ms=1000".into(),
        format!("{ASSIGNOR}=org.apache.kafka.clients.consumer.RangeAssignor"),
        format!("request.timeout.ms={}", 2 * REQUEST_TIMEOUT_MS),
        "socket.connection.setup.timeout.ms=2000".into(),
    ]
}

/// The clients' settings as the report quotes them.
pub(crate) fn quoted() -> String {
    format!(
        "Producers: `acks=all`, `enable.idempotence=true`, `delivery.timeout.ms={DELIVERY_TIMEOUT_MS}`, \
         `request.timeout.ms={REQUEST_TIMEOUT_MS}`, {PER_SECOND} records a second each. Consumers: one group, \
         `session.timeout.ms={SESSION_TIMEOUT_MS}`, offsets committed every 200 ms. Copiers: two, in one group with the new \
         protocol, each with up to four transactions a second, of which every fourth is aborted."
    )
}
