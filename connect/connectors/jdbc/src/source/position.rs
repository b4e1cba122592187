//! Read positions, and their source partitions and offsets in Confluent's format.

use connect_api::{ConnectError, OffsetMap, OffsetReader};
use serde_json::Value as Json;

use crate::cell::Cell;
use crate::table::TableName;
use crate::time::{SECOND_US, Zone};

const INCREMENTING: &str = "incrementing";
const TIMESTAMP_MS: &str = "timestamp";
/// The whole fraction of the second, of which the milliseconds have a part.
const NANOS: &str = "timestamp_nanos";

/// All rows up to this one have been read. Without a timestamp and a number, it is before the
/// first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    /// A wall clock or an instant.
    pub(super) timestamp: Option<Cell>,
    pub(super) number: Option<i64>,
}

impl Position {
    fn read(offset: &OffsetMap) -> Result<Position, ConnectError> {
        let integer = |key: &str| match offset.get(key) {
            None | Some(Json::Null) => Ok(None),
            Some(value) => {
                value.as_i64().or_else(|| value.as_str()?.trim().parse().ok()).map(Some).ok_or_else(
                    || {
                        ConnectError::fatal(format!(
                            "the \"{key}\" of an offset must be a whole number, not {value}"
                        ))
                    },
                )
            }
        };
        let nanos = integer(NANOS)?.filter(|nanos| (0..1_000_000_000).contains(nanos));
        let us = |ms: i64| match nanos {
            Some(nanos) => {
                ms.div_euclid(1000).saturating_mul(SECOND_US).saturating_add(nanos / 1000)
            }
            None => ms.saturating_mul(1000),
        };
        Ok(Position {
            timestamp: integer(TIMESTAMP_MS)?.map(us).map(Cell::Instant),
            number: integer(INCREMENTING)?,
        })
    }

    pub(super) fn offset(&self, zone: &Zone) -> OffsetMap {
        let mut offset = OffsetMap::new();
        if let Some(us) = self.timestamp.as_ref().and_then(|timestamp| zone.to_instant(timestamp)) {
            offset.insert(TIMESTAMP_MS.to_owned(), us.div_euclid(1000).into());
            offset.insert(NANOS.to_owned(), (us.rem_euclid(SECOND_US) * 1000).into());
        }
        offset.extend(self.number.map(|number| (INCREMENTING.to_owned(), number.into())));
        offset
    }
}

fn partition(pairs: &[(&str, &str)]) -> OffsetMap {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).into())).collect()
}

/// The partition of a table or of the query, and the position that Kafka has of it.
pub(super) fn stored(
    table: Option<&TableName>,
    database: Option<&str>,
    offsets: &dyn OffsetReader,
) -> Result<(OffsetMap, Position), ConnectError> {
    let table_partition = |name: &str| partition(&[("protocol", "1"), ("table", name)]);
    let source_partition = table.map_or_else(
        || partition(&[("query", "query")]),
        |table| table_partition(&table.to_string()),
    );
    // With some drivers for PostgreSQL the name begins with the database.
    let qualified = table
        .zip(database)
        .map(|(table, database)| table_partition(&format!("{database}.{table}")));
    let source_partition = qualified
        .filter(|qualified| offsets.offset(qualified).is_some())
        .unwrap_or(source_partition);
    // Early versions of Confluent's connector knew a table by its last name alone.
    let offset = offsets
        .offset(&source_partition)
        .or_else(|| offsets.offset(&partition(&[("table", table?.name())])));
    Ok((source_partition, Position::read(&offset.unwrap_or_default())?))
}

/// Validates a user-supplied offset.
pub(super) fn check(partition: &OffsetMap, offset: Option<&OffsetMap>) -> Result<(), ConnectError> {
    if !["table", "query"].iter().any(|key| partition.get(*key).is_some_and(Json::is_string)) {
        let forms = r#"{"protocol":"1","table":"schema.name"} or {"query":"query"}"#;
        return Err(ConnectError::fatal(format!("a partition of this connector is {forms}")));
    }
    let Some(offset) = offset else { return Ok(()) };
    if let Some(key) =
        offset.keys().find(|key| ![INCREMENTING, TIMESTAMP_MS, NANOS].contains(&key.as_str()))
    {
        let message = format!(
            "an offset has \"{INCREMENTING}\", \"{TIMESTAMP_MS}\" and \"{NANOS}\", not \"{key}\""
        );
        return Err(ConnectError::fatal(message));
    }
    Position::read(offset).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(text: &str) -> OffsetMap {
        serde_json::from_str(text).unwrap()
    }

    #[test]
    fn offsets_round_trip_including_before_epoch() {
        for (text, us) in [
            (
                r#"{"timestamp":1700000000123,"timestamp_nanos":123456000,"incrementing":7}"#,
                1_700_000_000_123_456,
            ),
            (r#"{"timestamp":-1,"timestamp_nanos":999999000}"#, -1),
        ] {
            let position = Position::read(&map(text)).unwrap();
            assert_eq!(position.timestamp, Some(Cell::Instant(us)));
            assert_eq!(position.offset(&Zone::parse("Asia/Tokyo").unwrap()), map(text));
        }
    }

    #[test]
    fn rejects_malformed_offsets() {
        let is_taken = |partition, offset| check(&map(partition), Some(&map(offset))).is_ok();
        assert!(is_taken(r#"{"query":"query"}"#, r#"{"incrementing":"3"}"#));
        assert!(!is_taken(r#"{"file":"a"}"#, r#"{"incrementing":3}"#));
        assert!(!is_taken(r#"{"table":"a"}"#, r#"{"id":3}"#));
        assert!(!is_taken(r#"{"table":"a"}"#, r#"{"timestamp":"noon"}"#));
    }
}
