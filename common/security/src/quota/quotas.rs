//! [`Quotas`]: all quotas of a cluster, and which of them applies to a client.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::{Entity, EntityType, Kind, Limits, Name};

/// All quotas of a cluster.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Quotas {
    entities: BTreeMap<Entity, Limits>,
    /// Index by user and client id for allocation-free lookups.
    clients: Level<Level<Limits>>,
    addresses: Level<Limits>,
}

/// The quota that applies to a client.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Quota<'a> {
    /// Limit per second.
    pub limit: f64,
    /// Clients with the same owner share it.
    pub owner: Owner<'a>,
}

/// Key of the clients that share a quota.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Owner<'a> {
    pub(super) user: Option<&'a str>,
    pub(super) client_id: Option<&'a str>,
    pub(super) ip: Option<IpAddr>,
}

/// Entities by one of their parts.
#[derive(Debug, Clone, Default, PartialEq)]
struct Level<T> {
    named: BTreeMap<String, T>,
    default: T,
    /// Entities without this part.
    absent: T,
}

impl<T: Default + PartialEq> Level<T> {
    fn change(&mut self, part: Option<&Name>, change: impl FnOnce(&mut T)) {
        match part {
            None => change(&mut self.absent),
            Some(None) => change(&mut self.default),
            Some(Some(name)) => {
                let value = self.named.entry(name.clone()).or_default();
                change(value);
                if *value == T::default() {
                    self.named.remove(name);
                }
            }
        }
    }

    /// Yields the entries for `name` by precedence, with the name if the entity has this component.
    fn lookup<'a>(&self, name: &'a str) -> impl Iterator<Item = (Option<&'a str>, &T)> {
        let named = self.named.get(name).map(|value| (Some(name), value));
        named.into_iter().chain([(Some(name), &self.default), (None, &self.absent)])
    }
}

impl Quotas {
    /// Replaces the quotas of an entity.
    pub fn set(&mut self, entity: Entity, limits: Limits) {
        let set = |old: &mut Limits| *old = limits;
        match entity.part(EntityType::Ip) {
            Some(address) => self.addresses.change(Some(address), set),
            None => self.clients.change(entity.part(EntityType::User), |by_client_id| {
                by_client_id.change(entity.part(EntityType::ClientId), set);
            }),
        }
        if limits.is_empty() {
            self.entities.remove(&entity);
        } else {
            self.entities.insert(entity, limits);
        }
    }

    /// Returns the entities that have a quota.
    pub fn entities(&self) -> &BTreeMap<Entity, Limits> {
        &self.entities
    }

    /// Returns whether any user or client id has a quota.
    pub fn has_any_for_clients(&self) -> bool {
        self.clients != Level::default()
    }

    /// Returns the most specific quota of a kind for a user and client id.
    pub fn of_client<'a>(
        &self,
        kind: Kind,
        user: &'a str,
        client_id: &'a str,
    ) -> Option<Quota<'a>> {
        self.clients.lookup(user).find_map(|(user, by_client_id)| {
            by_client_id.lookup(client_id).find_map(|(client_id, limits)| {
                Some(Quota { limit: limits.get(kind)?, owner: Owner { user, client_id, ip: None } })
            })
        })
    }

    /// Returns the connection rate quota of an address.
    pub fn of_address(&self, ip: IpAddr) -> Option<Quota<'static>> {
        let ip = ip.to_canonical();
        let name = ip.to_string();
        let limit =
            self.addresses.lookup(&name).find_map(|(_, limits)| limits.get(Kind::Connection))?;
        Some(Quota { limit, owner: Owner { ip: Some(ip), ..Owner::default() } })
    }
}

#[cfg(test)]
mod tests;
