//! The share coordinator's APIs, which brokers call: InitializeShareGroupState, ReadShareGroupState,
//! WriteShareGroupState, DeleteShareGroupState and ReadShareGroupStateSummary.
//!
//! Like Produce, a request appends immediately and lets later ones proceed, so that the writes on one
//! connection share a commit.

use std::sync::Arc;

use protocol::ErrorCode;
use protocol::latest::Request;
use protocol::messages::*;
use share::shard::{Decision, Shard};
use share::{ShareKey, StateBatch, StateSummary, StateUpdate, StoredState};

use super::rules::message;
use crate::connection::{Reply, encode};
use crate::context::Broker;
use crate::session::{CloseReason, RequestContext};

/// Defines a handler. The five APIs have the same structure in distinct types.
///
/// For each partition, `decide` returns the record to append, `read` queries the resulting state, and
/// `respond` copies that into the partition's result.
macro_rules! handler {
    ($name:ident($request:ident) -> $module:ident::{$response:ident, $topic:ident}, $decide:expr) => {
        handler!($name($request) -> $module::{$response, $topic}, $decide, |_, _| (), |(), _| ());
    };
    ($name:ident($request:ident) -> $module:ident::{$response:ident, $topic:ident}, $decide:expr, $read:expr, $respond:expr) => {
        pub(crate) fn $name(
            broker: &Arc<Broker>,
            ctx: RequestContext,
            request: $request,
            denied: Vec<ErrorCode>,
        ) -> Result<Reply, CloseReason> {
            let coordinator = &broker.shares.coordinator;
            let mut topics = Vec::new();
            for topic in &request.topics {
                let partitions = topic.partitions.iter().map(|data| {
                    let group_id = request.group_id.clone();
                    let key = ShareKey { group_id, topic_id: topic.topic_id, partition: data.partition };
                    let pending = match denied.first() {
                        Some(code) => Err(*code),
                        None => Ok(coordinator.submit(&key, &|shard| $decide(shard, &key, data), $read)),
                    };
                    (data.partition, pending)
                });
                topics.push((topic.topic_id, Vec::from_iter(partitions)));
            }
            Ok(Reply::Later(Box::pin(async move {
                let mut results = Vec::new();
                for (topic_id, submitted) in topics {
                    let mut partitions = Vec::new();
                    for (partition, pending) in submitted {
                        let mut result = $module::PartitionResult { partition, ..Default::default() };
                        match async { pending?.await }.await {
                            Ok(value) => $respond(value, &mut result),
                            Err(code) => {
                                result.error_code = code.0;
                                result.error_message = message(code);
                            }
                        }
                        partitions.push(result);
                    }
                    results.push($module::$topic { topic_id, partitions });
                }
                encode($request::KEY, ctx.api_version, ctx.correlation_id, &$response { results })
            })))
        }
    };
}

handler! {
    initialize(InitializeShareGroupStateRequest)
        -> initialize_share_group_state_response::{InitializeShareGroupStateResponse, InitializeStateResult},
    decide_initialize
}

fn decide_initialize(
    shard: &Shard,
    key: &ShareKey,
    data: &initialize_share_group_state_request::PartitionData,
) -> Decision {
    shard.initialize(key, data.state_epoch, data.start_offset)
}

handler! {
    read(ReadShareGroupStateRequest)
        -> read_share_group_state_response::{ReadShareGroupStateResponse, ReadStateResult},
    decide_read, Shard::state, respond_with_state
}

fn decide_read(
    shard: &Shard,
    key: &ShareKey,
    data: &read_share_group_state_request::PartitionData,
) -> Decision {
    shard.claim(key, data.leader_epoch)
}

fn respond_with_state(
    state: StoredState,
    result: &mut read_share_group_state_response::PartitionResult,
) {
    result.state_epoch = state.state_epoch;
    result.start_offset = state.start_offset;
    result.state_batches = state.batches.iter().map(Into::into).collect();
}

handler! {
    write(WriteShareGroupStateRequest)
        -> write_share_group_state_response::{WriteShareGroupStateResponse, WriteStateResult},
    decide_write
}

fn decide_write(
    shard: &Shard,
    key: &ShareKey,
    data: &write_share_group_state_request::PartitionData,
) -> Decision {
    let update = StateUpdate {
        start_offset: data.start_offset,
        delivery_complete_count: data.delivery_complete_count,
        batches: StateBatch::parse_all(&data.state_batches)?,
    };
    shard.write(key, data.state_epoch, data.leader_epoch, update)
}

handler! {
    delete(DeleteShareGroupStateRequest)
        -> delete_share_group_state_response::{DeleteShareGroupStateResponse, DeleteStateResult},
    |shard: &Shard, key, _| Ok(shard.delete(key))
}

handler! {
    read_summary(ReadShareGroupStateSummaryRequest)
        -> read_share_group_state_summary_response::{ReadShareGroupStateSummaryResponse, ReadStateSummaryResult},
    |_, _, _| Ok(None), Shard::summary, respond_with_summary
}

fn respond_with_summary(
    summary: StateSummary,
    result: &mut read_share_group_state_summary_response::PartitionResult,
) {
    result.state_epoch = summary.state_epoch;
    result.leader_epoch = summary.leader_epoch;
    result.start_offset = summary.start_offset;
    result.delivery_complete_count = summary.delivery_complete_count;
}
