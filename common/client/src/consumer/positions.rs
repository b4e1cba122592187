//! Resolves missing positions from committed offsets or the reset policy.

use protocol::{ErrorCode, Str, Uuid};

use super::cursor::{FetchContext, Start};
use super::{AutoOffsetReset, ConsumeError, Shared};
use crate::group::fetch_by_id::{Committed, fetch_by_id};
use crate::types::by_topic;
use crate::{ClientError, TopicPartition};

/// Kafka's special timestamps of ListOffsets.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Result of a position lookup: the offset and the preceding record's leader epoch, or -1.
pub(super) type ResolvedPosition = (FetchContext, Result<(i64, i32), ConsumeError>);

impl Shared {
    pub(super) async fn find_positions(
        &self,
        unpositioned: Vec<(FetchContext, Start)>,
    ) -> Vec<ResolvedPosition> {
        let committed = match self.find_committed(&unpositioned).await {
            Ok(committed) => committed,
            Err(error) => {
                let fail = |(context, _)| (context, Err(ConsumeError::Client(error.clone())));
                return unpositioned.into_iter().map(fail).collect();
            }
        };
        let mut resolved = Vec::with_capacity(unpositioned.len());
        let mut reset = Vec::new();
        for (context, start) in unpositioned {
            if committed.unknown.contains(&context.partition) {
                let error = ClientError::from(ErrorCode::UNKNOWN_TOPIC_ID);
                resolved.push((context, Err(ConsumeError::Client(error))));
                continue;
            }
            match committed.offsets.get(&context.partition) {
                Some(position) if start == Start::Committed => {
                    resolved.push((context, Ok(*position)));
                }
                _ => reset.push((context, start)),
            }
        }
        resolved.extend(self.reset(reset).await);
        resolved
    }

    async fn find_committed(
        &self,
        unpositioned: &[(FetchContext, Start)],
    ) -> Result<Committed, ClientError> {
        let lookups: Vec<&FetchContext> = unpositioned
            .iter()
            .filter(|(_, start)| *start == Start::Committed)
            .map(|(context, _)| context)
            .collect();
        match &self.coordinator {
            Some(coordinator) if !lookups.is_empty() => {
                fetch_by_id(coordinator, &self.with_topic_ids(&lookups).await).await
            }
            _ => Ok(Committed::default()),
        }
    }

    /// Pairs the partitions with their topic ids, fetching unknown ids once.
    async fn with_topic_ids(&self, contexts: &[&FetchContext]) -> Vec<(TopicPartition, Uuid)> {
        let unknown = contexts.iter().filter(|context| context.topic_id.is_zero());
        let unknown = by_topic(unknown.map(|context| (context.partition.topic.clone(), ())));
        let unknown: Vec<Str> = unknown.into_iter().map(|(topic, _)| topic).collect();
        self.client.refresh_topics(&unknown).await;
        let snapshot = self.client.snapshot();
        let cached_topic_id =
            |topic: &Str| snapshot.topics.get(topic).map_or(Uuid::ZERO, |topic| topic.id);
        let id = |context: &FetchContext| match context.topic_id {
            Uuid::ZERO => cached_topic_id(&context.partition.topic),
            id => id,
        };
        contexts.iter().map(|context| (context.partition.clone(), id(context))).collect()
    }

    /// Returns whether the partition's topic was created after the consumer started.
    fn is_new(&self, context: &FetchContext, start: Start) -> bool {
        let topic = &context.partition.topic;
        let id = || match context.topic_id {
            Uuid::ZERO => self.client.snapshot().topics.get(topic).map_or(Uuid::ZERO, |t| t.id),
            id => id,
        };
        match start {
            Start::NewTopic => true,
            Start::Committed => {
                self.state.lock().subscribed.is_created_after_subscription(topic, id())
            }
            Start::OutOfRange | Start::At(_) => false,
        }
    }

    async fn reset(&self, contexts: Vec<(FetchContext, Start)>) -> Vec<ResolvedPosition> {
        let timestamp: fn(bool) -> i64 = match self.config.auto_offset_reset {
            AutoOffsetReset::Earliest => |_| EARLIEST,
            // All records of a newer topic were produced after the consumer started.
            AutoOffsetReset::Latest => |is_new| if is_new { EARLIEST } else { LATEST },
            AutoOffsetReset::None => {
                let fail = |(context, start): (FetchContext, Start)| {
                    let partition = context.partition.clone();
                    let reason = match start {
                        Start::OutOfRange => "its offset does not exist",
                        Start::NewTopic => "its topic was deleted and recreated",
                        _ => "nothing is committed",
                    };
                    (context, Err(ConsumeError::NoPosition { partition, reason }))
                };
                return contexts.into_iter().map(fail).collect();
            }
        };
        if contexts.is_empty() {
            return Vec::new();
        }
        let lookups: Vec<_> = contexts
            .iter()
            .map(|(context, start)| {
                (context.partition.clone(), timestamp(self.is_new(context, *start)))
            })
            .collect();
        let listed = self.client.offsets_at(&lookups, self.config.isolation.code()).await;
        contexts
            .into_iter()
            .zip(listed)
            .map(|((context, _), (_, result))| {
                (context, result.map(|l| (l.offset, -1)).map_err(ConsumeError::Client))
            })
            .collect()
    }
}
