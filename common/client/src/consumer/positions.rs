//! Resolves missing positions from committed offsets or the reset policy.

use protocol::{ErrorCode, Str, Uuid};

use super::cursor::{Start, Ticket};
use super::{AutoOffsetReset, ConsumeError, Shared};
use crate::group::fetch_by_id::{Committed, fetch_by_id};
use crate::types::by_topic;
use crate::{ClientError, TopicPartition};

/// Kafka's special timestamps of ListOffsets.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Result of a position lookup: the offset and the preceding record's leader epoch, or -1.
pub(super) type Found = (Ticket, Result<(i64, i32), ConsumeError>);

impl Shared {
    pub(super) async fn find_positions(&self, lost: Vec<(Ticket, Start)>) -> Vec<Found> {
        let committed = match self.find_committed(&lost).await {
            Ok(committed) => committed,
            Err(error) => {
                let fail = |(ticket, _)| (ticket, Err(ConsumeError::Client(error.clone())));
                return lost.into_iter().map(fail).collect();
            }
        };
        let mut found = Vec::with_capacity(lost.len());
        let mut reset = Vec::new();
        for (ticket, start) in lost {
            if committed.unknown.contains(&ticket.partition) {
                let error = ClientError::from(ErrorCode::UNKNOWN_TOPIC_ID);
                found.push((ticket, Err(ConsumeError::Client(error))));
                continue;
            }
            match committed.offsets.get(&ticket.partition) {
                Some(position) if start == Start::Committed => found.push((ticket, Ok(*position))),
                _ => reset.push((ticket, start)),
            }
        }
        found.extend(self.reset(reset).await);
        found
    }

    async fn find_committed(&self, lost: &[(Ticket, Start)]) -> Result<Committed, ClientError> {
        let wanted: Vec<&Ticket> = lost
            .iter()
            .filter(|(_, start)| *start == Start::Committed)
            .map(|(ticket, _)| ticket)
            .collect();
        match &self.coordinator {
            Some(coordinator) if !wanted.is_empty() => {
                fetch_by_id(coordinator, &self.with_topic_ids(&wanted).await).await
            }
            _ => Ok(Committed::default()),
        }
    }

    /// Pairs the partitions with their topic ids, fetching unknown ids once.
    async fn with_topic_ids(&self, tickets: &[&Ticket]) -> Vec<(TopicPartition, Uuid)> {
        let unknown = tickets.iter().filter(|ticket| ticket.topic_id.is_zero());
        let unknown = by_topic(unknown.map(|ticket| (ticket.partition.topic.clone(), ())));
        let unknown: Vec<Str> = unknown.into_iter().map(|(topic, _)| topic).collect();
        self.client.refresh_topics(&unknown).await;
        let snapshot = self.client.snapshot();
        let named = |topic: &Str| snapshot.topics.get(topic).map_or(Uuid::ZERO, |topic| topic.id);
        let id = |ticket: &Ticket| match ticket.topic_id {
            Uuid::ZERO => named(&ticket.partition.topic),
            id => id,
        };
        tickets.iter().map(|ticket| (ticket.partition.clone(), id(ticket))).collect()
    }

    /// Returns whether the partition's topic was created after the consumer started.
    fn is_new(&self, ticket: &Ticket, start: Start) -> bool {
        let topic = &ticket.partition.topic;
        let id = || match ticket.topic_id {
            Uuid::ZERO => self.client.snapshot().topics.get(topic).map_or(Uuid::ZERO, |t| t.id),
            id => id,
        };
        match start {
            Start::NewTopic => true,
            Start::Committed => self.state.lock().subscribed.is_younger(topic, id()),
            Start::OutOfRange | Start::At(_) => false,
        }
    }

    async fn reset(&self, tickets: Vec<(Ticket, Start)>) -> Vec<Found> {
        let timestamp: fn(bool) -> i64 = match self.config.auto_offset_reset {
            AutoOffsetReset::Earliest => |_| EARLIEST,
            // All records of a newer topic were produced after the consumer started.
            AutoOffsetReset::Latest => |is_new| if is_new { EARLIEST } else { LATEST },
            AutoOffsetReset::None => {
                let fail = |(ticket, start): (Ticket, Start)| {
                    let partition = ticket.partition.clone();
                    let reason = match start {
                        Start::OutOfRange => "its offset does not exist",
                        Start::NewTopic => "its topic was deleted and recreated",
                        _ => "nothing is committed",
                    };
                    (ticket, Err(ConsumeError::NoPosition { partition, reason }))
                };
                return tickets.into_iter().map(fail).collect();
            }
        };
        if tickets.is_empty() {
            return Vec::new();
        }
        let wanted: Vec<_> = tickets
            .iter()
            .map(|(ticket, start)| {
                (ticket.partition.clone(), timestamp(self.is_new(ticket, *start)))
            })
            .collect();
        let listed = self.client.offsets_at(&wanted, self.config.isolation.code()).await;
        tickets
            .into_iter()
            .zip(listed)
            .map(|((ticket, _), (_, result))| {
                (ticket, result.map(|l| (l.offset, -1)).map_err(ConsumeError::Client))
            })
            .collect()
    }
}
