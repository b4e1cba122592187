//! Reconcile outcomes and their three status conditions.

use crds::{Condition, ConditionStatus, ConditionType, Reason};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

/// Maximum length of a condition message, which is displayed in tables.
const MAX_MESSAGE_CHARS: usize = 512;
/// Type and reason of the additional condition of a paused resource.
pub(crate) const PAUSED: &str = "Paused";

/// Outcome of a reconcile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Health {
    /// The object matches its spec and is serving.
    Ready(Reason, String),
    /// The object is progressing without intervention.
    Reconciling(Reason, String),
    /// Manual intervention is required.
    Stalled(Reason, String),
}

impl Health {
    pub(crate) fn ready(message: impl Into<String>) -> Self {
        Self::Ready(Reason::Ready, message.into())
    }

    pub(crate) fn reconciling(reason: Reason, message: impl Into<String>) -> Self {
        Self::Reconciling(reason, message.into())
    }

    pub(crate) fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self::Stalled(reason, message.into())
    }

    pub(crate) fn invalid_spec(message: impl Into<String>) -> Self {
        Self::stalled(Reason::InvalidSpec, message)
    }

    pub(crate) fn reason(&self) -> Reason {
        match self {
            Self::Ready(reason, _) | Self::Reconciling(reason, _) | Self::Stalled(reason, _) => {
                *reason
            }
        }
    }

    pub(crate) fn message(&self) -> &str {
        match self {
            Self::Ready(_, message) | Self::Reconciling(_, message) | Self::Stalled(_, message) => {
                message
            }
        }
    }

    /// Converts to conditions, preserving the transition time of each unchanged status.
    pub(crate) fn conditions(
        &self,
        before: &[Condition],
        generation: Option<i64>,
        now: Time,
    ) -> Vec<Condition> {
        use ConditionStatus::{False, True};
        use ConditionType::{Ready, Reconciling, Stalled};
        let message = shorten(self.message());
        let done = (False, Reason::Done, String::new());
        let not_stalled = (False, Reason::NotStalled, String::new());
        let with_status = |status| (status, self.reason(), message.clone());
        let (ready, reconciling, stalled) = match self {
            Self::Ready(..) => (with_status(True), done, not_stalled),
            Self::Reconciling(..) => (with_status(False), with_status(True), not_stalled),
            Self::Stalled(..) => (with_status(False), done, with_status(True)),
        };
        [(Ready, ready), (Reconciling, reconciling), (Stalled, stalled)]
            .into_iter()
            .map(|(type_, (status, reason, message))| {
                let old = before
                    .iter()
                    .find(|c| c.type_ == type_.as_str() && c.status == status.as_str());
                Condition {
                    type_: type_.as_str().to_owned(),
                    status: status.as_str().to_owned(),
                    reason: reason.as_str().to_owned(),
                    message,
                    observed_generation: generation,
                    last_transition_time: old
                        .map_or_else(|| now.clone(), |c| c.last_transition_time.clone()),
                }
            })
            .collect()
    }
}

/// The status, reason and message of a condition.
pub(crate) type ConditionState = (ConditionStatus, &'static str, String);

/// Builds a condition that is independent of the object's health.
pub(crate) fn independent(
    before: &[Condition],
    generation: Option<i64>,
    type_: &str,
    (state, reason, message): ConditionState,
    now: Timestamp,
) -> Condition {
    let previous = before.iter().find(|it| it.type_ == type_ && it.status == state.as_str());
    Condition {
        type_: type_.to_owned(),
        status: state.as_str().to_owned(),
        reason: reason.to_owned(),
        message: shorten(&message),
        observed_generation: generation,
        last_transition_time: previous.map_or(Time(now), |it| it.last_transition_time.clone()),
    }
}

/// Returns whether `Ready=True` holds for this generation.
pub(crate) fn is_ready(conditions: &[Condition], generation: Option<i64>) -> bool {
    conditions.iter().any(|c| {
        c.type_ == ConditionType::Ready.as_str()
            && c.status == ConditionStatus::True.as_str()
            && c.observed_generation == generation
    })
}

/// Returns whether the object requires manual intervention.
pub(crate) fn is_stalled(conditions: &[Condition]) -> bool {
    let is_true = |c: &Condition| c.status == ConditionStatus::True.as_str();
    conditions.iter().any(|c| c.type_ == ConditionType::Stalled.as_str() && is_true(c))
}

/// Keeps an object ready while its cluster is unreachable, so that a broker restart does not flip
/// every topic and user.
pub(crate) fn keep_ready(before: &[Condition], generation: Option<i64>, health: Health) -> Health {
    let is_unreachable = matches!(health.reason(), Reason::Unreachable | Reason::ClusterNotReady);
    if !is_unreachable || !is_ready(before, generation) {
        return health;
    }
    let ready = before.iter().find(|c| c.type_ == ConditionType::Ready.as_str());
    // The message of a pause is outdated once the object is reconciled again.
    ready.filter(|c| c.reason != PAUSED).map_or(health, |c| Health::ready(c.message.clone()))
}

/// Returns the first line, truncated to the limit.
pub(crate) fn shorten(message: &str) -> String {
    let line = message.trim().lines().next().unwrap_or_default();
    if line.chars().count() <= MAX_MESSAGE_CHARS {
        return line.to_owned();
    }
    let mut short: String = line.chars().take(MAX_MESSAGE_CHARS - 1).collect();
    short.push('…');
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Time {
        Time(Timestamp::from_second(second).unwrap())
    }

    /// kstatus' rule for custom resources, from cli-utils `pkg/kstatus/status/generic.go`.
    fn kstatus(generation: i64, observed: Option<i64>, conditions: &[Condition]) -> &'static str {
        let of = |t: &str| conditions.iter().find(|c| c.type_ == t).map(|c| c.status.as_str());
        if observed != Some(generation) {
            return "InProgress";
        }
        if of("Reconciling") == Some("True") {
            return "InProgress";
        }
        if of("Stalled") == Some("True") {
            return "Failed";
        }
        match of("Ready") {
            Some("True") | None => "Current",
            Some(_) => "InProgress",
        }
    }

    #[test]
    fn health_maps_to_expected_kstatus() {
        let say = |v: Health| kstatus(3, Some(3), &v.conditions(&[], Some(3), at(1)));
        assert_eq!(say(Health::ready("fine")), "Current");
        assert_eq!(say(Health::reconciling(Reason::PodsNotReady, "wait")), "InProgress");
        assert_eq!(say(Health::invalid_spec("no")), "Failed");
        let old = Health::ready("fine").conditions(&[], Some(3), at(1));
        assert_eq!(kstatus(4, Some(3), &old), "InProgress");
    }

    #[test]
    fn always_sets_all_three_conditions() {
        for health in
            [Health::ready(""), Health::reconciling(Reason::Applying, ""), Health::invalid_spec("")]
        {
            let conditions = health.conditions(&[], Some(1), at(1));
            let types: Vec<_> = conditions.iter().map(|c| c.type_.as_str()).collect();
            assert_eq!(types, ["Ready", "Reconciling", "Stalled"]);
            assert!(
                conditions.iter().all(|c| !c.reason.is_empty() && c.observed_generation == Some(1))
            );
        }
    }

    #[test]
    fn transition_time_changes_only_with_status() {
        let first = Health::reconciling(Reason::Applying, "a").conditions(&[], Some(1), at(1));
        let second =
            Health::reconciling(Reason::PodsNotReady, "b").conditions(&first, Some(1), at(2));
        assert_eq!(second[0].last_transition_time, at(1));
        let third = Health::ready("c").conditions(&second, Some(1), at(3));
        assert_eq!(third[0].last_transition_time, at(3));
        assert_eq!(third[2].last_transition_time, at(1));
    }

    #[test]
    fn readiness_is_per_generation() {
        let conditions = Health::ready("c").conditions(&[], Some(1), at(3));
        assert!(is_ready(&conditions, Some(1)));
        assert!(!is_ready(&conditions, Some(2)));
    }

    #[test]
    fn message_of_a_pause_is_not_kept() {
        let mut before = Health::ready("c").conditions(&[], Some(1), at(3));
        let unreachable = Health::reconciling(Reason::Unreachable, "u");
        assert_eq!(keep_ready(&before, Some(1), unreachable.clone()), Health::ready("c"));
        before[0].reason = PAUSED.to_owned();
        assert_eq!(keep_ready(&before, Some(1), unreachable.clone()), unreachable);
    }

    #[test]
    fn message_is_one_line_of_bounded_length() {
        assert_eq!(shorten(" first\nsecond"), "first");
        assert_eq!(shorten(&"é".repeat(2000)).chars().count(), MAX_MESSAGE_CHARS);
    }
}
