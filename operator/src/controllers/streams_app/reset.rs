//! Annotation-triggered resets: stop all workers, delete state and offsets, and restart.
//!
//! Handled values are recorded on the StatefulSet by the same request that restarts the workers. A
//! reset can thus be retried until then, and never after.

use crds::Reason;
use crds::streams_app::resource::{RESET, StreamsApp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::json;

use super::dereference::Live;
use super::events::AppEvent;
use super::validate::Desired;
use super::{edit, recreate};
use crate::clients::kafka::KafkaError;
use crate::config::app_library::AppLibrary;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::Context;
use crate::reconciler::references::is_standby;
use crate::workload::hash;

/// StatefulSet annotation with hashes of handled values, newest first. Operators without reset
/// support remove it.
pub(super) const RESETS: &str = "vltava.dev/resets";
/// The record of an application that has never had the annotation.
const NO_VALUE: &str = "none";
/// Number of values remembered, so that a Git revert triggers no reset.
const MAX_VALUES: usize = 16;

/// The annotation's current request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    Nothing,
    Due,
    /// A new value that is recorded without a reset, with the reason.
    Skipped(&'static str),
}

/// Returns the request and the value of [`RESETS`] after handling it.
pub(super) fn request(object: &StreamsApp, set: Option<&StatefulSet>) -> (Request, String) {
    let record = set.and_then(|set| set.annotations().get(RESETS));
    let earlier: Vec<&str> = record.iter().flat_map(|record| record.split(',')).collect();
    let value = object.annotations().get(RESET).map(|value| value.trim());
    let id = value.filter(|value| !value.is_empty()).map(|value| hash::of([value]));
    let Some(id) = id.as_deref().filter(|id| earlier.first() != Some(id)) else {
        return (Request::Nothing, record.map_or(NO_VALUE, String::as_str).to_owned());
    };
    let request = if set.is_none() {
        // The object may have been recreated with a stale value.
        Request::Skipped("the object was created with it; give it a new value")
    } else if record.is_none() {
        Request::Skipped("it was there when the operator was upgraded; give it a new value")
    } else if earlier.contains(&id) {
        Request::Skipped("it has had this value before; give it a new one")
    } else if object.spec.is_external() {
        Request::Skipped("the application is external; use kafka-streams-application-reset")
    } else if object.spec.has_own_topology() {
        Request::Skipped("only the image knows the internal topics; run its command `reset`")
    } else {
        Request::Due
    };
    let ids = std::iter::once(id).chain(earlier.into_iter().filter(|other| *other != id));
    (request, ids.take(MAX_VALUES).collect::<Vec<_>>().join(","))
}

/// Records a skipped value.
pub(super) async fn record(ctx: &Context, resets: &str, live: &Live) -> Result<(), KubeError> {
    let Some(set) = &live.set else { return Ok(()) };
    let patch = json!({"metadata": {"annotations": {RESETS: resets}}});
    api::merge_patch(&ctx.client, set, "annotate", patch).await
}

/// Records a new value on a standby, so that a promotion does not repeat the other region's reset.
pub(super) async fn skip_on_standby(
    object: &StreamsApp,
    ctx: &Context,
    live: &Live,
) -> Result<(), KubeError> {
    let (request, resets) = request(object, live.set.as_ref());
    if !is_standby(live.cluster.as_ref()) || live.set.is_none() || request == Request::Nothing {
        return Ok(());
    }
    // An edit that came with the reset must not be checked against this version.
    if request == Request::Due
        && let Some(config) = &live.config
    {
        api::delete(&ctx.client, config).await?;
    }
    record(ctx, &resets, live).await?;
    AppEvent::ResetSkipped("the cluster is not the primary").publish(object, ctx).await;
    Ok(())
}

/// Advances a pending reset, returning a health status until it is done. Nothing else may be
/// applied meanwhile, since an accompanying edit is not checked against the state.
pub(super) async fn advance(
    ctx: &Context,
    library: &dyn AppLibrary,
    desired: &Desired,
    live: &Live,
) -> Result<Result<(), Health>, KubeError> {
    let waiting = |text: &str| Health::reconciling(Reason::Applying, format!("resetting: {text}"));
    if let Err(cause) = ctx.check_namespace_managed(&desired.namespace).await? {
        return Ok(Err(waiting(&cause.to_string())));
    }
    if let Some(set) = live.set.as_ref()
        && !recreate::is_stopped(live)
    {
        api::merge_patch(&ctx.client, set, "stop", json!({"spec": {"replicas": 0}})).await?;
        return Ok(Err(waiting("the workers stop first")));
    }
    if recreate::running_pods(live, Timestamp::now()).next().is_some() {
        return Ok(Err(waiting("waiting for their pods to end")));
    }
    let versions = edit::running(live).into_iter().chain([desired.app.as_str()]);
    let versions: Vec<_> = versions.filter_map(edit::spec_of).collect();
    let reset = ctx.kafka.reset_app(&desired.address, library, &desired.application_id, &versions);
    Ok(reset.await.map_err(|failure| match failure {
        KafkaError::Retriable(text) => waiting(&text),
        KafkaError::Rejected(text) => {
            Health::stalled(Reason::BrokerRefused, format!("annotation {RESET}: {text}"))
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn app(value: &str, image: Option<&str>) -> StreamsApp {
        let metadata = json!({"name": "x", "annotations": {RESET: value}});
        let spec = json!({"clusterRef": {"name": "demo"}, "image": image});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
    }

    #[test]
    fn operator_upgrade_triggers_no_reset() {
        let mut set = StatefulSet::default();
        assert!(matches!(request(&app("1", None), Some(&set)).0, Request::Skipped(_)));
        let (_, record) = request(&app("", None), Some(&set));
        set.annotations_mut().insert(RESETS.to_owned(), record);
        assert_eq!(request(&app("1", None), Some(&set)).0, Request::Due);
    }

    #[test]
    fn each_new_value_is_due_once() {
        let mut set = None::<StatefulSet>;
        let mut fetch_status = |value: &str, image| {
            let (request, record) = request(&app(value, image), set.as_ref());
            let annotations = set.get_or_insert_default().annotations_mut();
            annotations.insert(RESETS.to_owned(), record);
            request
        };
        let is_skipped =
            |request, cause| matches!(request, Request::Skipped(t) if t.contains(cause));
        assert!(is_skipped(fetch_status("1", None), "created with it"));
        assert_eq!(fetch_status("1", None), Request::Nothing);
        assert_eq!(fetch_status("2", None), Request::Due);
        assert_eq!(
            [fetch_status(" 2 ", None), fetch_status("", None), fetch_status("2", None)],
            [Request::Nothing; 3]
        );
        assert!(is_skipped(fetch_status("1", None), "this value before"));
        assert!(is_skipped(fetch_status("3", Some("own:1")), "only the image"));
        assert_eq!(fetch_status("3", None), Request::Nothing);
    }
}
