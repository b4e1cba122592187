//! Rewriting of broker responses.

use std::sync::atomic::Ordering;

use protocol::messages::find_coordinator_response::Coordinator;
use protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use protocol::messages::{
    AddOffsetsToTxnResponse, ApiVersionsRequest, ConsumerGroupHeartbeatResponse, EndTxnResponse,
    FindCoordinatorResponse, InitProducerIdResponse, MetadataRequest, OffsetCommitResponse,
    SyncGroupResponse,
};
use protocol::{ApiKey, ErrorCode};

use super::State;

/// Returns the response to send to the client in place of the broker's.
pub(super) fn rewrite(
    frame: Vec<u8>,
    (api, version, id): (ApiKey, i16, i32),
    state: &State,
) -> Vec<u8> {
    match api {
        ApiKey::Metadata => redirect(frame, version, state),
        ApiKey::ApiVersions => limit_versions(frame, version, state),
        ApiKey::SyncGroup => {
            std::thread::sleep(state.assignment_delay);
            if state.fence_member.swap(false, Ordering::SeqCst) {
                let error_code = ErrorCode::FENCED_INSTANCE_ID.0;
                let rejection = SyncGroupResponse { error_code, ..Default::default() };
                encode(api, version, id, &rejection)
            } else {
                frame
            }
        }
        _ => match state.failing.lock().take_if(|(failing_api, _)| *failing_api == api) {
            Some((_, code)) => failure(api, version, id, code),
            None => frame,
        },
    }
}

/// Builds an error response.
fn failure(api: ApiKey, version: i16, id: i32, code: ErrorCode) -> Vec<u8> {
    let error_code = code.0;
    match api {
        ApiKey::InitProducerId => {
            encode(api, version, id, &InitProducerIdResponse { error_code, ..Default::default() })
        }
        ApiKey::EndTxn => {
            encode(api, version, id, &EndTxnResponse { error_code, ..Default::default() })
        }
        ApiKey::AddOffsetsToTxn => {
            encode(api, version, id, &AddOffsetsToTxnResponse { error_code, ..Default::default() })
        }
        ApiKey::FindCoordinator => {
            let found = Coordinator { error_code, ..Default::default() };
            let response =
                FindCoordinatorResponse { coordinators: vec![found], ..Default::default() };
            encode(api, version, id, &response)
        }
        ApiKey::OffsetCommit => {
            let partition = OffsetCommitResponsePartition { error_code, ..Default::default() };
            let partitions = vec![partition];
            let topic = OffsetCommitResponseTopic { partitions, ..Default::default() };
            let response = OffsetCommitResponse { topics: vec![topic], ..Default::default() };
            encode(api, version, id, &response)
        }
        ApiKey::ConsumerGroupHeartbeat => {
            let response = ConsumerGroupHeartbeatResponse { error_code, ..Default::default() };
            encode(api, version, id, &response)
        }
        other => panic!("no failure is known for {other}"),
    }
}

/// Replaces every broker address in the metadata with the proxy's.
fn redirect(frame: Vec<u8>, version: i16, state: &State) -> Vec<u8> {
    let (id, mut response) =
        protocol::frame::decode_response::<MetadataRequest>(frame.into(), version).unwrap();
    for broker in &mut response.brokers {
        broker.host = state.host.clone().into();
        broker.port = state.port.into();
    }
    encode(ApiKey::Metadata, version, id, &response)
}

/// Caps the versions in an ApiVersions response.
fn limit_versions(frame: Vec<u8>, version: i16, state: &State) -> Vec<u8> {
    let (id, mut response) =
        protocol::frame::decode_response::<ApiVersionsRequest>(frame.into(), version).unwrap();
    for api in &mut response.api_keys {
        let limit = state.highest.iter().find(|(key, _)| i16::from(*key) == api.api_key);
        api.max_version = limit.map_or(api.max_version, |(_, highest)| *highest);
    }
    if state.no_features {
        response.finalized_features.clear();
    }
    encode(ApiKey::ApiVersions, version, id, &response)
}

fn encode<M: protocol::Message>(api: ApiKey, version: i16, id: i32, response: &M) -> Vec<u8> {
    let segments = protocol::frame::encode_response(api, version, id, response).unwrap();
    let mut bytes = Vec::new();
    for segment in segments {
        let protocol::Segment::Bytes(part) = segment else { panic!("bytes are expected") };
        bytes.extend_from_slice(&part);
    }
    bytes.split_off(protocol::frame::LENGTH_BYTES)
}
