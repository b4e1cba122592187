//! Decides whether a broker may be evicted. A pure function from known state to the next step.

use super::candidate::Candidate;
use crate::clients::safety::{RestartResponse, SafetyError};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Allow,
    /// Denied for now, with the reason.
    Deny(String),
}

/// The facts gathered so far.
#[derive(Debug)]
pub(crate) struct EvictionState {
    pub(crate) candidate: Candidate,
    /// Whether there is a Cluster of that name which is not being deleted.
    pub(crate) managed: bool,
    pub(crate) dry_run: bool,
    /// The pod's terminating claim, which would be deleted when the pod stops.
    pub(crate) deleted_volume: Option<String>,
    /// Another broker that is being changed.
    pub(crate) disruption: Option<String>,
    /// The result of the safety check.
    pub(crate) restart: Option<Result<RestartResponse, SafetyError>>,
    /// The result of requesting a leadership transfer.
    pub(crate) drained: Option<Result<(), SafetyError>>,
    /// Whether the grant is recorded and `disruption` has been rechecked.
    pub(crate) granted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Run the safety check.
    Query,
    /// Move partition leadership off the broker.
    Drain,
    /// Record the grant, then recheck for other disruptions.
    Grant,
    Decide(Decision),
}

pub(crate) fn next(state: &EvictionState) -> Step {
    if let (true, Some(claim)) = (state.managed, &state.deleted_volume) {
        // This applies even if the pod is not running.
        let text = format!(
            "PersistentVolumeClaim {claim} was deleted, and all records on it would be lost with \
             the pod; see the Cluster's conditions"
        );
        return deny(state, &text);
    }
    if !state.managed || !state.candidate.is_running {
        // There is nothing to disturb.
        return Step::Decide(Decision::Allow);
    }
    if let Some(disruption) = &state.disruption {
        return deny(state, &format!("{disruption}; waiting until that pod is back"));
    }
    let Some(response) = &state.restart else { return Step::Query };
    let response = match response {
        Ok(response) => response,
        Err(failure) => {
            return deny(state, &format!("the brokers do not confirm that it is safe: {failure}"));
        }
    };
    // Move leadership even if the eviction is denied, so that a later one is cheap.
    if !state.dry_run && state.drained.is_none() {
        return Step::Drain;
    }
    if !response.safe {
        return deny(state, &obstacles(response));
    }
    if let Some(Err(failure)) = &state.drained {
        return deny(state, &format!("its leaders could not be moved off: {failure}"));
    }
    if state.dry_run || state.granted { Step::Decide(Decision::Allow) } else { Step::Grant }
}

fn deny(state: &EvictionState, cause: &str) -> Step {
    let Candidate { cluster, id, .. } = &state.candidate;
    Step::Decide(Decision::Deny(format!(
        "broker {id} of Cluster {cluster} may not stop yet: {cause}"
    )))
}

fn obstacles(response: &RestartResponse) -> String {
    let cause =
        response.reasons.first().map_or("the brokers report that it is not safe", |r| &r.message);
    match response.reasons.len() {
        0 | 1 => cause.to_owned(),
        count => format!("{cause} (and {} more)", count - 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::safety::Obstacle;

    fn state() -> EvictionState {
        EvictionState {
            candidate: Candidate { cluster: "demo".into(), id: 1, is_running: true },
            managed: true,
            deleted_volume: None,
            dry_run: false,
            disruption: None,
            restart: None,
            drained: None,
            granted: false,
        }
    }

    fn safe() -> Option<Result<RestartResponse, SafetyError>> {
        Some(Ok(RestartResponse { safe: true, ..RestartResponse::default() }))
    }

    fn unsafe_now() -> Option<Result<RestartResponse, SafetyError>> {
        let reason = |message: &str| Obstacle { message: message.into(), ..Obstacle::default() };
        let reasons = vec![reason("t-0 would have 1 replica"), reason("t-1 too")];
        Some(Ok(RestartResponse { reasons, ..RestartResponse::default() }))
    }

    fn denial(state: &EvictionState) -> String {
        match next(state) {
            Step::Decide(Decision::Deny(text)) => text,
            other => panic!("not rejected: {other:?}"),
        }
    }

    #[test]
    fn allows_after_check_drain_and_grant() {
        let mut state = state();
        assert_eq!(next(&state), Step::Query);
        state.restart = safe();
        assert_eq!(next(&state), Step::Drain);
        state.drained = Some(Ok(()));
        assert_eq!(next(&state), Step::Grant);
        state.granted = true;
        assert_eq!(next(&state), Step::Decide(Decision::Allow));
    }

    #[test]
    fn denies_without_response() {
        let restart = Some(Err(SafetyError::Unknown("no broker is there".into())));
        assert!(denial(&EvictionState { restart, ..state() }).contains("no broker is there"));
        let drained = Some(Err(SafetyError::Unknown("gone".into())));
        assert!(denial(&EvictionState { restart: safe(), drained, ..state() }).contains("gone"));
    }

    #[test]
    fn unsafe_eviction_moves_leaders_and_is_denied() {
        let state = EvictionState { restart: unsafe_now(), ..state() };
        assert_eq!(next(&state), Step::Drain);
        let text = denial(&EvictionState { drained: Some(Ok(())), ..state });
        assert_eq!(
            text,
            "broker 1 of Cluster demo may not stop yet: t-0 would have 1 replica (and 1 more)"
        );
    }

    #[test]
    fn dry_run_changes_nothing() {
        for restart in [safe(), unsafe_now()] {
            let state = EvictionState { dry_run: true, restart, ..state() };
            assert!(matches!(next(&state), Step::Decide(_)), "{:?}", next(&state));
        }
    }

    #[test]
    fn concurrent_roll_revokes_grant() {
        let disruption = Some("pod demo-0-0 is being replaced".to_owned());
        let state = EvictionState {
            restart: safe(),
            drained: Some(Ok(())),
            granted: true,
            disruption,
            ..state()
        };
        assert!(denial(&state).contains("demo-0-0"));
    }

    #[test]
    fn denies_pod_holding_deleted_claim() {
        for is_running in [true, false] {
            let mut state = EvictionState { deleted_volume: Some("data-demo-1".into()), ..state() };
            state.candidate.is_running = is_running;
            assert!(denial(&state).contains("PersistentVolumeClaim data-demo-1 was deleted"));
            // Unmanaged pods are not protected.
            assert_eq!(
                next(&EvictionState { managed: false, ..state }),
                Step::Decide(Decision::Allow)
            );
        }
    }

    #[test]
    fn allows_stopped_or_unmanaged_pod() {
        let mut still = state();
        still.candidate.is_running = false;
        assert_eq!(next(&still), Step::Decide(Decision::Allow));
        assert_eq!(
            next(&EvictionState { managed: false, ..state() }),
            Step::Decide(Decision::Allow)
        );
    }
}
