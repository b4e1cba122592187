//! Sends transaction markers to partition leaders.

use std::collections::HashMap;
use std::sync::Arc;

use protocol::messages::write_txn_markers_response::WritableTxnMarkerResult;
use protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use transactions::{Markers, TopicPartition};

use super::coordinator::{Inner, Slot};

/// A marker queued for the leader of these partitions.
#[derive(Debug)]
pub(super) struct Marking {
    slot: Arc<Slot>,
    markers: Arc<Markers>,
    partitions: Vec<TopicPartition>,
}

/// Results for partitions that are sent no request.
type Known = Vec<(TopicPartition, ErrorCode)>;

impl Inner {
    /// Sends markers to partition leaders. Returns immediate results for deleted and leaderless
    /// partitions.
    pub(super) fn send_markers(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        markers: &Arc<Markers>,
    ) -> Known {
        let (by_leader, known) = by_leader(&self.image(), &markers.partitions);
        for (leader, partitions) in by_leader {
            let marking =
                Marking { slot: Arc::clone(slot), markers: Arc::clone(markers), partitions };
            if self.markers.add(leader, marking) {
                self.spawn(Arc::clone(self).send_waiting_markers(leader));
            }
        }
        known
    }

    /// Sends batches until this broker's queue is empty.
    async fn send_waiting_markers(self: Arc<Self>, leader: i32) {
        loop {
            let mut batch = self
                .markers
                .next(leader, |marking| (marking.markers.producer.id, marking.partitions.len()));
            if batch.is_empty() {
                return;
            }
            // The new coordinator resends these.
            batch.retain(|marking| !marking.slot.is_gone());
            if batch.is_empty() {
                continue;
            }
            let markers = batch.iter().map(|of| of.markers.to_leader_of(&of.partitions)).collect();
            let request = WriteTxnMarkersRequest { markers };
            let answer = self.others.write_markers(leader, request).await;
            let mut answers = by_producer(answer);
            for Marking { slot, markers, partitions } in batch {
                let codes = answers.remove(&markers.producer.id).unwrap_or_default();
                let code = |of: &TopicPartition| {
                    codes.get(of).copied().unwrap_or(ErrorCode::REQUEST_TIMED_OUT)
                };
                let answers: Known =
                    partitions.into_iter().map(|of| (of.clone(), code(&of))).collect();
                self.act(&slot, |of, now| of.marked(&markers, answers, now)).ok();
            }
        }
    }
}

fn by_leader(
    image: &MetadataImage,
    partitions: &[TopicPartition],
) -> (HashMap<i32, Vec<TopicPartition>>, Known) {
    let (mut by_leader, mut known) = (HashMap::<_, Vec<_>>::new(), Vec::new());
    for partition in partitions {
        match image.partition(&partition.0, partition.1).map(|of| of.leader) {
            // It was deleted: AddPartitionsToTxn and AddOffsetsToTxn add no partition that the
            // image lacks.
            None => known.push((partition.clone(), ErrorCode::NONE)),
            Some(leader) if image.broker(leader).is_none() => {
                known.push((partition.clone(), ErrorCode::LEADER_NOT_AVAILABLE));
            }
            Some(leader) => by_leader.entry(leader).or_default().push(partition.clone()),
        }
    }
    (by_leader, known)
}

/// The codes of an answer by producer id and partition.
fn by_producer(
    answer: Option<WriteTxnMarkersResponse>,
) -> HashMap<i64, HashMap<TopicPartition, ErrorCode>> {
    let codes = |of: WritableTxnMarkerResult| {
        let topics = of.topics.into_iter().flat_map(|topic| {
            let partitions = topic.partitions.into_iter();
            partitions.map(move |of| {
                ((Str::copy(&topic.name), of.partition_index), ErrorCode(of.error_code))
            })
        });
        (of.producer_id, topics.collect())
    };
    answer.into_iter().flat_map(|answer| answer.markers).map(codes).collect()
}
