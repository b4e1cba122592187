//! Commit steps, identified from a worker's requests.

use bytes::Bytes;
use protocol::frame::{decode_request_header, decode_response};
use protocol::messages::{
    EndTxnRequest, OffsetCommitRequest, ProduceRequest, TxnOffsetCommitRequest,
};
use protocol::records::Batch;
use protocol::{ApiKey, Decoder, Message};
use streams::{COMMIT_HEADER, Guarantee};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Includes repartition records.
    Results,
    Claims,
    Changelogs,
    Offsets,
    OffsetsInTransaction,
    EndOfTransaction,
}

impl Step {
    pub(super) fn all(guarantee: Guarantee) -> &'static [Step] {
        use Step::*;
        match guarantee == Guarantee::AtLeastOnce {
            true => &[Offsets, EndOfTransaction, Changelogs, Claims, Results],
            false => &[EndOfTransaction, OffsetsInTransaction, Changelogs, Claims, Results],
        }
    }

    pub(super) fn of(request: &Bytes) -> Option<Step> {
        let (api, version, mut body) = split(request);
        match api {
            ApiKey::Produce => {
                Some(of_records(ProduceRequest::decode(&mut body, version).unwrap()))
            }
            ApiKey::OffsetCommit => Some(Step::Offsets),
            ApiKey::TxnOffsetCommit => Some(Step::OffsetsInTransaction),
            ApiKey::EndTxn => {
                let end = EndTxnRequest::decode(&mut body, version).unwrap();
                end.committed.then_some(Step::EndOfTransaction)
            }
            _ => None,
        }
    }

    /// Returns whether the step's response has no error.
    pub(super) fn is_successful(request: &Bytes, response: Bytes) -> bool {
        match split(request) {
            (ApiKey::Produce, version, _) => {
                let topics =
                    decode_response::<ProduceRequest>(response, version).unwrap().1.responses;
                topics.iter().flat_map(|t| &t.partition_responses).all(|p| p.error_code == 0)
            }
            (ApiKey::OffsetCommit, version, _) => {
                let response = decode_response::<OffsetCommitRequest>(response, version).unwrap().1;
                response.topics.iter().flat_map(|t| &t.partitions).all(|p| p.error_code == 0)
            }
            (ApiKey::TxnOffsetCommit, version, _) => {
                let response =
                    decode_response::<TxnOffsetCommitRequest>(response, version).unwrap().1;
                response.topics.iter().flat_map(|t| &t.partitions).all(|p| p.error_code == 0)
            }
            (_, version, _) => {
                decode_response::<EndTxnRequest>(response, version).unwrap().1.error_code == 0
            }
        }
    }
}

fn split(request: &Bytes) -> (ApiKey, i16, Decoder) {
    let mut decoder = Decoder::new(request.clone());
    let header = decode_request_header(&mut decoder).unwrap();
    (ApiKey::try_from(header.api_key).unwrap(), header.api_version, decoder)
}

/// Steps are sequential, so one record classifies the whole request.
fn of_records(request: ProduceRequest) -> Step {
    let batch = request.topic_data[0].partition_data[0].records.as_ref().unwrap();
    let record = Batch::parse(batch).unwrap().records().unwrap().next().unwrap().unwrap();
    if record.headers.iter().all(|(name, _)| *name != COMMIT_HEADER) {
        Step::Results
    } else if record.key.unwrap().starts_with(b"vltava.claim.") {
        Step::Claims
    } else {
        Step::Changelogs
    }
}
