//! Interprets streams group heartbeat responses, without I/O.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::streams_group_heartbeat_response::Status;

use crate::group::LostReason;
use crate::group::heartbeats::ExitReason;
use crate::{ApiError, CallError, ClientError};

/// The only status that does not prevent running tasks.
const ASSIGNMENT_DELAYED: i8 = 5;
/// Time allowed for the coordinator to learn of topics created just before the join.
const METADATA_DELAY: Duration = Duration::from_secs(3);

/// Returns how `error` ends the membership, if it does. `is_expired` means the session timed out.
pub(super) fn after_error(
    error: ClientError,
    is_joining: bool,
    is_expired: bool,
) -> Option<ExitReason> {
    if let ClientError::Call(CallError::UnsupportedApi { .. }) = error {
        let message = Some("The group's coordinator does not support streams groups.".to_owned());
        return Some(ExitReason::Rejected(
            ApiError { code: ErrorCode::UNSUPPORTED_VERSION, message }.into(),
        ));
    }
    match error.code() {
        // The coordinator still knows the member and admits it after its session expires.
        Some(ErrorCode::FENCED_MEMBER_EPOCH) if is_joining => None,
        Some(
            code @ (ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::GROUP_ID_NOT_FOUND),
        ) if !is_joining => Some(ExitReason::Lost(LostReason::Expelled(code))),
        _ if !error.is_retriable() => Some(ExitReason::Rejected(error)),
        _ if !is_joining && is_expired => Some(ExitReason::Lost(LostReason::SessionTimeout)),
        _ => None,
    }
}

/// State derived from the statuses in heartbeat responses.
#[derive(Debug, Default)]
pub(super) struct Statuses {
    /// Whether the coordinator is delaying the assignment.
    pub(super) is_delayed: bool,
    was_ready: bool,
}

impl Statuses {
    /// Applies statuses received `age` after joining began. Fails if the group cannot run the
    /// topology.
    pub(super) fn update(&mut self, statuses: &[Status], age: Duration) -> Result<(), ApiError> {
        self.is_delayed = !statuses.is_empty();
        let blocking = statuses.iter().filter(|status| status.status_code != ASSIGNMENT_DELAYED);
        let details: Vec<&str> = blocking.map(|status| status.status_detail.as_str()).collect();
        self.was_ready |= details.is_empty();
        if details.is_empty() || (!self.was_ready && age < METADATA_DELAY) {
            return Ok(());
        }
        Err(ApiError {
            code: ErrorCode::STREAMS_INVALID_TOPOLOGY,
            message: Some(details.join(" ")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_retried_lose_tasks_or_are_reported() {
        let table = [
            (ErrorCode::NOT_COORDINATOR, false, false, "again"),
            (ErrorCode::NOT_COORDINATOR, true, true, "again"),
            (ErrorCode::NOT_COORDINATOR, false, true, "lost"),
            (ErrorCode::UNKNOWN_MEMBER_ID, false, false, "lost"),
            (ErrorCode::FENCED_MEMBER_EPOCH, false, false, "lost"),
            (ErrorCode::FENCED_MEMBER_EPOCH, true, false, "again"),
            (ErrorCode::GROUP_ID_NOT_FOUND, false, false, "lost"),
            (ErrorCode::GROUP_ID_NOT_FOUND, true, false, "refused"),
            (ErrorCode::UNSUPPORTED_VERSION, true, false, "refused"),
            (ErrorCode::GROUP_AUTHORIZATION_FAILED, false, false, "refused"),
        ];
        for (code, is_joining, is_expired, expected) in table {
            let found = match after_error(code.into(), is_joining, is_expired) {
                None => "again",
                Some(ExitReason::Lost(_)) => "lost",
                Some(ExitReason::Rejected(_)) => "refused",
                Some(ExitReason::Stopped | ExitReason::Classic) => "ended",
            };
            assert_eq!(found, expected, "{code:?} {is_joining} {is_expired}");
        }
    }

    #[test]
    fn missing_topics_are_waited_for_only_just_after_joining() {
        let status = |status_code| [Status { status_code, status_detail: "Why.".into() }];
        let mut statuses = Statuses::default();
        assert_eq!(statuses.update(&status(3), Duration::ZERO), Ok(()));
        let rejection = statuses.update(&status(3), METADATA_DELAY).unwrap_err();
        assert_eq!(rejection.message.as_deref(), Some("Why."));
        assert_eq!(statuses.update(&status(ASSIGNMENT_DELAYED), METADATA_DELAY), Ok(()));
        assert!(statuses.is_delayed);
        assert_eq!(statuses.update(&[], Duration::ZERO), Ok(()));
        assert!(!statuses.is_delayed);
        assert!(statuses.update(&status(1), Duration::ZERO).is_err());
    }
}
