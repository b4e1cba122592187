use crds::Reason;
use serde_json::json;

use super::*;
use crate::testing::FakeApi;

fn cluster() -> Cluster {
    let object = json!({
        "apiVersion": crds::API_VERSION, "kind": "Cluster", "metadata": {"name": "demo", "namespace": "shop", "uid": "u-demo"}, "spec": {}});
    serde_json::from_value(object).unwrap()
}

#[tokio::test]
async fn event_lists_upgraded_features() {
    let (api, ctx) = FakeApi::start().await;
    let progress = Health::reconciling(Reason::Rolling, "group.version from 0 to 1");
    publish_event(&cluster(), &ctx, &Action::Command(Command::RaiseFeatures), &progress).await;
    assert_eq!(api.notes(), ["group.version from 0 to 1"]);
}

#[tokio::test]
async fn publishes_intent_only_when_user_must_act() {
    let (api, ctx) = FakeApi::start().await;
    let cluster = cluster();
    let record_intent = Action::RecordIntent(Box::default());
    let working = Health::reconciling(Reason::ReplacingVolume, "broker 1 has recovered all data");
    publish_event(&cluster, &ctx, &record_intent, &working).await;
    assert_eq!(api.notes(), [""; 0]);
    let stalled = Health::stalled(Reason::VolumeLost, "partitions of topic orders have no leader");
    publish_event(&cluster, &ctx, &record_intent, &stalled).await;
    assert_eq!(api.notes(), ["partitions of topic orders have no leader"]);
}
