//! Decides whether a broker may be evicted. A pure function from known state to the next step.

use super::candidate::Candidate;
use crate::clients::safety::{RestartAnswer, SafetyFailure};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ruling {
    Allow,
    /// Denied for now, with the reason.
    Refuse(String),
}

/// The facts gathered so far.
#[derive(Debug)]
pub(crate) struct Known {
    pub(crate) candidate: Candidate,
    /// Whether there is a Cluster of that name which is not being deleted.
    pub(crate) managed: bool,
    pub(crate) dry_run: bool,
    /// The pod's terminating claim, which would be deleted when the pod stops.
    pub(crate) deleted_volume: Option<String>,
    /// Another broker that is being changed.
    pub(crate) motion: Option<String>,
    /// The result of the safety check.
    pub(crate) restart: Option<Result<RestartAnswer, SafetyFailure>>,
    /// The result of requesting a leadership transfer.
    pub(crate) drained: Option<Result<(), SafetyFailure>>,
    /// Whether the grant is recorded and `motion` has been rechecked.
    pub(crate) granted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Run the safety check.
    Ask,
    /// Move partition leadership off the broker.
    Drain,
    /// Record the grant, then recheck for other disruptions.
    Grant,
    Rule(Ruling),
}

pub(crate) fn next(known: &Known) -> Step {
    if let (true, Some(claim)) = (known.managed, &known.deleted_volume) {
        // This applies even if the pod is not running.
        let text = format!(
            "PersistentVolumeClaim {claim} was deleted, and all records on it would be lost with \
             the pod; see the Cluster's conditions"
        );
        return refuse(known, &text);
    }
    if !known.managed || !known.candidate.runs {
        // There is nothing to disturb.
        return Step::Rule(Ruling::Allow);
    }
    if let Some(motion) = &known.motion {
        return refuse(known, &format!("{motion}; waiting until that pod is back"));
    }
    let Some(answer) = &known.restart else { return Step::Ask };
    let answer = match answer {
        Ok(answer) => answer,
        Err(failure) => {
            return refuse(
                known,
                &format!("the brokers do not confirm that it is safe: {failure}"),
            );
        }
    };
    // Move leadership even if the eviction is denied, so that a later one is cheap.
    if !known.dry_run && known.drained.is_none() {
        return Step::Drain;
    }
    if !answer.safe {
        return refuse(known, &obstacles(answer));
    }
    if let Some(Err(failure)) = &known.drained {
        return refuse(known, &format!("its leaders could not be moved off: {failure}"));
    }
    if known.dry_run || known.granted { Step::Rule(Ruling::Allow) } else { Step::Grant }
}

fn refuse(known: &Known, why: &str) -> Step {
    let Candidate { cluster, id, .. } = &known.candidate;
    Step::Rule(Ruling::Refuse(format!("broker {id} of Cluster {cluster} may not stop yet: {why}")))
}

fn obstacles(answer: &RestartAnswer) -> String {
    let why =
        answer.reasons.first().map_or("the brokers report that it is not safe", |r| &r.message);
    match answer.reasons.len() {
        0 | 1 => why.to_owned(),
        all => format!("{why} (and {} more)", all - 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::safety::Obstacle;

    fn known() -> Known {
        Known {
            candidate: Candidate { cluster: "demo".into(), id: 1, runs: true },
            managed: true,
            deleted_volume: None,
            dry_run: false,
            motion: None,
            restart: None,
            drained: None,
            granted: false,
        }
    }

    fn safe() -> Option<Result<RestartAnswer, SafetyFailure>> {
        Some(Ok(RestartAnswer { safe: true, ..RestartAnswer::default() }))
    }

    fn unsafe_now() -> Option<Result<RestartAnswer, SafetyFailure>> {
        let reason = |message: &str| Obstacle { message: message.into(), ..Obstacle::default() };
        let reasons = vec![reason("t-0 would have 1 replica"), reason("t-1 too")];
        Some(Ok(RestartAnswer { reasons, ..RestartAnswer::default() }))
    }

    fn refusal(known: &Known) -> String {
        match next(known) {
            Step::Rule(Ruling::Refuse(text)) => text,
            other => panic!("not rejected: {other:?}"),
        }
    }

    #[test]
    fn allows_after_check_drain_and_grant() {
        let mut known = known();
        assert_eq!(next(&known), Step::Ask);
        known.restart = safe();
        assert_eq!(next(&known), Step::Drain);
        known.drained = Some(Ok(()));
        assert_eq!(next(&known), Step::Grant);
        known.granted = true;
        assert_eq!(next(&known), Step::Rule(Ruling::Allow));
    }

    #[test]
    fn denies_without_response() {
        let restart = Some(Err(SafetyFailure::Unknown("no broker is there".into())));
        assert!(refusal(&Known { restart, ..known() }).contains("no broker is there"));
        let drained = Some(Err(SafetyFailure::Unknown("gone".into())));
        assert!(refusal(&Known { restart: safe(), drained, ..known() }).contains("gone"));
    }

    #[test]
    fn an_unsafe_broker_is_drained_and_stays() {
        let known = Known { restart: unsafe_now(), ..known() };
        assert_eq!(next(&known), Step::Drain);
        let text = refusal(&Known { drained: Some(Ok(())), ..known });
        assert_eq!(
            text,
            "broker 1 of Cluster demo may not stop yet: t-0 would have 1 replica (and 1 more)"
        );
    }

    #[test]
    fn a_dry_run_changes_nothing() {
        for restart in [safe(), unsafe_now()] {
            let known = Known { dry_run: true, restart, ..known() };
            assert!(matches!(next(&known), Step::Rule(_)), "{:?}", next(&known));
        }
    }

    #[test]
    fn concurrent_roll_revokes_grant() {
        let motion = Some("pod demo-0-0 is being replaced".to_owned());
        let known =
            Known { restart: safe(), drained: Some(Ok(())), granted: true, motion, ..known() };
        assert!(refusal(&known).contains("demo-0-0"));
    }

    #[test]
    fn denies_pod_holding_deleted_claim() {
        for runs in [true, false] {
            let mut known = Known { deleted_volume: Some("data-demo-1".into()), ..known() };
            known.candidate.runs = runs;
            assert!(refusal(&known).contains("PersistentVolumeClaim data-demo-1 was deleted"));
            // Unmanaged pods are not protected.
            assert_eq!(next(&Known { managed: false, ..known }), Step::Rule(Ruling::Allow));
        }
    }

    #[test]
    fn allows_stopped_or_unmanaged_pod() {
        let mut still = known();
        still.candidate.runs = false;
        assert_eq!(next(&still), Step::Rule(Ruling::Allow));
        assert_eq!(next(&Known { managed: false, ..known() }), Step::Rule(Ruling::Allow));
    }
}
