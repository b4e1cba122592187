//! Errors in config values.

use security::principal::PrincipalError;

/// The constraint that a config value violates.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(crate) enum ValueError {
    #[error("Expected value to be either true or false")]
    NotBoolean,
    #[error("Not a number of type {0}")]
    NotNumber(&'static str),
    #[error("Value must be at least {low} (and no more than {high})")]
    BelowRange { low: i64, high: i64 },
    #[error("Value must be no more than {high} (and at least {low})")]
    AboveRange { low: i64, high: i64 },
    #[error("Value must be at least {0}")]
    BelowMinimum(i64),
    #[error("Value must be between 1 and 9 or equal to -1")]
    GzipLevel,
    #[error("Value must be between {low} and {high}")]
    NotBetween { low: f64, high: f64 },
    #[error("Value must be a number")]
    Nan,
    #[error("String must be one of: {}", .0.join(", "))]
    NotOneOf(&'static [&'static str]),
    #[error("String must be one of (case insensitive): {}", .0.join(", "))]
    NotOneOfAnyCase(&'static [&'static str]),
    #[error("`{item}` is not one of the allowed items: {}", .names.join(", "))]
    UnknownItem { item: String, names: &'static [&'static str] },
    #[error("String must be non-empty")]
    Empty,
    #[error("must be the literal '*' or a list of replicas in the form [partitionId]:[brokerId],…")]
    ThrottledReplicas,
    #[error("must be a list in the form [host]:[number],[host]:[number],…")]
    HostCounts,
    #[error("List items must not be empty")]
    EmptyItem,
    #[error(
        "secrets are not kept in the metadata: set it in the broker's properties file; key and trust store files are read again when they change"
    )]
    Secret,
    #[error("set it in the broker's properties file, and restart the broker")]
    RequiresRestart,
    #[error("Tiered Storage functionality is disabled in the broker: set archive.url")]
    TieredStorage,
    #[error("must not be 0: use -1 to keep records indefinitely")]
    ZeroRetention,
    #[error("only {known} is known")]
    UnknownClass { known: &'static str },
    #[error("only RackAwareReplicaSelector and LeaderSelector are known")]
    UnknownSelector,
    #[error(transparent)]
    Principal(#[from] PrincipalError),
    #[error("must be earliest, latest, or by_duration: and an ISO 8601 duration such as PT1H")]
    OffsetReset,
    #[error("must be a valid topic name that does not start with __")]
    DeadLetterTopic,
    #[error("it is below {name} ({min})")]
    BelowLimit { name: String, min: i64 },
    #[error("it is above {name} ({max})")]
    AboveLimit { name: String, max: i64 },
}
