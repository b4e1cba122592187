//! Sends a request of an annotation, and sends it again where that cannot do it twice.

use std::time::Duration;

use crds::connector::details::RequestResult;

use super::request::Call;
use super::validate::Wanted;
use crate::connect_rest::{ConnectRest, RestFailure};

/// Attempts at one change of offsets, all within one pass, in which nothing resumes the connector.
const OFFSETS_ATTEMPTS: usize = 3;
/// Attempts at a restart that no worker takes. In each a worker waits 10 s for a leader, so they outlast a lost leader's session.
const RESTART_ATTEMPTS: usize = 4;
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// What the status says of a request.
type Outcome = (RequestResult, Option<String>);

pub(super) async fn send(rest: &ConnectRest, wanted: &Wanted, call: &Call) -> Outcome {
    let Wanted { url, name, .. } = wanted;
    let mut attempts = Attempts::new(call);
    loop {
        let answer = match call {
            Call::ResetOffsets => rest.reset_offsets(url, name).await,
            Call::AlterOffsets(offsets) => rest.alter_offsets(url, name, offsets).await,
            Call::Restart => rest.restart(url, name, false).await,
        };
        if let Some(outcome) = attempts.after(answer) {
            return outcome;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

struct Attempts {
    left: usize,
    /// Offsets can be written twice to the same effect; a restart would happen twice.
    is_idempotent: bool,
    may_be_done: bool,
}

impl Attempts {
    fn new(call: &Call) -> Self {
        let is_idempotent = *call != Call::Restart;
        let left = if is_idempotent { OFFSETS_ATTEMPTS } else { RESTART_ATTEMPTS };
        Self { left, is_idempotent, may_be_done: false }
    }

    /// `None` if the request is to be sent again.
    fn after(&mut self, answer: Result<(), RestFailure>) -> Option<Outcome> {
        let Err(failure) = answer else { return Some((RequestResult::Done, None)) };
        self.left = self.left.saturating_sub(1);
        let may_repeat = match failure {
            RestFailure::Refused(_) => false,
            // Offsets may be refused with 409 after a part of them is written.
            RestFailure::NotTaken(_) if !self.is_idempotent => true,
            RestFailure::NotTaken(_) | RestFailure::Later(_) => {
                self.may_be_done = true;
                self.is_idempotent
            }
        };
        if may_repeat && self.left > 0 {
            None
        } else if self.may_be_done {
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

    /// The result after the last of these statuses, none of the others having ended the attempts.
    fn result(call: &Call, statuses: &[u16]) -> RequestResult {
        let answer = |status: &u16| match status {
            200 => Ok(()),
            400 => Err(RestFailure::Refused(String::new())),
            409 => Err(RestFailure::NotTaken(String::new())),
            _ => Err(RestFailure::Later(String::new())),
        };
        let (mut attempts, (last, earlier)) = (Attempts::new(call), statuses.split_last().unwrap());
        assert!(earlier.iter().all(|status| attempts.after(answer(status)).is_none()));
        attempts.after(answer(last)).unwrap().0
    }

    #[test]
    fn a_restart_is_sent_again_only_if_no_worker_has_taken_it() {
        assert_eq!(result(&Call::Restart, &[409, 409, 200]), Done);
        assert_eq!(result(&Call::Restart, &[409, 500]), Sent);
        assert_eq!(result(&Call::Restart, &[409; RESTART_ATTEMPTS]), Failed);
    }

    #[test]
    fn a_refusal_does_not_hide_that_an_earlier_attempt_may_have_changed_offsets() {
        assert_eq!(result(&Call::ResetOffsets, &[400]), Failed);
        assert_eq!(result(&Call::ResetOffsets, &[500, 400]), Sent);
        assert_eq!(result(&Call::ResetOffsets, &[500, 409, 200]), Done);
        assert_eq!(result(&Call::ResetOffsets, &[500; OFFSETS_ATTEMPTS]), Sent);
    }
}
