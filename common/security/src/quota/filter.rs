//! [`Filter`]: which entities DescribeClientQuotas asks for.

use std::collections::BTreeMap;

use super::entity::by_type;
use super::{Entity, EntityType, QuotaError};

const EXACT: i8 = 0;
const DEFAULT: i8 = 1;
const ANY: i8 = 2;

/// Condition on one entity component.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Match {
    /// This name.
    Exact(String),
    /// The default.
    Default,
    /// Any name, or the default.
    Any,
}

/// Selects entities. The default selects all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    components: BTreeMap<EntityType, Match>,
    is_strict: bool,
}

impl Filter {
    /// Selects this entity alone.
    pub fn exactly(entity: &Entity) -> Self {
        let types = [EntityType::User, EntityType::ClientId, EntityType::Ip];
        let components = types.into_iter().filter_map(|entity_type| {
            let name = entity.part(entity_type)?.clone();
            Some((entity_type, name.map_or(Match::Default, Match::Exact)))
        });
        Self { components: components.collect(), is_strict: true }
    }

    /// Creates a filter from protocol components. A strict filter excludes entities with other
    /// components.
    pub fn from_components<'a>(
        components: impl IntoIterator<Item = (&'a str, i8, Option<&'a str>)>,
        is_strict: bool,
    ) -> Result<Self, QuotaError> {
        let components = by_type(components.into_iter().map(|(entity_type, match_type, name)| {
            let entity_type = EntityType::named(entity_type)?;
            let condition = match (match_type, name) {
                // An invalid name matches nothing.
                (EXACT, Some(name)) => {
                    Match::Exact(entity_type.canonical(name).unwrap_or_else(|_| name.to_owned()))
                }
                (DEFAULT, None) => Match::Default,
                (ANY, None) => Match::Any,
                _ => return Err(QuotaError::MatchType(match_type)),
            };
            Ok((entity_type, condition))
        }))?;
        Ok(Self { components, is_strict })
    }

    /// Returns the protocol (entity type, match type, name) components.
    pub fn components(&self) -> impl Iterator<Item = (&str, i8, Option<&str>)> {
        self.components.iter().map(|(entity_type, condition)| match condition {
            Match::Exact(name) => (entity_type.name(), EXACT, Some(name.as_str())),
            Match::Default => (entity_type.name(), DEFAULT, None),
            Match::Any => (entity_type.name(), ANY, None),
        })
    }

    /// Returns whether entities with other components are excluded.
    pub fn is_strict(&self) -> bool {
        self.is_strict
    }

    /// Returns whether `entity` matches.
    pub fn matches(&self, entity: &Entity) -> bool {
        let is_match = |(entity_type, condition): (&EntityType, &Match)| {
            entity.part(*entity_type).is_some_and(|name| match condition {
                Match::Exact(condition) => name.as_ref() == Some(condition),
                Match::Default => name.is_none(),
                Match::Any => true,
            })
        };
        (!self.is_strict || entity.parts().len() == self.components.len())
            && self.components.iter().all(is_match)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_select_as_in_kafka() {
        let entities = [
            Entity::user("a"),
            Entity::from_parts([("user", None)]).unwrap(),
            Entity::from_parts([("user", Some("a")), ("client-id", None)]).unwrap(),
            Entity::from_parts([("ip", Some("::1"))]).unwrap(),
        ];
        let selected = |components: &[(&str, i8, Option<&str>)], is_strict| {
            let filter = Filter::from_components(components.to_vec(), is_strict).unwrap();
            entities.each_ref().map(|entity| u8::from(filter.matches(entity)))
        };
        assert_eq!(selected(&[], false), [1, 1, 1, 1]);
        assert_eq!(selected(&[], true), [0, 0, 0, 0]);
        assert_eq!(selected(&[("user", EXACT, Some("a"))], false), [1, 0, 1, 0]);
        assert_eq!(selected(&[("user", EXACT, Some("a"))], true), [1, 0, 0, 0]);
        assert_eq!(selected(&[("user", DEFAULT, None)], false), [0, 1, 0, 0]);
        assert_eq!(selected(&[("user", ANY, None)], true), [1, 1, 0, 0]);
        assert_eq!(selected(&[("ip", EXACT, Some("0::1"))], true), [0, 0, 0, 1]);
        for entity in &entities {
            let filter = Filter::exactly(entity);
            assert!(entities.iter().all(|other| filter.matches(other) == (other == entity)));
            assert_eq!(Filter::from_components(filter.components(), true).as_ref(), Ok(&filter));
        }
    }

    #[test]
    fn rejects_match_type_inconsistent_with_name() {
        for (match_type, name) in [(EXACT, None), (DEFAULT, Some("a")), (ANY, Some("a")), (3, None)]
        {
            let filter = Filter::from_components([("user", match_type, name)], false);
            assert_eq!(filter, Err(QuotaError::MatchType(match_type)));
        }
    }
}
