//! Reads a topic of offset syncs.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{AutoOffsetReset, Client, Consumer, ConsumerConfig, OffsetSpec, TopicPartition};
use protocol::{ErrorCode, Str, Uuid};
use tokio::time::Instant;

use super::{ForeignWriteMarker, OffsetSync, Runs};
use crate::POLL_WAIT;
use crate::error::{ClusterError, ErrorContext};
use crate::flow::Flow;
use crate::formats::read_sync;

/// Timeout of one catch-up. The next catch-up resumes where it stopped.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const BUFFER_BYTES: usize = 2 << 20;

/// The runs of each source partition.
pub(crate) type Syncs = BTreeMap<TopicPartition, Runs>;

#[derive(Debug)]
pub(crate) struct SyncLog {
    client: Client,
    partition: TopicPartition,
    /// The topic's id, and the consumer that reads it.
    reader: Option<(Uuid, Consumer)>,
    /// Whether to treat the topic as empty if the connector is not authorized to describe it.
    is_optional: bool,
    pub(crate) syncs: Syncs,
    /// The latest foreign write marker of each source partition.
    pub(crate) markers: BTreeMap<TopicPartition, ForeignWriteMarker>,
}

impl SyncLog {
    pub(crate) fn for_flow(flow: &Flow, source: &Client, target: &Client) -> SyncLog {
        SyncLog {
            client: flow.syncs_cluster(source, target).clone(),
            partition: TopicPartition::new(flow.syncs_topic(), 0),
            reader: None,
            is_optional: false,
            syncs: Syncs::new(),
            markers: BTreeMap::new(),
        }
    }

    /// Returns the log of the reverse flow, whose topic may not exist.
    pub(crate) fn for_reverse_flow(flow: &Flow, source: &Client, target: &Client) -> SyncLog {
        SyncLog { is_optional: true, ..SyncLog::for_flow(&flow.reverse(), target, source) }
    }

    pub(crate) fn topic(&self) -> &Str {
        &self.partition.topic
    }

    /// Returns whether the flow has replicated or claimed this topic.
    pub(crate) fn has_topic(&self, topic: &str) -> bool {
        let mut entries = self.syncs.range(TopicPartition::new(Str::copy(topic), i32::MIN)..);
        entries.next().is_some_and(|(partition, _)| partition.topic == topic)
    }

    /// Reads to the topic's end. A topic that does not exist is empty.
    pub(crate) async fn catch_up(&mut self) -> Result<(), ClusterError> {
        let action = format!("read the offset syncs in {}", self.topic());
        let Some((consumer, end)) = self.open().await.context(&action)? else { return Ok(()) };
        let deadline = Instant::now() + READ_TIMEOUT;
        while consumer.position(&self.partition).unwrap_or(0) < end {
            if Instant::now() > deadline {
                return Err(ClusterError::Timeout(action));
            }
            for record in consumer.poll(POLL_WAIT).await.context(&action)? {
                match read_sync(&record) {
                    Some((partition, sync)) => self.add(partition, sync),
                    None => {
                        tracing::warn!(topic = %record.topic, record.offset, "the record is not an offset sync");
                    }
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, partition: TopicPartition, sync: OffsetSync) {
        match ForeignWriteMarker::from_sync(&partition, sync) {
            Some(marker) => self.markers.extend([marker]),
            None => self.syncs.entry(partition).or_default().add(sync),
        }
    }

    /// Returns the consumer and the topic's current end offset, or `None` if there is no topic to
    /// read.
    async fn open(&mut self) -> Result<Option<(Consumer, i64)>, client::ClientError> {
        let admin = self.client.admin();
        let Some(topic) = admin.describe_topics(&[self.topic().to_string()]).await?.pop() else {
            return Ok(None);
        };
        if topic.error.is_some()
            || self.reader.as_ref().is_some_and(|reader| reader.0 != topic.topic_id)
        {
            self.reader = None;
            self.syncs.clear();
            self.markers.clear();
        }
        if let Some(error) = topic.error {
            let is_hidden = self.is_optional && error.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED;
            let is_empty = is_hidden || error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            return if is_empty { Ok(None) } else { Err(error.into()) };
        }
        let (_, consumer) = self.reader.get_or_insert_with(|| {
            let auto_offset_reset = AutoOffsetReset::Earliest;
            let config = ConsumerConfig { auto_offset_reset, ..ConsumerConfig::default() };
            let consumer = Consumer::new(&self.client, config);
            consumer.limit_buffer(BUFFER_BYTES);
            consumer.assign(vec![self.partition.clone()]);
            (topic.topic_id, consumer)
        });
        let end = admin.list_offsets(&[(self.partition.clone(), OffsetSpec::Latest)]).await.pop();
        end.map(|(_, end)| Ok((consumer.clone(), end?.offset))).transpose()
    }
}
