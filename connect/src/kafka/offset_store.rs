//! Source offsets in the offset topic, in Kafka's format: key `["<connector>",{partition}]`, value `{offset}`, null for
//! none any more.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Client, Producer};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use serde_json::{Value as Json, json};

use super::topic_log::{LogRecord, Reader, Save, StoreError, TopicLog};
use super::topics::TopicSpec;
use crate::api::{OffsetMap, OffsetReader, canonical};

/// The offsets of one connector: by the canonical form of the partition, the partition and its offset.
type Offsets = BTreeMap<String, (OffsetMap, OffsetMap)>;

/// All source offsets.
#[derive(Clone, Debug)]
pub struct OffsetStore {
    log: TopicLog,
    offsets: Arc<Mutex<BTreeMap<String, Offsets>>>,
}

impl OffsetStore {
    /// Reads the topic to its end.
    ///
    /// # Errors
    /// When the topic cannot be made or read.
    pub async fn start(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
    ) -> Result<OffsetStore, StoreError> {
        Self::start_counting(client, producer, spec, Counter::default()).await
    }

    /// As [`OffsetStore::start`]; `skipped` counts the records that cannot be read.
    pub(crate) async fn start_counting(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
        skipped: Counter,
    ) -> Result<OffsetStore, StoreError> {
        let offsets: Arc<Mutex<BTreeMap<String, Offsets>>> = Arc::default();
        let log =
            TopicLog::start(client, producer, spec, reader(Arc::clone(&offsets), skipped)).await?;
        Ok(OffsetStore { log, offsets })
    }

    /// A store without a topic, which begins with the records `saved`.
    pub(crate) fn local(
        name: &'static str,
        saved: Vec<LogRecord>,
        save: Save,
        skipped: Counter,
    ) -> OffsetStore {
        let mut known = BTreeMap::new();
        skipped.inc_by(saved.iter().filter(|record| !apply(&mut known, record)).count() as u64);
        let offsets = Arc::new(Mutex::new(known));
        let log = TopicLog::local(name, reader(Arc::clone(&offsets), skipped), Some(save));
        OffsetStore { log, offsets }
    }

    /// Waits until everything that was written before has been read.
    ///
    /// # Errors
    /// When the topic cannot be read.
    pub async fn refresh(&self) -> Result<(), StoreError> {
        self.log.read_to_end().await
    }

    /// Every partition of a connector with its offset.
    pub fn all(&self, connector: &str) -> Vec<(OffsetMap, OffsetMap)> {
        let offsets = self.offsets.lock();
        offsets.get(connector).map(|of| of.values().cloned().collect()).unwrap_or_default()
    }

    /// The offset of one partition.
    pub fn offset(&self, connector: &str, partition: &OffsetMap) -> Option<OffsetMap> {
        let offsets = self.offsets.lock();
        offsets.get(connector)?.get(&canonical(partition)).map(|(_, offset)| offset.clone())
    }

    /// Writes offsets, `None` to forget one, and waits until they are acknowledged and read back.
    ///
    /// # Errors
    /// When they could not be written.
    pub async fn write(
        &self,
        connector: &str,
        offsets: impl IntoIterator<Item = (OffsetMap, Option<OffsetMap>)>,
    ) -> Result<(), StoreError> {
        let records = offsets.into_iter().map(|(partition, offset)| {
            let partition = self.as_stored(connector, partition);
            let key = json!([connector, partition]).to_string();
            (key, offset.map(|offset| Json::Object(offset).to_string()))
        });
        self.log.write(records.collect()).await
    }

    /// The partition in the form in which it is stored already, so that compaction sees one key and not two.
    fn as_stored(&self, connector: &str, partition: OffsetMap) -> OffsetMap {
        let offsets = self.offsets.lock();
        let stored = offsets.get(connector).and_then(|of| of.get(&canonical(&partition)));
        stored.map_or(partition, |(stored, _)| stored.clone())
    }

    /// The view of one connector's tasks.
    pub fn reader(&self, connector: &str) -> Arc<dyn OffsetReader> {
        Arc::new(ConnectorOffsets { store: self.clone(), connector: connector.to_owned() })
    }
}

/// Takes a log's records into `offsets`; `skipped` counts those that cannot be read.
fn reader(offsets: Arc<Mutex<BTreeMap<String, Offsets>>>, skipped: Counter) -> Reader {
    Box::new(move |record| {
        if !apply(&mut offsets.lock(), &record) {
            skipped.inc();
        }
        Box::pin(std::future::ready(()))
    })
}

#[derive(Debug)]
struct ConnectorOffsets {
    store: OffsetStore,
    connector: String,
}

impl OffsetReader for ConnectorOffsets {
    fn offset(&self, partition: &OffsetMap) -> Option<OffsetMap> {
        self.store.offset(&self.connector, partition)
    }
}

/// Takes a record in. One that is not in Kafka's format is passed over, and gives false: the offset before it holds.
fn apply(offsets: &mut BTreeMap<String, Offsets>, record: &LogRecord) -> bool {
    let Some((connector, partition)) = record.key.as_deref().and_then(parse_key) else {
        tracing::warn!("a record of the offset topic is not in Kafka's format; passing over it");
        return false;
    };
    let name = canonical(&partition);
    match record.value.as_deref().map(serde_json::from_slice) {
        Some(Ok(Json::Object(offset))) => {
            offsets.entry(connector).or_default().insert(name, (partition, offset));
        }
        // A null inside the value means the same as no value, as in Kafka.
        None | Some(Ok(Json::Null)) => {
            offsets.entry(connector).or_default().remove(&name);
        }
        Some(_) => {
            tracing::warn!(
                connector,
                partition = name,
                "an offset cannot be read; the one before it holds"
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
    fn the_last_offset_of_a_partition_counts_whatever_the_order_of_its_keys() {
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
