//! One partition of a task: its records become those of the copy. No I/O.

mod status;

use std::sync::Arc;

use client::{ConsumerRecord, TopicPartition};
use connect_api::{ConnectError, ConnectRecord, Header, OffsetMap, OffsetReader, SourceRecord};
use protocol::{Str, Uuid};

use super::position::{EPOCH, Loss, OFFSET, Position, TOPIC_ID, source_partition};
use super::settings::Settings;
use crate::formats::{bytes_value, offset_map};
use crate::offsets::Copied;

/// Its value is `<cluster id>,<topic>,<milliseconds>`, of where the record was copied from.
const PROVENANCE_HEADER: &str = "__replicator_id";

#[derive(Debug)]
pub(super) struct Partition {
    pub(super) id: TopicPartition,
    pub(super) copy_id: Uuid,
    pub(super) position: Position,
    /// Why the source does not show it.
    pub(super) absence: Option<String>,
    /// Records that were polled and that the target does not have yet.
    pub(super) unacknowledged: i64,
    /// From the timestamp of the last record to its acknowledgement.
    pub(super) latency_ms: Option<i64>,
    copy: Str,
    origin: Arc<OffsetMap>,
    /// How the provenance header of a record begins that has come from the copy.
    from_copy: String,
    losses: u32,
    last_loss: Option<Loss>,
}

impl Partition {
    pub(super) fn new(
        (id, copy_id): (TopicPartition, Uuid),
        target_id: &str,
        settings: &Settings,
        offsets: &dyn OffsetReader,
    ) -> Result<Partition, ConnectError> {
        let (origin, copy) =
            (source_partition(&settings.naming, &id), settings.naming.copy_name(&id.topic));
        let unreadable = || {
            ConnectError::fatal(format!(
                "the stored offset of {id} is not valid for this connector; set it again"
            ))
        };
        let position = offsets.offset(&origin).map(|it| Position::read(&it).ok_or_else(unreadable));
        Ok(Partition {
            position: position.transpose()?.unwrap_or_default(),
            id,
            copy_id,
            absence: None,
            unacknowledged: 0,
            latency_ms: None,
            from_copy: format!("{target_id},{copy},"),
            copy: copy.into(),
            origin: origin.into(),
            losses: 0,
            last_loss: None,
        })
    }

    pub(super) fn report(&mut self, loss: Loss, settings: &Settings) -> Result<(), ConnectError> {
        if settings.reading.fails_on_loss {
            let id = &self.id;
            return Err(ConnectError::fatal(format!(
                "{id}: {loss}. To continue, set the connector's offset of this partition"
            )));
        }
        tracing::warn!(partition = %self.id, "{loss}");
        (self.losses, self.last_loss) = (self.losses.saturating_add(1), Some(loss));
        Ok(())
    }

    /// The source offset of the next records, but for their own offsets.
    pub(super) fn offset_template(&self) -> OffsetMap {
        let Position { topic_id, epoch, .. } = self.position;
        let mut offset = offset_map([(OFFSET, 0.into())]);
        offset.extend(
            (!topic_id.is_zero()).then(|| (TOPIC_ID.to_owned(), topic_id.to_string().into())),
        );
        offset.extend(epoch.map(|epoch| (EPOCH.to_owned(), epoch.into())));
        offset
    }

    pub(super) fn is_from_copy(&self, record: &ConsumerRecord) -> bool {
        let provenance = record.headers.iter().filter(|(name, _)| *name == PROVENANCE_HEADER);
        provenance
            .filter_map(|(_, it)| it.as_ref())
            .any(|it| it.starts_with(self.from_copy.as_bytes()))
    }

    /// `source_id` is the id of the source cluster.
    pub(super) fn copy(
        &self,
        record: ConsumerRecord,
        mut offset: OffsetMap,
        source_id: &str,
        settings: &Settings,
    ) -> SourceRecord {
        let ConsumerRecord { topic, partition, timestamp_ms, key, value, mut headers, .. } = record;
        if settings.adds_provenance {
            let provenance = format!("{source_id},{topic},{}", crate::now_ms());
            headers.push((PROVENANCE_HEADER.into(), Some(provenance.into())));
        }
        // It is the first entry of the template.
        if let Some(last) = offset.values_mut().next() {
            *last = record.offset.into();
        }
        let record = ConnectRecord {
            topic: self.copy.clone(),
            kafka_partition: settings.keeps_partitions.then_some(partition),
            key: bytes_value(key),
            value: bytes_value(value),
            timestamp_ms: Some(timestamp_ms).filter(|it| *it >= 0),
            headers: headers
                .into_iter()
                .map(|(key, it)| Header { key, value: bytes_value(it) })
                .collect(),
        };
        SourceRecord { record, source_partition: Arc::clone(&self.origin), source_offset: offset }
    }

    /// Before it has copied a record.
    pub(super) fn as_copied(&self) -> Copied {
        let copy = TopicPartition::new(self.copy.clone(), self.id.partition);
        Copied {
            original: self.id.clone(),
            copy,
            copy_id: self.copy_id,
            resumed_at: self.position.next,
        }
    }
}
