//! Connector annotation requests.

use crds::connector::resource::Connector;

use super::connectors::{api_with_worker, create};
use super::*;
use crate::reconciler::Context;

/// Sets the state and an annotation, reconciles several times with a stale status, and returns the
/// object.
async fn request(api: &FakeApi, ctx: &Context, state: &str, key: &str, value: &str) -> Value {
    let mut object = api.get(&path::<Connector>("in")).unwrap();
    object["spec"]["state"] = json!(state);
    object["metadata"]["annotations"][format!("vltava.dev/{key}")] = json!(value);
    api.put(&path::<Connector>("in"), object);
    let cached = guard(api, "in");
    for _ in 0..3 {
        reconcile_object::<Connector>(&cached, ctx).await.unwrap();
    }
    reconcile_object::<Connector>(&guard(api, "in"), ctx).await.unwrap();
    api.get(&path::<Connector>("in")).unwrap()
}

#[tokio::test]
async fn shows_and_alters_offsets_once_while_stopped() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    let object = request(&api, &ctx, "stopped", "reset-offsets", "1").await;
    assert_eq!(worker.requests(), ["DELETE /connectors/in/offsets"]);
    assert_eq!(object["status"]["resetOffsets"]["result"], "Done");
    assert_eq!(object["status"]["offsets"], r#"{"offsets":[{"offset":{"position":3}}]}"#);
    assert_eq!(condition(&object, "Ready").0, "True");
    let object = request(&api, &ctx, "running", "reset-offsets", "1").await;
    assert_eq!(object["status"].get("offsets"), None);
    request(&api, &ctx, "stopped", "alter-offsets", r#"{"offsets":[]}"#).await;
    assert_eq!(worker.requests(), ["PATCH /connectors/in/offsets"]);
    let object = request(&api, &ctx, "running", "reset-offsets", "2").await;
    assert_eq!(worker.requests(), [""; 0]);
    assert_eq!(condition(&object, "Stalled"), ("True".to_owned(), "ConnectorRefused".to_owned()));
}

#[tokio::test]
async fn unrecorded_request_is_not_sent() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    api.reject(&[format!("{}/status", path::<Connector>("in"))]);
    request(&api, &ctx, "running", "restart", "1").await;
    assert_eq!(worker.requests(), [""; 0]);
    api.reject(&[]);
    request(&api, &ctx, "running", "restart", "1").await;
    assert_eq!(
        worker.requests(),
        ["POST /connectors/in/restart?includeTasks=true&onlyFailed=false"]
    );
}

#[tokio::test]
async fn auto_restart_requires_annotation() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    worker.set_state("FAILED");
    request(&api, &ctx, "running", "auto-restart", "false").await;
    assert_eq!(worker.requests(), [""; 0]);
    let object = request(&api, &ctx, "running", "auto-restart", "true").await;
    let requests = worker.requests();
    assert_eq!(requests[0], "POST /connectors/in/restart?includeTasks=true&onlyFailed=true");
    assert_eq!(object["status"]["autoRestart"]["count"], requests.len());
}

#[tokio::test]
async fn skips_annotation_whose_record_was_pruned() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    let mut object = request(&api, &ctx, "stopped", "reset-offsets", "1").await;
    assert_eq!(worker.requests().len(), 1);
    object["status"] = json!({"state": "STOPPED"});
    api.put(&path::<Connector>("in"), object);
    let object = request(&api, &ctx, "stopped", "reset-offsets", "1").await;
    assert_eq!(worker.requests(), [""; 0]);
    assert_eq!(object["status"]["resetOffsets"]["result"], "Skipped");
    assert_eq!(condition(&object, "Ready").0, "True");
    assert!(object["status"]["conditions"].to_string().contains("vltava.dev/reset-offsets"));
}

#[tokio::test]
async fn timeout_keeps_offsets_and_does_not_repeat_restart() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    let before = request(&api, &ctx, "stopped", "restart", "").await;
    worker.time_out();
    let after = request(&api, &ctx, "stopped", "restart", "").await;
    assert_eq!(after["status"]["offsets"], before["status"]["offsets"].as_str().unwrap());
    let object = request(&api, &ctx, "running", "restart", "1").await;
    assert_eq!(worker.requests().len(), 1);
    assert_eq!(object["status"]["restart"]["result"], "Sent");
    assert!(object["status"]["conditions"].to_string().contains("may or may not"));
}
