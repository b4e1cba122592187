//! Sends annotation requests, retrying only where that is safe.

use std::time::Duration;

use crds::connector::details::RequestResult;

use super::request::Call;
use super::validate::Desired;
use crate::clients::connect_rest::{ConnectRest, RestError};

/// Attempts per offset change. All run in one reconcile, so the connector cannot resume in between.
const OFFSETS_ATTEMPTS: usize = 3;
/// Attempts for an unaccepted restart. Each waits 10 s for a leader, so together they outlast a
/// lost leader's session.
const RESTART_ATTEMPTS: usize = 4;
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// A request's result and message.
type Outcome = (RequestResult, Option<String>);

pub(super) async fn send(rest_client: &ConnectRest, desired: &Desired, call: &Call) -> Outcome {
    let Desired { url, name, .. } = desired;
    let mut attempts = Attempts::new(call);
    loop {
        let response = match call {
            Call::ResetOffsets => rest_client.reset_offsets(url, name).await,
            Call::AlterOffsets(offsets) => rest_client.alter_offsets(url, name, offsets).await,
            Call::Restart => rest_client.restart(url, name, false).await,
        };
        if let Some(outcome) = attempts.record_response(response) {
            return outcome;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

struct Attempts {
    remaining: usize,
    /// Offset changes are idempotent, but restarts are not.
    is_idempotent: bool,
    may_have_succeeded: bool,
}

impl Attempts {
    fn new(call: &Call) -> Self {
        let is_idempotent = *call != Call::Restart;
        let remaining = if is_idempotent { OFFSETS_ATTEMPTS } else { RESTART_ATTEMPTS };
        Self { remaining, is_idempotent, may_have_succeeded: false }
    }

    /// Returns the final outcome, or `None` if the request should be retried.
    fn record_response(&mut self, response: Result<(), RestError>) -> Option<Outcome> {
        let Err(failure) = response else { return Some((RequestResult::Done, None)) };
        self.remaining = self.remaining.saturating_sub(1);
        let can_retry = match failure {
            RestError::Rejected(_) => false,
            // An offset change can return 409 after a partial write.
            RestError::NotProcessed(_) if !self.is_idempotent => true,
            RestError::NotProcessed(_) | RestError::Indeterminate(_) => {
                self.may_have_succeeded = true;
                self.is_idempotent
            }
        };
        if can_retry && self.remaining > 0 {
            None
        } else if self.may_have_succeeded {
            let message = format!("it may or may not have been carried out: {failure}");
            Some((RequestResult::Sent, Some(message)))
        } else {
            Some((RequestResult::Failed, Some(failure.to_string())))
        }
    }
}

#[cfg(test)]
mod tests {
    use RequestResult::{Done, Failed, Sent};

    use super::*;

    /// Returns the result after these statuses, of which only the last may be final.
    fn result(call: &Call, statuses: &[u16]) -> RequestResult {
        let response = |status: &u16| match status {
            200 => Ok(()),
            400 => Err(RestError::Rejected(String::new())),
            409 => Err(RestError::NotProcessed(String::new())),
            _ => Err(RestError::Indeterminate(String::new())),
        };
        let (mut attempts, (last, earlier)) = (Attempts::new(call), statuses.split_last().unwrap());
        assert!(earlier.iter().all(|status| attempts.record_response(response(status)).is_none()));
        attempts.record_response(response(last)).unwrap().0
    }

    #[test]
    fn retries_restart_only_if_not_accepted() {
        assert_eq!(result(&Call::Restart, &[409, 409, 200]), Done);
        assert_eq!(result(&Call::Restart, &[409, 500]), Sent);
        assert_eq!(result(&Call::Restart, &[409; RESTART_ATTEMPTS]), Failed);
    }

    #[test]
    fn rejection_after_ambiguous_attempt_keeps_result_unknown() {
        assert_eq!(result(&Call::ResetOffsets, &[400]), Failed);
        assert_eq!(result(&Call::ResetOffsets, &[500, 400]), Sent);
        assert_eq!(result(&Call::ResetOffsets, &[500, 409, 200]), Done);
        assert_eq!(result(&Call::ResetOffsets, &[500; OFFSETS_ATTEMPTS]), Sent);
    }
}
