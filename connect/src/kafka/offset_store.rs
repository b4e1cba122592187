//! Stores source offsets in the worker's offset topic or a per-connector topic.
//!
//! A per-connector topic falls back to the worker's topic for missing partitions, and mirrors every
//! offset to it. Connectors can therefore switch to and from a dedicated topic.

mod format;
mod mirror;

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Client, Producer, ProducerRecord};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;

use self::format::{apply, encode};
use self::mirror::Mirror;
use super::topic_log::{LeasedProducer, LogRecord, Reader, Save, StoreError, TopicLog};
use super::topics::TopicSpec;
use crate::api::{OffsetMap, OffsetReader, canonical};

/// A connector's partitions and offsets, keyed by canonical partition.
type Offsets = BTreeMap<String, (OffsetMap, OffsetMap)>;

/// A partition and its new offset. `None` deletes the offset.
pub(crate) type OffsetChange = (OffsetMap, Option<OffsetMap>);

/// The source offsets of one topic.
#[derive(Clone, Debug)]
pub struct OffsetStore {
    log: TopicLog,
    offsets: Arc<Mutex<BTreeMap<String, Offsets>>>,
    /// Topic creation settings, also used for per-connector topics.
    spec: TopicSpec,
    /// The worker's store, if this is a per-connector topic.
    fallback: Option<Arc<Mirror>>,
}

impl OffsetStore {
    /// Reads the topic to its end.
    ///
    /// # Errors
    /// If the topic cannot be created or read.
    pub async fn start(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
    ) -> Result<OffsetStore, StoreError> {
        let store = Self::open(client, producer, spec, Counter::default()).await?;
        store.refresh().await?;
        Ok(store)
    }

    /// Like [`OffsetStore::start`], but does not read to the end, since a killed task's transaction
    /// may stay open until its successor aborts it. `skipped` counts malformed records.
    pub(crate) async fn open(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
        skipped: Counter,
    ) -> Result<OffsetStore, StoreError> {
        let offsets: Arc<Mutex<BTreeMap<String, Offsets>>> = Arc::default();
        let log =
            TopicLog::open(client, producer, spec, reader(Arc::clone(&offsets), skipped)).await?;
        spec.declare_positions(&client.admin()).await;
        Ok(OffsetStore { log, offsets, spec: spec.clone(), fallback: None })
    }

    /// Creates a store without a topic, initialized from `saved`.
    pub(crate) fn local(
        name: &'static str,
        saved: Vec<LogRecord>,
        save: Save,
        skipped: Counter,
    ) -> OffsetStore {
        let mut loaded = BTreeMap::new();
        skipped.inc_by(saved.iter().filter(|record| !apply(&mut loaded, record)).count() as u64);
        let offsets = Arc::new(Mutex::new(loaded));
        let log = TopicLog::local(name, reader(Arc::clone(&offsets), skipped), Some(save));
        // The topics of connectors get the brokers' defaults.
        OffsetStore { log, offsets, spec: TopicSpec::internal(name, -1, -1), fallback: None }
    }

    /// Opens a per-connector store on `topic`, with this store as fallback.
    pub(crate) async fn with_topic(
        &self,
        (client, producer): (&Client, &Producer),
        connector: &str,
        topic: &str,
    ) -> Result<OffsetStore, StoreError> {
        if topic == self.log.topic() {
            return Ok(self.clone());
        }
        let spec = TopicSpec { name: topic.to_owned(), ..self.spec.clone() };
        let store = OffsetStore::open(client, producer, &spec, Counter::default()).await?;
        let store = store.with_producer(self.log.leased_producer());
        Ok(OffsetStore {
            fallback: Some(Arc::new(Mirror::start(self.clone(), connector))),
            ..store
        })
    }

    /// Whether a topic that exists holds an offset of a connector.
    pub(crate) async fn topic_has_offsets(
        (client, producer): (&Client, &Producer),
        connector: &str,
        topic: &str,
    ) -> Result<bool, StoreError> {
        let offsets: Arc<Mutex<BTreeMap<String, Offsets>>> = Arc::default();
        TopicLog::read_once(
            client,
            producer,
            topic,
            reader(Arc::clone(&offsets), Counter::default()),
        )
        .await?;
        Ok(offsets.lock().get(connector).is_some_and(|offsets| !offsets.is_empty()))
    }

    /// Waits until all earlier writes have been read, which includes waiting for open transactions.
    ///
    /// # Errors
    /// When the topic cannot be read.
    pub async fn refresh(&self) -> Result<(), StoreError> {
        if let Some(fallback) = &self.fallback {
            fallback.store.log.read_to_end().await?;
        }
        self.log.read_to_end().await
    }

    /// See [`TopicLog::with_producer`].
    pub(crate) fn with_producer(self, producer: Option<LeasedProducer>) -> OffsetStore {
        OffsetStore { log: self.log.with_producer(producer), ..self }
    }

    /// Returns all of a connector's partitions and offsets.
    pub fn all(&self, connector: &str) -> Vec<(OffsetMap, OffsetMap)> {
        let offsets_in =
            |store: &OffsetStore| store.offsets.lock().get(connector).cloned().unwrap_or_default();
        let mut all = self.fallback.as_ref().map_or_default(|fallback| offsets_in(&fallback.store));
        all.extend(offsets_in(self));
        all.into_values().collect()
    }

    /// Returns the offset of one partition.
    pub fn offset(&self, connector: &str, partition: &OffsetMap) -> Option<OffsetMap> {
        let name = canonical(partition);
        let offset_in =
            |store: &OffsetStore| Some(store.offsets.lock().get(connector)?.get(&name)?.1.clone());
        offset_in(self).or_else(|| offset_in(&self.fallback.as_ref()?.store))
    }

    /// Writes offsets and waits until they are acknowledged and read back. `None` deletes an
    /// offset.
    ///
    /// # Errors
    /// When they could not be written.
    pub async fn write(
        &self,
        connector: &str,
        offsets: impl IntoIterator<Item = (OffsetMap, Option<OffsetMap>)>,
    ) -> Result<(), StoreError> {
        let changes: Vec<OffsetChange> = offsets.into_iter().collect();
        self.delete_from_fallback(connector, &changes).await?;
        self.append(connector, &changes).await?;
        self.mirror(changes);
        Ok(())
    }

    async fn append(&self, connector: &str, changes: &[OffsetChange]) -> Result<(), StoreError> {
        self.log.write(self.encode(connector, changes)).await
    }

    /// Builds offset records for the caller to write in a transaction.
    pub(crate) fn records(&self, connector: &str, changes: &[OffsetChange]) -> Vec<ProducerRecord> {
        let record = |(key, value): (String, Option<String>)| ProducerRecord {
            topic: protocol::Str::copy(self.log.topic()),
            key: Some(key.into()),
            value: value.map(Into::into),
            ..ProducerRecord::default()
        };
        self.encode(connector, changes).into_iter().map(record).collect()
    }

    fn encode(&self, connector: &str, changes: &[OffsetChange]) -> Vec<(String, Option<String>)> {
        let encode_change =
            |(partition, offset)| encode(connector, self.as_stored(connector, partition), offset);
        changes.iter().cloned().map(encode_change).collect()
    }

    /// Returns the partition in its stored form, so that compaction sees a single key.
    fn as_stored(&self, connector: &str, partition: OffsetMap) -> OffsetMap {
        let offsets = self.offsets.lock();
        let stored =
            offsets.get(connector).and_then(|partitions| partitions.get(&canonical(&partition)));
        stored.map_or(partition, |(stored, _)| stored.clone())
    }

    /// Returns an offset reader for a connector's tasks.
    pub fn reader(&self, connector: &str) -> Arc<dyn OffsetReader> {
        Arc::new(ConnectorOffsets { store: self.clone(), connector: connector.to_owned() })
    }
}

/// Applies log records to `offsets`. `skipped` counts malformed records.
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
