//! [`QuotaError`].

use super::{EntityType, Kind};

/// Why an entity, a filter or a change of quotas is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QuotaError {
    /// An entity without parts.
    #[error("The entity is empty: name a user, a client-id, both, or an ip.")]
    EmptyEntity,
    /// None of the three types.
    #[error("{0:?} is not an entity type: there are user, client-id and ip.")]
    UnknownType(String),
    /// Two parts of one type.
    #[error("The entity type {0} appears twice.")]
    TypeTwice(EntityType),
    /// A name without characters.
    #[error("The name of the {0} is empty.")]
    EmptyName(EntityType),
    /// A name that no request can have.
    #[error("The name of the {0} is longer than 32767 bytes.")]
    LongName(EntityType),
    /// An address beside a user or a client id.
    #[error("An ip cannot be combined with a user or a client-id.")]
    AddressCombined,
    /// A host name, or any other text.
    #[error("{0:?} is not an IP address.")]
    NotAnAddress(String),
    /// A match type that does not exist, or does not fit the name beside it.
    #[error("The match type {0} is invalid here: 0 needs a name, 1 and 2 take none.")]
    MatchType(i8),
    /// No such quota, or not for such an entity.
    #[error("{0:?} is not a quota that this entity can have.")]
    UnknownKey(String),
    /// Two changes of one quota.
    #[error("The quota {0:?} appears twice.")]
    KeyTwice(String),
    /// Zero or less, infinite, or no number.
    #[error("The quota {0} must be a finite number greater than 0.")]
    NotPositive(Kind),
    /// A fraction, or too much, of what is counted in whole numbers.
    #[error("The quota {0} must be a whole number up to {1}.")]
    NotWhole(Kind, i64),
    /// Two changes of one entity.
    #[error("The entity appears twice in the request.")]
    EntityTwice,
    /// The cluster has as many entities as it may have.
    #[error("No more than {0} entities can have quotas.")]
    TooMany(usize),
}
