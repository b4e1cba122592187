//! Diagnoses missing pods and volumes. Causes such as quotas, missing storage classes and admission
//! webhooks appear only in Events of the StatefulSet or PersistentVolumeClaim.

use crds::Reason;
use k8s_openapi::api::core::v1::{Event, Pod};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::Api;
use kube::api::ListParams;

use crate::kubernetes::Health;
use crate::reconciler::Context;
use crate::workload::is_unschedulable;

/// Maximum Event age. Persistently failing controllers retry about every 15 minutes.
const MAX_EVENT_AGE: SignedDuration = SignedDuration::from_mins(20);
/// Maximum number of Events to read.
const MAX_EVENTS: u32 = 100;

/// An object whose Events may contain the cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventSource {
    kind: &'static str,
    name: String,
}

impl EventSource {
    /// A StatefulSet that has not created one of its pods.
    pub(crate) fn stateful_set(name: &str) -> Self {
        Self { kind: "StatefulSet", name: name.to_owned() }
    }

    /// Selects the StatefulSet if the pod is missing, or the claim if it is unscheduled.
    pub(crate) fn of(pod: Option<&Pod>, set: &str, claim: &str) -> Option<Self> {
        match pod {
            None => Some(Self::stateful_set(set)),
            Some(pod) if is_unschedulable(pod) => {
                Some(Self { kind: "PersistentVolumeClaim", name: claim.to_owned() })
            }
            Some(_) => None,
        }
    }
}

/// Adds the root cause to a health status about a pending pod.
pub(crate) async fn explain(
    ctx: &Context,
    namespace: &str,
    event_source: Option<EventSource>,
    health: Health,
) -> Health {
    let (Some(event_source), Health::Reconciling(Reason::PodsNotReady, text)) =
        (event_source, &health)
    else {
        return health;
    };
    match last_warning(ctx, namespace, &event_source).await {
        Ok(Some(cause)) => {
            let EventSource { kind, name } = event_source;
            let text = format!("{text}; {kind} {name}: {cause}");
            if needs_intervention(&cause) {
                Health::stalled(Reason::PodsNotReady, text)
            } else {
                Health::reconciling(Reason::PodsNotReady, text)
            }
        }
        Ok(None) => health,
        Err(error) => {
            // Older charts do not grant permission to read Events.
            tracing::debug!(namespace, ?event_source, %error, "failed to read events");
            health
        }
    }
}

/// Returns whether an Event reports a rejection or a missing storage class.
fn needs_intervention(cause: &str) -> bool {
    let has = |part: &str| cause.contains(part);
    let is_rejected = has("is forbidden") || has("is invalid") || has("denied the request");
    // Admission can lag behind a new ServiceAccount or quota.
    let is_transient = has("error looking up service account") || has("status unknown for quota");
    (is_rejected && !is_transient) || (has("storageclass") && has("not found"))
}

async fn last_warning(
    ctx: &Context,
    namespace: &str,
    event_source: &EventSource,
) -> Result<Option<String>, kube::Error> {
    let EventSource { kind, name } = event_source;
    let fields = format!("involvedObject.kind={kind},involvedObject.name={name},type=Warning");
    let events = Api::<Event>::namespaced(ctx.client.clone(), namespace);
    let events = events.list(&ListParams::default().fields(&fields).limit(MAX_EVENTS)).await?;
    Ok(latest(events.items, Timestamp::now()))
}

/// The newest message, if it is recent.
fn latest(events: Vec<Event>, now: Timestamp) -> Option<String> {
    let messages = events.into_iter().filter_map(|event| {
        let series = event.series.and_then(|series| series.last_observed_time);
        let at = series.or(event.event_time).map(|at| at.0);
        let at = at.max(event.last_timestamp.map(|at| at.0))?;
        Some((at, event.message?))
    });
    let (at, message) = messages.max_by_key(|(at, _)| *at)?;
    (now.duration_since(at) < MAX_EVENT_AGE).then_some(message)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(at: &str, message: &str) -> Event {
        serde_json::from_value(json!({
            "metadata": {"name": "e"}, "involvedObject": {}, "lastTimestamp": at, "message": message}))
        .unwrap()
    }

    #[test]
    fn uses_newest_recent_warning() {
        let events =
            || vec![event("2026-01-01T00:05:00Z", "new"), event("2026-01-01T00:00:00Z", "old")];
        let messages = |now: &str| latest(events(), now.parse().unwrap());
        assert_eq!(messages("2026-01-01T00:06:00Z").as_deref(), Some("new"));
        assert_eq!(messages("2026-01-01T01:00:00Z"), None);
    }
}
