//! Reasons why a partition cannot move.
//!
//! The messages have no volatile numbers, because the operator copies them into a status and each
//! change triggers a reconcile.

use thiserror::Error;

/// The reason that no broker can take a replica.
#[derive(Debug, Error)]
pub(super) enum MoveError {
    #[error("no other broker can take it: {0}")]
    NoSpace(SpaceError),
    #[error(
        "it has {replicas} replicas and {brokers} brokers would be left; add brokers, or lower its \
         replication factor"
    )]
    TooFewBrokersLeft { replicas: usize, brokers: usize },
    #[error(
        "{factor} replicas need {factor} brokers and there are {brokers}; add brokers, or ask for \
         fewer replicas"
    )]
    FactorTooHigh { factor: usize, brokers: usize },
}

/// The reason that a broker's disk cannot take a replica.
#[derive(Debug, Error)]
pub(super) enum SpaceError {
    #[error("broker {0} did not report its free disk space")]
    Unreported(i32),
    #[error(
        "the disk of broker {id} would have less free than the headroom of {mib} MiB; enlarge the \
         volumes, add brokers, or shorten retention"
    )]
    BelowHeadroom { id: i32, mib: u64 },
}
