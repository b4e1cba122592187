//! Patches `throttle_time_ms` in encoded responses, which works for all APIs and forwarded
//! responses.

use bytes::Bytes;
use protocol::Segment;
use protocol::latest::messages::{
    ApiVersionsRequest, CreateDelegationTokenRequest, DescribeDelegationTokenRequest,
    ExpireDelegationTokenRequest, OffsetDeleteRequest, ProduceRequest, RenewDelegationTokenRequest,
};
use protocol::latest::{ApiKey, Request, frame};

const FIELD_BYTES: usize = size_of::<i32>();

/// Where a response has the field.
enum FieldPosition {
    /// At its beginning, from this version on.
    First(i16),
    /// After other fields. The function re-encodes the response with the throttle time.
    Later(fn(&[Segment], i16, i32) -> Option<Vec<Segment>>),
    Absent,
}

macro_rules! later {
    ($request:ty) => {
        FieldPosition::Later(|response, version, ms| {
            rewrite::<$request>(response, version, |response| response.throttle_time_ms = ms)
        })
    };
}

/// A test compares this with the schemas.
fn field_position(key: ApiKey) -> FieldPosition {
    use ApiKey as K;
    match key {
        K::Produce => later!(ProduceRequest),
        K::ApiVersions => later!(ApiVersionsRequest),
        K::OffsetDelete => later!(OffsetDeleteRequest),
        K::CreateDelegationToken => later!(CreateDelegationTokenRequest),
        K::RenewDelegationToken => later!(RenewDelegationTokenRequest),
        K::ExpireDelegationToken => later!(ExpireDelegationTokenRequest),
        K::DescribeDelegationToken => later!(DescribeDelegationTokenRequest),
        K::Metadata | K::OffsetCommit | K::OffsetFetch => FieldPosition::First(3),
        K::ListOffsets | K::JoinGroup => FieldPosition::First(2),
        K::FindCoordinator | K::Heartbeat | K::LeaveGroup | K::SyncGroup => FieldPosition::First(1),
        K::DescribeGroups | K::ListGroups => FieldPosition::First(1),
        K::SaslHandshake | K::SaslAuthenticate | K::WriteTxnMarkers | K::Envelope => {
            FieldPosition::Absent
        }
        K::Vote | K::BeginQuorumEpoch | K::EndQuorumEpoch | K::DescribeQuorum => {
            FieldPosition::Absent
        }
        K::InitializeShareGroupState
        | K::ReadShareGroupState
        | K::WriteShareGroupState
        | K::DeleteShareGroupState
        | K::ReadShareGroupStateSummary
        | K::QuorumMessage
        | K::PartitionTraffic => FieldPosition::Absent,
        _ => FieldPosition::First(0),
    }
}

/// The first segment, and where in it the field is, if the response begins with the field.
fn first(key: ApiKey, version: i16, response: &[Segment]) -> Option<(&Bytes, usize)> {
    let FieldPosition::First(since) = field_position(key) else { return None };
    let Segment::Bytes(bytes) = response.first()? else { return None };
    let tagged_fields = usize::from(key.response_header_version(version) >= 1);
    let at = frame::LENGTH_BYTES + size_of::<i32>() + tagged_fields;
    (version >= since && bytes.len() >= at + FIELD_BYTES).then_some((bytes, at))
}

/// Reads the throttle time set by a handler. All such responses have it as their first field.
pub(super) fn read(key: ApiKey, version: i16, response: &[Segment]) -> u64 {
    let field = first(key, version, response).and_then(|(bytes, at)| bytes[at..].first_chunk());
    field.map_or(0, |field| u64::try_from(i32::from_be_bytes(*field)).unwrap_or(0))
}

/// The response with this throttle time, if its version has the field.
pub(super) fn write(
    key: ApiKey,
    version: i16,
    mut response: Vec<Segment>,
    ms: i32,
) -> Vec<Segment> {
    if let FieldPosition::Later(rewrite) = field_position(key) {
        return rewrite(&response, version, ms).unwrap_or(response);
    }
    if let Some((bytes, at)) = first(key, version, &response) {
        let head = Bytes::from([&bytes[..at], &ms.to_be_bytes()[..]].concat());
        let parts = [head, bytes.slice(at + FIELD_BYTES..)];
        response.splice(..1, parts.into_iter().filter(|part| !part.is_empty()).map(Segment::Bytes));
    }
    response
}

fn rewrite<R: Request>(
    response: &[Segment],
    version: i16,
    change: impl FnOnce(&mut R::Response),
) -> Option<Vec<Segment>> {
    let framed = frame::join(response.to_vec()).ok()?;
    let body = framed.slice(frame::LENGTH_BYTES.min(framed.len())..);
    let (correlation_id, mut response) = frame::decode_response::<R>(body, version).ok()?;
    change(&mut response);
    frame::encode_response(R::KEY, version, correlation_id, &response).ok()
}

#[cfg(test)]
mod tests;
