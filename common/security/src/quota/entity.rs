//! [`Entity`]: the subject of a quota.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;

use super::QuotaError;

/// The longest client id that a request's header can hold.
const MAX_NAME_BYTES: usize = i16::MAX as usize;

/// Type of a quota entity component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum EntityType {
    /// The name of a principal.
    User,
    /// The client id.
    ClientId,
    /// The address that a client connects from.
    Ip,
}

/// An entity name, or `None` for the default, which covers names without a specific quota.
pub type Name = Option<String>;

/// A user, a client id, both, or an address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entity(BTreeMap<EntityType, Name>);

impl EntityType {
    /// Returns Kafka's name for the type.
    pub fn name(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::ClientId => "client-id",
            Self::Ip => "ip",
        }
    }

    pub(super) fn named(name: &str) -> Result<Self, QuotaError> {
        let entity_type =
            [Self::User, Self::ClientId, Self::Ip].into_iter().find(|t| t.name() == name);
        entity_type.ok_or_else(|| QuotaError::UnknownType(name.to_owned()))
    }

    /// Normalizes a name, so that each address has one representation.
    pub(super) fn canonical(self, name: &str) -> Result<String, QuotaError> {
        match self {
            _ if name.is_empty() => Err(QuotaError::EmptyName(self)),
            _ if name.len() > MAX_NAME_BYTES => Err(QuotaError::LongName(self)),
            Self::Ip => match name.parse::<IpAddr>() {
                Ok(ip) => Ok(ip.to_canonical().to_string()),
                Err(_) => Err(QuotaError::NotAnAddress(name.to_owned())),
            },
            Self::User | Self::ClientId => Ok(name.to_owned()),
        }
    }
}

impl fmt::Display for EntityType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Indexes components by type and validates their combination.
pub(super) fn by_type<T>(
    parts: impl Iterator<Item = Result<(EntityType, T), QuotaError>>,
) -> Result<BTreeMap<EntityType, T>, QuotaError> {
    let mut components = BTreeMap::new();
    for part in parts {
        let (entity_type, value) = part?;
        if components.insert(entity_type, value).is_some() {
            return Err(QuotaError::TypeTwice(entity_type));
        }
    }
    if components.len() > 1 && components.contains_key(&EntityType::Ip) {
        return Err(QuotaError::AddressCombined);
    }
    Ok(components)
}

impl Entity {
    /// Creates the entity for a user with any client id.
    pub fn user(name: &str) -> Self {
        Self(BTreeMap::from([(EntityType::User, Some(name.to_owned()))]))
    }

    /// Creates an entity from protocol (type, name) pairs.
    pub fn from_parts<'a>(
        parts: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    ) -> Result<Self, QuotaError> {
        let parts = by_type(parts.into_iter().map(|(entity_type, name)| {
            let entity_type = EntityType::named(entity_type)?;
            Ok((entity_type, name.map(|name| entity_type.canonical(name)).transpose()?))
        }))?;
        if parts.is_empty() { Err(QuotaError::EmptyEntity) } else { Ok(Self(parts)) }
    }

    /// Returns the protocol (type, name) pairs.
    pub fn parts(&self) -> impl ExactSizeIterator<Item = (&str, Option<&str>)> {
        self.0.iter().map(|(entity_type, name)| (entity_type.name(), name.as_deref()))
    }

    /// Returns the component of this type, if any.
    pub fn part(&self, entity_type: EntityType) -> Option<&Name> {
        self.0.get(&entity_type)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_entities_with_cause() {
        let error = |parts: &[(&str, Option<&str>)]| Entity::from_parts(parts.to_vec()).err();
        assert_eq!(error(&[]), Some(QuotaError::EmptyEntity));
        assert_eq!(error(&[("group", None)]), Some(QuotaError::UnknownType("group".into())));
        assert_eq!(error(&[("user", Some(""))]), Some(QuotaError::EmptyName(EntityType::User)));
        assert_eq!(error(&[("ip", None), ("user", None)]), Some(QuotaError::AddressCombined));
        assert_eq!(error(&[("ip", Some("a b"))]), Some(QuotaError::NotAnAddress("a b".into())));
        assert_eq!(error(&[("ip", None); 2]), Some(QuotaError::TypeTwice(EntityType::Ip)));
        assert_eq!(error(&[("client-id", None), ("user", Some("a"))]), None);
    }

    #[test]
    fn normalizes_addresses() {
        let ip = |name| Entity::from_parts([("ip", Some(name))]).unwrap();
        assert_eq!(ip("0:0:0:0:0:0:0:1"), ip("::1"));
        assert_eq!(ip("::ffff:192.0.2.1"), ip("192.0.2.1"));
    }
}
