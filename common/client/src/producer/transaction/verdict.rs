//! Classification of coordinator and leader errors in a transaction.

use protocol::ErrorCode;

use crate::ProduceError;

/// A request of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::producer) enum Call {
    Init,
    AddPartitions,
    AddOffsets,
    CommitOffsets,
    End { commit: bool },
}

/// Consequence of an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::producer) enum Verdict {
    /// The same request may succeed later.
    Again,
    /// The transaction can only be aborted.
    Abort,
    Fenced,
    /// The producer must be closed.
    Fatal,
}

/// Classifies the error code of a response.
pub(in crate::producer) fn of_answer(call: Call, code: ErrorCode) -> Verdict {
    match code {
        _ if code.is_retriable() => Verdict::Again,
        ErrorCode::INVALID_PRODUCER_EPOCH | ErrorCode::PRODUCER_FENCED => Verdict::Fenced,
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        | ErrorCode::INVALID_TXN_STATE
        | ErrorCode::INVALID_PRODUCER_ID_MAPPING => Verdict::Fatal,
        // Another abort would fail in the same way.
        _ if call == (Call::End { commit: false }) => Verdict::Fatal,
        ErrorCode::TRANSACTION_ABORTABLE | ErrorCode::UNKNOWN_PRODUCER_ID => Verdict::Abort,
        // The other errors are about a partition, or about the group or its member.
        _ if matches!(call, Call::AddPartitions) => Verdict::Abort,
        ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::FENCED_INSTANCE_ID
        | ErrorCode::UNKNOWN_MEMBER_ID
        | ErrorCode::ILLEGAL_GENERATION
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::STALE_MEMBER_EPOCH
        | ErrorCode::FENCED_MEMBER_EPOCH
        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            if matches!(call, Call::AddOffsets | Call::CommitOffsets) =>
        {
            Verdict::Abort
        }
        _ => Verdict::Fatal,
    }
}

/// Classifies a record failure. A leader that rejects the epoch may be stale, so the coordinator
/// decides on abort.
pub(in crate::producer) fn of_record(error: &ProduceError) -> Verdict {
    match error {
        ProduceError::Refused { error, .. } => match error.code {
            ErrorCode::PRODUCER_FENCED => Verdict::Fenced,
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::INVALID_PRODUCER_ID_MAPPING => Verdict::Fatal,
            _ => Verdict::Abort,
        },
        _ => Verdict::Abort,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ApiError, TopicPartition};

    #[test]
    fn classifies_coordinator_errors_like_java_client() {
        let (commit, abort) = (Call::End { commit: true }, Call::End { commit: false });
        let table = [
            (Call::Init, ErrorCode::CONCURRENT_TRANSACTIONS, Verdict::Again),
            (Call::Init, ErrorCode::PRODUCER_FENCED, Verdict::Fenced),
            (Call::Init, ErrorCode::INVALID_TRANSACTION_TIMEOUT, Verdict::Fatal),
            (Call::AddPartitions, ErrorCode::NOT_COORDINATOR, Verdict::Again),
            (Call::AddPartitions, ErrorCode::INVALID_PRODUCER_EPOCH, Verdict::Fenced),
            (Call::AddPartitions, ErrorCode::TOPIC_AUTHORIZATION_FAILED, Verdict::Abort),
            (Call::AddPartitions, ErrorCode::OPERATION_NOT_ATTEMPTED, Verdict::Abort),
            (Call::AddPartitions, ErrorCode::INVALID_TXN_STATE, Verdict::Fatal),
            (Call::AddOffsets, ErrorCode::GROUP_AUTHORIZATION_FAILED, Verdict::Abort),
            (Call::CommitOffsets, ErrorCode::ILLEGAL_GENERATION, Verdict::Abort),
            (Call::CommitOffsets, ErrorCode::STALE_MEMBER_EPOCH, Verdict::Abort),
            (Call::CommitOffsets, ErrorCode::FENCED_INSTANCE_ID, Verdict::Abort),
            (Call::CommitOffsets, ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT, Verdict::Fatal),
            (commit, ErrorCode::TRANSACTION_ABORTABLE, Verdict::Abort),
            (abort, ErrorCode::TRANSACTION_ABORTABLE, Verdict::Fatal),
            (abort, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, Verdict::Again),
            (commit, ErrorCode::INVALID_TXN_STATE, Verdict::Fatal),
        ];
        for (call, code, want) in table {
            assert_eq!(of_answer(call, code), want, "{call:?} {code:?}");
        }
    }

    #[test]
    fn record_errors_are_abortable_and_producer_errors_are_fatal() {
        let refused = |code| ProduceError::Refused {
            partition: TopicPartition::new("t", 0),
            error: ApiError::new(code),
        };
        assert_eq!(of_record(&refused(ErrorCode::MESSAGE_TOO_LARGE)), Verdict::Abort);
        assert_eq!(of_record(&refused(ErrorCode::INVALID_PRODUCER_EPOCH)), Verdict::Abort);
        assert_eq!(of_record(&refused(ErrorCode::PRODUCER_FENCED)), Verdict::Fenced);
        assert_eq!(of_record(&refused(ErrorCode::INVALID_PRODUCER_ID_MAPPING)), Verdict::Fatal);
        assert_eq!(of_record(&ProduceError::Blocked { waited_ms: 1 }), Verdict::Abort);
    }
}
