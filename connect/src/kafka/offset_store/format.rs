//! Kafka's offset record format: key `["<connector>",{partition}]`, value `{offset}` or a
//! tombstone.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::Offsets;
use crate::api::{OffsetMap, canonical};
use crate::kafka::LogRecord;

pub(super) fn encode(
    connector: &str,
    partition: OffsetMap,
    offset: Option<OffsetMap>,
) -> (String, Option<String>) {
    (
        json!([connector, partition]).to_string(),
        offset.map(|offset| Json::Object(offset).to_string()),
    )
}

/// Applies a record. Returns `false` and keeps the previous offset if it is malformed.
pub(super) fn apply(offsets: &mut BTreeMap<String, Offsets>, record: &LogRecord) -> bool {
    let Some((connector, partition)) = record.key.as_deref().and_then(parse_key) else {
        tracing::warn!("a record of the offset topic is not in Kafka's format; skipping it");
        return false;
    };
    let name = canonical(&partition);
    match record.value.as_deref().map(serde_json::from_slice) {
        Some(Ok(Json::Object(offset))) => {
            offsets.entry(connector).or_default().insert(name, (partition, offset));
        }
        // A JSON null is equivalent to a tombstone, as in Kafka.
        None | Some(Ok(Json::Null)) => {
            offsets.entry(connector).or_default().remove(&name);
        }
        Some(_) => {
            tracing::warn!(
                connector,
                partition = name,
                "an offset cannot be read; keeping the previous one"
            );
            return false;
        }
    }
    true
}

fn parse_key(key: &[u8]) -> Option<(String, OffsetMap)> {
    match serde_json::from_slice(key).ok()? {
        Json::Array(parts) => match <[Json; 2]>::try_from(parts).ok()? {
            [Json::String(connector), Json::Object(partition)] => Some((connector, partition)),
            _ => None,
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn record(key: &'static str, value: Option<&'static str>) -> LogRecord {
        LogRecord {
            key: Some(Bytes::from_static(key.as_bytes())),
            value: value.map(|value| Bytes::from_static(value.as_bytes())),
        }
    }

    #[test]
    fn last_offset_wins_regardless_of_key_order() {
        let mut offsets = BTreeMap::new();
        for (record, is_readable) in [
            (record(r#"["a",{"x":1,"y":2}]"#, Some(r#"{"position":1}"#)), true),
            (record(r#"["a",{"y":2,"x":1}]"#, Some(r#"{"position":2}"#)), true),
            (record(r#"["b",{"filename":"f"}]"#, Some(r#"{"position":3}"#)), true),
            (record(r#"["b",{"filename":"f"}]"#, None), true),
            (record(r#"["a",{"x":1,"y":2}]"#, Some("torn")), false),
            (record(r#"["a",{"x":1,"y":2}]"#, Some("3")), false),
            (record("nonsense", Some("{}")), false),
            (record(r#"["c"]"#, Some("{}")), false),
        ] {
            assert_eq!(apply(&mut offsets, &record), is_readable, "{record:?}");
        }
        assert_eq!(offsets["a"].len(), 1);
        assert_eq!(offsets["a"].values().next().unwrap().1["position"], 2);
        assert!(offsets["b"].is_empty());
        assert!(!offsets.contains_key("c"));
    }
}
