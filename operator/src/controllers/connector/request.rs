//! Selects the next annotation request. No I/O.
//!
//! Requests are recorded in the status before being sent, so each is sent at most once. Requests
//! that cannot run are recorded too, so that they do not take effect unexpectedly later.

use std::collections::BTreeMap;

use crds::connector::details::{
    ALTER_OFFSETS, ConnectorDetails, RESET_OFFSETS, RESTART, Request, RequestResult,
};
use crds::{ConnectorState, Reason};
use serde_json::Value;

use crate::kubernetes::Health;
use crate::workload::hash;

/// Maximum length of a value stored verbatim in the status.
const MAX_ID_BYTES: usize = 64;
/// Number of earlier values remembered, so that a Git revert repeats no request.
const MAX_EARLIER_IDS: usize = 16;

#[derive(Debug, thiserror::Error)]
enum InvalidRequest {
    #[error("offsets can be changed only while spec.state is stopped")]
    NotStopped,
    #[error("the value is not JSON: {0}")]
    Json(#[from] serde_json::Error),
}

type Annotations = BTreeMap<String, String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    ResetOffsets,
    AlterOffsets,
    Restart,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Call {
    ResetOffsets,
    AlterOffsets(Value),
    Restart,
}

/// The connector state that requests depend on.
#[derive(Clone, Copy, Debug)]
pub(super) struct ObservedState {
    /// Whether this is the object's first reconcile. It may have been recreated with a stale
    /// annotation.
    pub(super) is_new: bool,
    /// Whether the connector has the configuration and the state of the spec.
    pub(super) matches_spec: bool,
    pub(super) state: ConnectorState,
}

impl RequestKind {
    /// All kinds, in execution order.
    const ALL: [Self; 3] = [Self::ResetOffsets, Self::AlterOffsets, Self::Restart];

    pub(super) fn annotation(self) -> &'static str {
        match self {
            Self::ResetOffsets => RESET_OFFSETS,
            Self::AlterOffsets => ALTER_OFFSETS,
            Self::Restart => RESTART,
        }
    }

    pub(super) fn last_request_mut(self, details: &mut ConnectorDetails) -> &mut Option<Request> {
        match self {
            Self::ResetOffsets => &mut details.reset_offsets,
            Self::AlterOffsets => &mut details.alter_offsets,
            Self::Restart => &mut details.restart,
        }
    }

    fn value(self, annotations: &Annotations) -> Option<&str> {
        annotations.get(self.annotation()).map(|value| value.trim()).filter(|v| !v.is_empty())
    }

    /// Returns the recorded request for the annotation's current value.
    fn current_request<'a>(
        self,
        annotations: &Annotations,
        details: &'a mut ConnectorDetails,
    ) -> Option<&'a Request> {
        let id = id(self.value(annotations)?);
        self.last_request_mut(details).as_ref().filter(|last| last.id == id)
    }

    fn call(self, value: &str, state: ConnectorState) -> Result<Call, InvalidRequest> {
        match self {
            Self::Restart => Ok(Call::Restart),
            _ if state != ConnectorState::Stopped => Err(InvalidRequest::NotStopped),
            Self::ResetOffsets => Ok(Call::ResetOffsets),
            Self::AlterOffsets => Ok(Call::AlterOffsets(serde_json::from_str(value)?)),
        }
    }
}

pub(super) fn is_annotated(annotations: &Annotations) -> bool {
    RequestKind::ALL.into_iter().any(|kind| kind.value(annotations).is_some())
}

fn id(value: &str) -> String {
    if value.len() <= MAX_ID_BYTES { value.to_owned() } else { hash::of([value]) }
}

/// Returns the ids of a request and its predecessors, newest first.
fn id_history(last: &Request) -> Vec<String> {
    std::iter::once(&last.id).chain(&last.earlier).cloned().collect()
}

/// Records new requests in `details` up to the first one to send, and returns it.
pub(super) fn next(
    annotations: &Annotations,
    details: &mut ConnectorDetails,
    observed: ObservedState,
) -> Option<(RequestKind, Call)> {
    for kind in RequestKind::ALL {
        let Some(value) = kind.value(annotations) else { continue };
        let last_request = kind.last_request_mut(details);
        let id = id(value);
        if last_request.as_ref().is_some_and(|last| last.id == id) {
            continue;
        }
        let mut earlier = last_request.as_ref().map_or_default(id_history);
        let is_repeated = earlier.contains(&id);
        earlier.retain(|other| *other != id);
        earlier.truncate(MAX_EARLIER_IDS);
        let (result, message, call) = match kind.call(value, observed.state) {
            _ if observed.is_new || is_repeated => (RequestResult::Skipped, None, None),
            Err(cause) => (RequestResult::Failed, Some(cause.to_string()), None),
            Ok(_) if !observed.matches_spec => continue,
            Ok(call) => (RequestResult::Sent, None, Some(call)),
        };
        *last_request = Some(Request { id, result, message, earlier });
        if let Some(call) = call {
            return Some((kind, call));
        }
    }
    None
}

/// Returns the health status for a failed or unconfirmed request while its annotation remains.
pub(super) fn failure_health(
    annotations: &Annotations,
    details: &mut ConnectorDetails,
) -> Option<Health> {
    RequestKind::ALL.into_iter().find_map(|kind| {
        let last = kind.current_request(annotations, details)?;
        let cause = match last.result {
            RequestResult::Done | RequestResult::Skipped => return None,
            RequestResult::Failed => last.message.as_deref().unwrap_or_default(),
            RequestResult::Sent => last.message.as_deref().unwrap_or(
                "the operator was interrupted, and does not know whether it was carried out",
            ),
        };
        let text =
            format!("annotation {}: {cause}; give it a new value, or remove it", kind.annotation());
        Some(Health::stalled(Reason::ConnectorRefused, text))
    })
}

/// Returns a message that lists the annotations whose values were skipped.
pub(super) fn skipped_message(
    annotations: &Annotations,
    details: &mut ConnectorDetails,
) -> Option<String> {
    let is_skipped = |kind: &RequestKind| {
        kind.current_request(annotations, details)
            .is_some_and(|last| last.result == RequestResult::Skipped)
    };
    let names: Vec<_> =
        RequestKind::ALL.into_iter().filter(is_skipped).map(RequestKind::annotation).collect();
    (!names.is_empty()).then(|| format!("skipped until given a new value: {}", names.join(", ")))
}

#[cfg(test)]
mod tests;
