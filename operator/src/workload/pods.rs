//! Human-readable pod states.

use crds::Reason;
use k8s_openapi::api::core::v1::{ContainerState, ContainerStatus, Pod, PodStatus};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::SetState;
use crate::kubernetes::Health;
use crate::kubernetes::labels::{COMPONENT, EVICTING};

/// Number of restarts after which a crash is no longer treated as a startup race.
const RESTARTS_TO_FAIL: i32 = 4;
/// Container waiting reasons that require intervention.
const FAILING: &[&str] = &[
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "ErrImageNeverPull",
    "CreateContainerConfigError",
    "CreateContainerError",
];
/// How long a granted eviction counts as in progress. By then the pod is terminating or the
/// PodDisruptionBudget denied it.
const EVICTION_TIMEOUT: SignedDuration = SignedDuration::from_secs(30);
/// How long a pod may be unschedulable before it counts as stuck.
const SCHEDULING_DEADLINE: SignedDuration = SignedDuration::from_secs(30);
/// How long a pod may be unready for any other reason before it counts as stuck.
const READINESS_DEADLINE: SignedDuration = SignedDuration::from_mins(5);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PodState {
    /// Ready and not terminating.
    Ready,
    /// Expected to become ready, with the reason for the wait.
    Waiting(String),
    /// Requires intervention, with the cause.
    Failing(String),
}

pub(crate) fn pod_state(pod: &Pod) -> PodState {
    if pod.metadata.deletion_timestamp.is_some() {
        return PodState::Waiting("is being replaced".to_owned());
    }
    let Some(status) = &pod.status else { return PodState::Waiting("was just created".to_owned()) };
    if condition(status, "Ready").is_some_and(|(state, _)| state == "True") {
        return PodState::Ready;
    }
    if let Some(("False", message)) = condition(status, "PodScheduled") {
        return PodState::Waiting(format!(
            "cannot be placed on a node: {}",
            message.unwrap_or("no reason given")
        ));
    }
    let main = main_container(pod);
    let others =
        containers(pod).filter(|it| !it.ready && main.is_none_or(|main| main.name != it.name));
    for other in others {
        if let PodState::Failing(text) = container_state(other) {
            return PodState::Failing(format!("(container {}) {text}", other.name));
        }
    }
    main.map_or_else(|| PodState::Waiting("is starting".to_owned()), container_state)
}

fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    let status = pod.status.iter();
    status.flat_map(|it| it.init_container_statuses.iter().chain(&it.container_statuses)).flatten()
}

/// Returns the status of the container that runs Vltava, which is named after its component. The
/// kubelet sorts statuses by name, so an injected sidecar can come first.
pub(crate) fn main_container(pod: &Pod) -> Option<&ContainerStatus> {
    let all = pod.status.as_ref()?.container_statuses.as_ref()?;
    let component = pod.labels().get(COMPONENT);
    all.iter().find(|container| Some(&container.name) == component).or(all.first())
}

/// Whether the scheduler has found no node for the pod.
pub(crate) fn is_unschedulable(pod: &Pod) -> bool {
    let scheduled = pod.status.as_ref().and_then(|status| condition(status, "PodScheduled"));
    scheduled.is_some_and(|(state, _)| state == "False")
}

/// Returns whether the pod is failing, or has been unready for longer than a restart takes.
pub(crate) fn is_stuck(pod: &Pod, now: Timestamp) -> bool {
    let exceeds = |type_: &str, deadline: SignedDuration| {
        time_in_state(pod, type_, now).is_some_and(|it| it >= deadline)
    };
    match pod_state(pod) {
        PodState::Ready => false,
        PodState::Failing(_) => true,
        PodState::Waiting(_) if pod.metadata.deletion_timestamp.is_some() => false,
        PodState::Waiting(_) if is_unschedulable(pod) => {
            exceeds("PodScheduled", SCHEDULING_DEADLINE)
        }
        PodState::Waiting(_) => exceeds("Ready", READINESS_DEADLINE),
    }
}

/// Returns how long the pod has been ready, or `None` if it is not.
pub(crate) fn ready_for(pod: &Pod, now: Timestamp) -> Option<SignedDuration> {
    // The node's clock may be ahead.
    let time = time_in_state(pod, "Ready", now).unwrap_or_default().max(SignedDuration::ZERO);
    (pod_state(pod) == PodState::Ready).then_some(time)
}

/// Returns the time since a condition last changed.
fn time_in_state(pod: &Pod, type_: &str, now: Timestamp) -> Option<SignedDuration> {
    let found = pod.status.as_ref()?.conditions.as_ref()?.iter().find(|c| c.type_ == type_)?;
    Some(now.duration_since(found.last_transition_time.as_ref()?.0))
}

/// Returns whether the pod's container runs or has run.
pub(crate) fn has_started(pod: &Pod) -> bool {
    let Some(container) = main_container(pod) else { return false };
    let is_started = |state: &ContainerState| state.running.is_some() || state.terminated.is_some();
    [&container.state, &container.last_state].into_iter().flatten().any(is_started)
}

/// Returns the start time of the running container, regardless of readiness.
pub(crate) fn running_since(pod: &Pod) -> Option<Timestamp> {
    let running = main_container(pod)?.state.as_ref()?.running.as_ref()?;
    Some(running.started_at.as_ref().map_or(Timestamp::UNIX_EPOCH, |at| at.0))
}

/// Returns whether the pod is unready only because its node is unreachable. The kubelet last
/// reported all containers ready, so the pod may still be healthy. See
/// <https://kubernetes.io/docs/concepts/architecture/nodes/#node-controller>.
pub(crate) fn is_node_unreachable(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_none() && has_stale_status(pod)
}

/// Returns whether the pod's node has been unreachable for long. Its deletion would not complete.
pub(crate) fn is_node_lost(pod: &Pod, now: Timestamp) -> bool {
    // A failing readiness gate also leaves the containers ready. Then only a deletion that exceeds
    // its grace period shows that the node is lost.
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let is_gated = conditions.any(|it| it.reason.as_deref() == Some("ReadinessGatesNotReady"));
    let is_overdue = pod.metadata.deletion_timestamp.as_ref().is_some_and(|at| at.0 < now);
    has_stale_status(pod)
        && (!is_gated || is_overdue)
        && time_in_state(pod, "Ready", now) >= Some(READINESS_DEADLINE)
}

fn has_stale_status(pod: &Pod) -> bool {
    let ready = pod.status.as_ref().and_then(|status| condition(status, "Ready"));
    ready.is_none_or(|(state, _)| state != "True")
        && main_container(pod).is_some()
        && containers(pod).all(|container| container.ready)
}

fn container_state(container: &ContainerStatus) -> PodState {
    let state = container.state.as_ref();
    let has_ended = state.is_some_and(|s| s.terminated.is_some());
    let waiting = state.and_then(|s| s.waiting.as_ref());
    let reason = waiting.map(|waiting| waiting.reason.as_deref().unwrap_or("waiting"));
    let is_down = has_ended || reason == Some("CrashLoopBackOff");
    if is_down && container.restart_count >= RESTARTS_TO_FAIL {
        return PodState::Failing(describe_crash_loop(container));
    }
    if let (Some(waiting), Some(reason)) = (waiting, reason) {
        let message = waiting.message.as_deref().unwrap_or_default();
        let text = match reason {
            "CrashLoopBackOff" => format!("ended: {}", termination_cause(container)),
            _ if message.is_empty() => reason.to_owned(),
            // During backoff the kubelet repeats the last pull error. Treat both as one state.
            "ImagePullBackOff" => match message.split_once("ErrImagePull: ") {
                Some((_, cause)) => format!("ErrImagePull: {cause}"),
                None => format!("{reason}: {message}"),
            },
            _ => format!("{reason}: {message}"),
        };
        let is_failing = FAILING.contains(&reason);
        return if is_failing { PodState::Failing(text) } else { PodState::Waiting(text) };
    }
    if has_ended {
        return PodState::Waiting(format!("ended: {}", termination_cause(container)));
    }
    if container.ready {
        return PodState::Waiting("was ready when its node last reported".to_owned());
    }
    PodState::Waiting("runs and is not ready yet".to_owned())
}

/// Describes a crash loop with a stable message. Updating it on every crash would cause status
/// writes that conflict with the user's edits.
fn describe_crash_loop(container: &ContainerStatus) -> String {
    let times = 1_u32 << container.restart_count.max(1).ilog2();
    format!("has crashed {times} times or more: {}", termination_cause(container))
}

/// Returns why a pod that never restarts its containers has failed.
pub(crate) fn first_failure(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let has_failed = |container: &&ContainerStatus| {
        let ended = container.state.as_ref().and_then(|state| state.terminated.as_ref());
        ended.is_some_and(|ended| ended.exit_code != 0)
    };
    containers(pod).find(has_failed).map(termination_cause).or_else(|| {
        // The kubelet has rejected or evicted the pod.
        (status.phase.as_deref() == Some("Failed"))
            .then(|| status.message.clone().unwrap_or_default())
    })
}

/// Returns the cause of the container's last termination.
fn termination_cause(container: &ContainerStatus) -> String {
    let ended = |state: &Option<ContainerState>| state.as_ref().and_then(|s| s.terminated.clone());
    let Some(end) = ended(&container.state).or_else(|| ended(&container.last_state)) else {
        return "see its log".to_owned();
    };
    let reason = end.reason.unwrap_or_else(|| "Error".to_owned());
    let message = end.message.unwrap_or_default();
    // Without a termination message this is the log tail, whose last line has the cause.
    let detail = message.trim().lines().last().unwrap_or_default();
    let detail = detail.strip_prefix("error: ").unwrap_or(detail);
    if detail.is_empty() {
        format!("{reason}, exit code {}; see its log", end.exit_code)
    } else {
        format!("{reason}: {detail}")
    }
}

fn condition<'a>(status: &'a PodStatus, type_: &str) -> Option<(&'a str, Option<&'a str>)> {
    let found = status.conditions.as_ref()?.iter().find(|c| c.type_ == type_)?;
    Some((found.status.as_str(), found.message.as_deref()))
}

/// Returns the health status for a StatefulSet's pods, or `None` if there are some and all are
/// ready and up to date.
pub(crate) fn pods_health(
    noun: &str,
    names: &[String],
    pods: &[Pod],
    set: SetState,
) -> Option<Health> {
    if names.is_empty() {
        return Some(match pods {
            [] => Health::ready("scaled to zero"),
            _ => Health::reconciling(Reason::Applying, format!("the {noun} are stopping")),
        });
    }
    let state =
        |name: &String| pods.iter().find(|p| p.metadata.name.as_ref() == Some(name)).map(pod_state);
    let waiting =
        names.iter().map(|name| (name, state(name))).find(|(_, s)| *s != Some(PodState::Ready));
    let prefix = format!("{} of {} {noun} ready", set.ready.min(set.replicas), names.len());
    match waiting {
        Some((name, Some(PodState::Failing(text)))) => {
            Some(Health::stalled(Reason::PodFailing, format!("{prefix}; pod {name} {text}")))
        }
        Some((name, Some(PodState::Waiting(text)))) => {
            Some(Health::reconciling(Reason::PodsNotReady, format!("{prefix}; pod {name} {text}")))
        }
        Some((name, _)) => Some(Health::reconciling(
            Reason::PodsNotReady,
            format!("{prefix}; pod {name} is about to be created"),
        )),
        None if !set.rolled_out => Some(Health::reconciling(
            Reason::PodsNotReady,
            format!("{prefix}; pods are being replaced"),
        )),
        None => None,
    }
}

/// Whether a pod's eviction was granted just now.
pub(crate) fn is_being_evicted(pod: &Pod, now: Timestamp) -> bool {
    let granted = pod.annotations().get(EVICTING).and_then(|at| at.parse::<Timestamp>().ok());
    granted.is_some_and(|at| now.duration_since(at) < EVICTION_TIMEOUT)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(status: serde_json::Value) -> Pod {
        serde_json::from_value(serde_json::json!({"metadata": {"name": "p"}, "status": status}))
            .unwrap()
    }

    #[test]
    fn ready_pod_that_is_being_deleted_is_not_ready() {
        let mut pod = pod(serde_json::json!({"conditions": [{"type": "Ready", "status": "True"}]}));
        assert_eq!(pod_state(&pod), PodState::Ready);
        pod.metadata.deletion_timestamp =
            Some(k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(Timestamp::UNIX_EPOCH));
        assert_eq!(pod_state(&pod), PodState::Waiting("is being replaced".to_owned()));
    }

    #[test]
    fn distinguishes_the_main_container_from_sidecars() {
        let status = |name: &str, ready: bool, state: serde_json::Value| serde_json::json!({"name": name, "ready": ready, "state": state});
        let unpulled = serde_json::json!({"waiting": {"reason": "ErrImagePull"}});
        let running = serde_json::json!({"running": {}});
        let mut injected = pod(serde_json::json!({"containerStatuses": [
            status("istio-proxy", true, running), status("streams", false, unpulled.clone())]}));
        injected.labels_mut().insert(COMPONENT.to_owned(), "streams".to_owned());
        assert_eq!(pod_state(&injected), PodState::Failing("ErrImagePull".to_owned()));
        assert!(running_since(&injected).is_none() && !is_node_unreachable(&injected));

        let blocked =
            pod(serde_json::json!({"initContainerStatuses": [status("a", false, unpulled)]}));
        assert_eq!(pod_state(&blocked), PodState::Failing("(container a) ErrImagePull".to_owned()));
        let mut degraded = blocked;
        let main = status("broker", true, serde_json::json!({"running": {}}));
        degraded.status.as_mut().unwrap().container_statuses =
            serde_json::from_value(serde_json::json!([main])).unwrap();
        assert!(running_since(&degraded).is_some() && !is_node_unreachable(&degraded));
    }

    #[test]
    fn reports_why_pod_is_unschedulable() {
        let pod = pod(serde_json::json!({"conditions": [
            {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes are available"}]}));
        assert_eq!(
            pod_state(&pod),
            PodState::Waiting("cannot be placed on a node: 0/3 nodes are available".to_owned())
        );
    }

    #[test]
    fn unready_pod_is_stuck_only_after_its_deadline() {
        for (type_, deadline_s) in [("PodScheduled", 30), ("Ready", 300)] {
            let pod = pod(serde_json::json!({"conditions": [
                {"type": type_, "status": "False", "lastTransitionTime": "1970-01-01T00:00:00Z"}]}));
            let is_stuck_at = |second| is_stuck(&pod, Timestamp::from_second(second).unwrap());
            assert!(!is_stuck_at(deadline_s - 1) && is_stuck_at(deadline_s), "{type_}");
        }
    }

    #[test]
    fn repeated_crashes_become_a_failure() {
        let crashed = |restarts: i32| {
            pod(serde_json::json!({"containerStatuses": [{
                "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": restarts,
                "state": {"waiting": {"reason": "CrashLoopBackOff"}},
                "lastState": {"terminated": {"exitCode": 2, "reason": "Error"}}}]}))
        };
        assert!(matches!(pod_state(&crashed(3)), PodState::Waiting(_)));
        let reported = "has crashed 4 times or more: Error, exit code 2; see its log";
        assert_eq!(pod_state(&crashed(4)), PodState::Failing(reported.to_owned()));
        assert_eq!(pod_state(&crashed(7)), pod_state(&crashed(4)), "the status is not rewritten");
        assert_ne!(pod_state(&crashed(8)), pod_state(&crashed(4)));
    }

    #[test]
    fn reports_crash_for_terminated_and_waiting_containers() {
        let state = |state: serde_json::Value| {
            pod_state(&pod(serde_json::json!({"containerStatuses": [{
                "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 5, "state": state,
                "lastState": {"terminated": {"exitCode": 2, "reason": "Error"}}}]})))
        };
        let waits = state(serde_json::json!({"waiting": {"reason": "CrashLoopBackOff"}}));
        assert!(matches!(&waits, PodState::Failing(text) if text.contains("has crashed")));
        let ended = serde_json::json!({"terminated": {"exitCode": 2, "reason": "Error"}});
        assert_eq!(state(ended), waits);
        // The container may have recovered.
        assert!(matches!(state(serde_json::json!({"running": {}})), PodState::Waiting(_)));
    }

    #[test]
    fn pod_on_unreachable_node_may_be_healthy() {
        let marked = |container_is_ready: bool| {
            pod(serde_json::json!({"conditions": [{"type": "Ready", "status": "False"}],
                "containerStatuses": [{
                    "name": "c", "image": "i", "imageID": "", "ready": container_is_ready,
                    "restartCount": 0, "state": {"running": {}}}]}))
        };
        assert!(is_node_unreachable(&marked(true)) && !is_node_unreachable(&marked(false)));
        assert!(
            matches!(pod_state(&marked(true)), PodState::Waiting(text) if text.contains("node"))
        );
    }

    #[test]
    fn failing_readiness_gate_is_not_a_lost_node_until_deletion_is_overdue() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut pod = pod(serde_json::json!({
            "conditions": [{"type": "Ready", "status": "False", "reason": "ReadinessGatesNotReady",
                "lastTransitionTime": "1970-01-01T00:00:00Z"}],
            "containerStatuses": [{"name": "c", "ready": true}]}));
        assert!(!is_node_lost(&pod, at(600)));
        pod.metadata.deletion_timestamp =
            Some(k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(at(630)));
        assert!(!is_node_lost(&pod, at(600)));
        assert!(is_node_lost(&pod, at(660)));
    }

    #[test]
    fn reports_termination_message() {
        let log = "starting\nerror: unknown broker property `log.retention.hour`: did you mean `log.retention.hours`?\n";
        let pod = pod(serde_json::json!({"containerStatuses": [{
            "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 8,
            "state": {"waiting": {"reason": "CrashLoopBackOff"}},
            "lastState": {"terminated": {"exitCode": 1, "reason": "Error", "message": log}}}]}));
        let reported = "has crashed 8 times or more: Error: unknown broker property `log.retention.hour`: did you mean `log.retention.hours`?";
        assert_eq!(pod_state(&pod), PodState::Failing(reported.to_owned()));
    }

    #[test]
    fn pull_error_is_stable_during_backoff() {
        let state = |reason: &str, message: &str| {
            pod_state(&pod(serde_json::json!({"containerStatuses": [{
                "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"waiting": {"reason": reason, "message": message}}}]})))
        };
        let cause = "failed to resolve reference \"i\": not found";
        let reported = PodState::Failing(format!("ErrImagePull: {cause}"));
        assert_eq!(state("ErrImagePull", cause), reported);
        let requeue = format!("Back-off pulling image \"i\": ErrImagePull: {cause}");
        assert_eq!(state("ImagePullBackOff", &requeue), reported);
    }

    #[test]
    fn image_pull_error_is_failure() {
        let pod = pod(serde_json::json!({"containerStatuses": [{
            "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": "ImagePullBackOff", "message": "no such image"}}}]}));
        assert_eq!(
            pod_state(&pod),
            PodState::Failing("ImagePullBackOff: no such image".to_owned())
        );
    }
}
