//! Executes a Connector's annotation requests and updates its status details.

use crds::connector::details::AUTO_RESTART;
use crds::connector::resource::Connector;
use crds::{ConnectorState, Reason};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::plan::{Change, LiveConnector};
use super::request::{self, ObservedState};
use super::send::send;
use super::status_details::StoredDetails;
use super::validate::Desired;
use super::{access, auto_restart, scale_selector, status};
use crate::clients::connect_rest::ConnectRest;
use crate::kubernetes::{Health, KubeError};
use crate::reconciler::Context;

/// Maximum size of the offsets in a status.
const MAX_OFFSETS_BYTES: usize = 64 << 10;

/// Records new requests without running them, so that a promotion does not repeat the other region's.
pub(super) async fn skip_requests(object: &Connector, ctx: &Context) -> Result<(), KubeError> {
    let Some(mut stored) = StoredDetails::read(object, ctx).await? else { return Ok(()) };
    let observed =
        ObservedState { is_new: true, matches_spec: false, state: ConnectorState::Stopped };
    let mut details = stored.details.clone();
    request::next(&stored.annotations, &mut details, observed);
    if details != stored.details {
        stored.write(object, ctx, &details).await?;
    }
    Ok(())
}

/// Sends at most one request. Returns a health status that replaces the ready status or, if
/// `Ready`, extends it.
pub(super) async fn run_requests(
    object: &Connector,
    ctx: &Context,
    rest_client: &ConnectRest,
    desired: &Desired,
    live: &LiveConnector,
    change: Option<Change>,
) -> Result<Option<Health>, KubeError> {
    let Some(mut stored) = StoredDetails::read(object, ctx).await? else { return Ok(None) };
    let matches_spec = live.info.is_some() && change.is_none();
    let observed = ObservedState { is_new: stored.is_new, matches_spec, state: desired.state };
    let mut details = stored.details.clone();
    let task_count = live.info.as_ref().and_then(|info| i32::try_from(info.tasks.len()).ok());
    details.task_count = task_count.or(details.task_count).or(Some(0));
    details.selector = Box::pin(scale_selector::choose(object, details.selector.take(), ctx)).await;
    let next_request = request::next(&stored.annotations, &mut details, observed);
    let may_restart = wants_auto_restart(&stored) || access::has_authorization_error(live);
    let has_failed = matches_spec && may_restart && has_failed(desired, live);
    let should_restart =
        auto_restart::is_due(&mut details.auto_restart, has_failed, Timestamp::now());
    if next_request.is_some() || should_restart {
        if let Err(cause) =
            ctx.check_namespace_managed(&object.namespace().unwrap_or_default()).await?
        {
            return Ok(Some(Health::reconciling(Reason::Applying, cause.to_string())));
        }
        if !stored.write(object, ctx, &details).await? {
            return Ok(Some(outdated_crd_health()));
        }
    }
    if should_restart
        && let Err(failure) = rest_client.restart(&desired.url, &desired.name, true).await
    {
        tracing::warn!(connector = desired.name, %failure, "failed to restart a failed connector");
    }
    if let Some((kind, call)) = &next_request
        && let Some(last_request) = kind.last_request_mut(&mut details)
    {
        tracing::info!(
            connector = desired.name,
            annotation = kind.annotation(),
            "sending a request"
        );
        let (result, message) = send(rest_client, desired, call).await;
        last_request.result = result;
        last_request.message = message;
    }
    let is_suspended = matches_spec && desired.state != ConnectorState::Running;
    let previous_offsets = if next_request.is_none() { details.offsets.take() } else { None };
    details.offsets = if is_suspended {
        fetch_offsets(rest_client, desired).await.or(previous_offsets)
    } else {
        None
    };
    let is_stored = stored.write(object, ctx, &details).await?;
    let skipped = request::skipped_message(&stored.annotations, &mut details);
    if !is_stored && skipped.is_some() {
        return Ok(Some(outdated_crd_health()));
    }
    let progress_message =
        next_request.map(|(kind, _)| format!("acting on annotation {}", kind.annotation()));
    let failure = request::failure_health(&stored.annotations, &mut details);
    let in_progress = progress_message.map(|text| Health::reconciling(Reason::Applying, text));
    Ok(failure.or(in_progress).or(skipped.map(Health::ready)))
}

fn outdated_crd_health() -> Health {
    let text = "requests cannot be recorded in the status: upgrade the CustomResourceDefinition of Connector";
    Health::stalled(Reason::Unsupported, text)
}

fn wants_auto_restart(stored: &StoredDetails) -> bool {
    stored.annotations.get(AUTO_RESTART).is_some_and(|v| v.trim().eq_ignore_ascii_case("true"))
}

/// Returns whether the connector or a task has failed and its worker will not restart it.
fn has_failed(desired: &Desired, live: &LiveConnector) -> bool {
    matches!(status::status(desired, live).0, Health::Stalled(Reason::ConnectorFailed, _))
}

/// Returns the offsets for the status, or `None` if the workers do not respond.
async fn fetch_offsets(rest_client: &ConnectRest, desired: &Desired) -> Option<String> {
    let mut offsets = rest_client.offsets(&desired.url, &desired.name).await.ok()??;
    // Sort to keep the status stable.
    offsets.sort_by_cached_key(Value::to_string);
    let text = json!({"offsets": offsets}).to_string();
    Some(match text.len() {
        ..=MAX_OFFSETS_BYTES => text,
        _ => format!("too many to show: GET {}/connectors/{}/offsets", desired.url, desired.name),
    })
}
