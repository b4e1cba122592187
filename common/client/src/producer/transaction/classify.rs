//! Classification of coordinator and leader errors in a transaction.

use protocol::ErrorCode;

use crate::ProduceError;

/// A request of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::producer) enum RequestKind {
    Init,
    AddPartitions,
    AddOffsets,
    CommitOffsets,
    End { commit: bool },
}

/// Consequence of an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::producer) enum ErrorAction {
    /// The same request may succeed later.
    Retry,
    /// The transaction can only be aborted.
    Abort,
    Fenced,
    /// The producer must be closed.
    Fatal,
}

/// Classifies the error code of a response.
pub(in crate::producer) fn response_error(call: RequestKind, code: ErrorCode) -> ErrorAction {
    match code {
        _ if code.is_retriable() => ErrorAction::Retry,
        ErrorCode::INVALID_PRODUCER_EPOCH | ErrorCode::PRODUCER_FENCED => ErrorAction::Fenced,
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        | ErrorCode::INVALID_TXN_STATE
        | ErrorCode::INVALID_PRODUCER_ID_MAPPING => ErrorAction::Fatal,
        // Another abort would fail in the same way.
        _ if call == (RequestKind::End { commit: false }) => ErrorAction::Fatal,
        ErrorCode::TRANSACTION_ABORTABLE | ErrorCode::UNKNOWN_PRODUCER_ID => ErrorAction::Abort,
        // The other errors are about a partition, or about the group or its member.
        _ if matches!(call, RequestKind::AddPartitions) => ErrorAction::Abort,
        ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::FENCED_INSTANCE_ID
        | ErrorCode::UNKNOWN_MEMBER_ID
        | ErrorCode::ILLEGAL_GENERATION
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::STALE_MEMBER_EPOCH
        | ErrorCode::FENCED_MEMBER_EPOCH
        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            if matches!(call, RequestKind::AddOffsets | RequestKind::CommitOffsets) =>
        {
            ErrorAction::Abort
        }
        _ => ErrorAction::Fatal,
    }
}

/// Classifies a record failure. A leader that rejects the epoch may be stale, so the coordinator
/// decides on abort.
pub(in crate::producer) fn record_error(error: &ProduceError) -> ErrorAction {
    match error {
        ProduceError::Refused { error, .. } => match error.code {
            ErrorCode::PRODUCER_FENCED => ErrorAction::Fenced,
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::INVALID_PRODUCER_ID_MAPPING => ErrorAction::Fatal,
            _ => ErrorAction::Abort,
        },
        _ => ErrorAction::Abort,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ApiError, TopicPartition};

    #[test]
    fn classifies_coordinator_errors_like_java_client() {
        let (commit, abort) =
            (RequestKind::End { commit: true }, RequestKind::End { commit: false });
        let table = [
            (RequestKind::Init, ErrorCode::CONCURRENT_TRANSACTIONS, ErrorAction::Retry),
            (RequestKind::Init, ErrorCode::PRODUCER_FENCED, ErrorAction::Fenced),
            (RequestKind::Init, ErrorCode::INVALID_TRANSACTION_TIMEOUT, ErrorAction::Fatal),
            (RequestKind::AddPartitions, ErrorCode::NOT_COORDINATOR, ErrorAction::Retry),
            (RequestKind::AddPartitions, ErrorCode::INVALID_PRODUCER_EPOCH, ErrorAction::Fenced),
            (RequestKind::AddPartitions, ErrorCode::TOPIC_AUTHORIZATION_FAILED, ErrorAction::Abort),
            (RequestKind::AddPartitions, ErrorCode::OPERATION_NOT_ATTEMPTED, ErrorAction::Abort),
            (RequestKind::AddPartitions, ErrorCode::INVALID_TXN_STATE, ErrorAction::Fatal),
            (RequestKind::AddOffsets, ErrorCode::GROUP_AUTHORIZATION_FAILED, ErrorAction::Abort),
            (RequestKind::CommitOffsets, ErrorCode::ILLEGAL_GENERATION, ErrorAction::Abort),
            (RequestKind::CommitOffsets, ErrorCode::STALE_MEMBER_EPOCH, ErrorAction::Abort),
            (RequestKind::CommitOffsets, ErrorCode::FENCED_INSTANCE_ID, ErrorAction::Abort),
            (
                RequestKind::CommitOffsets,
                ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT,
                ErrorAction::Fatal,
            ),
            (commit, ErrorCode::TRANSACTION_ABORTABLE, ErrorAction::Abort),
            (abort, ErrorCode::TRANSACTION_ABORTABLE, ErrorAction::Fatal),
            (abort, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorAction::Retry),
            (commit, ErrorCode::INVALID_TXN_STATE, ErrorAction::Fatal),
        ];
        for (call, code, expected) in table {
            assert_eq!(response_error(call, code), expected, "{call:?} {code:?}");
        }
    }

    #[test]
    fn record_errors_are_abortable_and_producer_errors_are_fatal() {
        let rejected = |code| ProduceError::Refused {
            partition: TopicPartition::new("t", 0),
            error: ApiError::new(code),
        };
        assert_eq!(record_error(&rejected(ErrorCode::MESSAGE_TOO_LARGE)), ErrorAction::Abort);
        assert_eq!(record_error(&rejected(ErrorCode::INVALID_PRODUCER_EPOCH)), ErrorAction::Abort);
        assert_eq!(record_error(&rejected(ErrorCode::PRODUCER_FENCED)), ErrorAction::Fenced);
        assert_eq!(
            record_error(&rejected(ErrorCode::INVALID_PRODUCER_ID_MAPPING)),
            ErrorAction::Fatal
        );
        assert_eq!(record_error(&ProduceError::Blocked { waited_ms: 1 }), ErrorAction::Abort);
    }
}
