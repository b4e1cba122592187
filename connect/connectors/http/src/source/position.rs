//! The source offset of an entity.

use connect_api::{ConnectError, OffsetMap};
use serde_json::Value as Json;

const ENTITY: &str = "entity";
const OFFSET: &str = "offset";
const DELIVERED: &str = "delivered";

/// A page, and how much of it has been delivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Position {
    /// The value of `${offset}`, or the path and query of a link.
    pub(super) offset: String,
    /// A checksum of the page's leading records that were delivered. Unlike a count, it cannot skip
    /// a new record if the page changes.
    pub(super) delivered: Option<String>,
}

impl Position {
    pub(super) fn start_of(offset: String) -> Self {
        Self { offset, delivered: None }
    }

    pub(super) fn parse(map: &OffsetMap) -> Result<Self, ConnectError> {
        let offset = match map.get(OFFSET) {
            Some(Json::String(text)) => text.clone(),
            Some(Json::Number(number)) => number.to_string(),
            _ => return Err(ConnectError::fatal(r#"an offset must look like {"offset":"42"}"#)),
        };
        Ok(Self { offset, delivered: map.get(DELIVERED).and_then(Json::as_str).map(str::to_owned) })
    }

    pub(super) fn to_map(&self) -> OffsetMap {
        let mut map = OffsetMap::from_iter([(OFFSET.to_owned(), self.offset.as_str().into())]);
        map.extend(self.delivered.as_deref().map(|sum| (DELIVERED.to_owned(), sum.into())));
        map
    }
}

pub(super) fn partition(entity: &str) -> OffsetMap {
    OffsetMap::from_iter([(ENTITY.to_owned(), entity.into())])
}

pub(super) fn check_partition(map: &OffsetMap) -> Result<(), ConnectError> {
    if map.len() == 1 && map.get(ENTITY).is_some_and(Json::is_string) {
        return Ok(());
    }
    Err(ConnectError::fatal(r#"a partition must look like {"entity":"orders"}"#))
}
