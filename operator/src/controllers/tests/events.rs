//! Events.

use crds::Reason;
use crds::cluster::resource::Cluster;
use serde_json::json;

use super::object;
use crate::kubernetes::Health;
use crate::reconciler::publish;
use crate::testing::FakeApi;

/// Events with the same reason but different notes must not be merged.
#[tokio::test]
async fn each_event_has_its_own_note() {
    let (api, ctx) = FakeApi::start().await;
    let cluster: Cluster = serde_json::from_value(object("Cluster", "demo", json!({}))).unwrap();
    let notes = ["broker 3 has no volume", "broker 1 has one", "broker 3 has no volume"];
    for note in notes {
        publish(&cluster, &ctx, &Health::stalled(Reason::VolumeLost, note)).await;
    }
    assert_eq!(api.notes(), notes);
}
