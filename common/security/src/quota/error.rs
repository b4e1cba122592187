//! [`QuotaError`].

use super::{EntityType, Kind};

/// Error for an invalid quota entity, filter or change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QuotaError {
    /// An entity without parts.
    #[error("The entity is empty: name a user, a client-id, both, or an ip.")]
    EmptyEntity,
    /// An unknown entity type.
    #[error("{0:?} is not an entity type: there are user, client-id and ip.")]
    UnknownType(String),
    /// Two parts of one type.
    #[error("The entity type {0} appears twice.")]
    TypeTwice(EntityType),
    /// An empty name.
    #[error("The name of the {0} is empty.")]
    EmptyName(EntityType),
    /// A name too long for a request header.
    #[error("The name of the {0} is longer than 32767 bytes.")]
    LongName(EntityType),
    /// An address combined with a user or client id.
    #[error("An ip cannot be combined with a user or a client-id.")]
    AddressCombined,
    /// The value is not an IP address.
    #[error("{0:?} is not an IP address.")]
    NotAnAddress(String),
    /// A match type that is unknown or inconsistent with its name.
    #[error("The match type {0} is invalid here: 0 needs a name, 1 and 2 take none.")]
    MatchType(i8),
    /// A quota key that is unknown or invalid for the entity.
    #[error("{0:?} is not a quota that this entity can have.")]
    UnknownKey(String),
    /// Two changes of one quota.
    #[error("The quota {0:?} appears twice.")]
    KeyTwice(String),
    /// A value that is not positive and finite.
    #[error("The quota {0} must be a finite number greater than 0.")]
    NotPositive(Kind),
    /// A fractional or oversized value for an integer quota.
    #[error("The quota {0} must be a whole number up to {1}.")]
    NotWhole(Kind, i64),
    /// Two changes of one entity.
    #[error("The entity appears twice in the request.")]
    EntityTwice,
    /// The cluster has reached its limit of entities.
    #[error("No more than {0} entities can have quotas.")]
    TooMany(usize),
}
