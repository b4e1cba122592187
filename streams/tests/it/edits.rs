//! Edits of a declared app between runs. Every run starts without local state.

use crate::reset::{in_time, remove_members};
use crate::support::{Cluster, wait_for, words};
use client::ProducerRecord;
use std::sync::Arc;
use streams::{Reset, Topology, WorkerState};

const MANIFEST: &str = "app-vltava-manifest-changelog";

/// Reads `users` as one of the app's `inputs`, and groups it by value.
fn app(inputs: &str, condition: &str, aggregation: &str) -> Arc<Topology> {
    let yaml = format!(
        "{inputs}: [{{name: users, topic: users}}]
pipelines:
- name: regions
  from: users
  steps:
  - {{name: some, filter: {{where: \"{condition}\"}}}}
  - {{name: by-region, groupBy: {{key: value}}}}
  - {{{aggregation}}}
  to: {{topic: out}}"
    );
    let spec = serde_json::from_value(serde_saphyr::from_str(&yaml).unwrap()).unwrap();
    Arc::new(streams::app::compile_app(&spec).unwrap())
}

async fn cluster() -> Cluster {
    let cluster = Cluster::start().await;
    cluster.create(&[("users", 2), ("out", 1)]).await;
    put(&cluster, "anna", "asia").await;
    put(&cluster, "ben", "asia").await;
    cluster
}

async fn put(cluster: &Cluster, user: &'static str, region: &'static str) {
    cluster.produce(vec![ProducerRecord::new("users", region).with_key(user)]).await;
}

async fn run(cluster: &Cluster, topology: &Arc<Topology>) {
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", topology, dir.path()).await;
    worker.caught_up().await.unwrap();
    worker.shutdown().await;
    remove_members(cluster).await;
}

async fn assert_rejected(cluster: &Cluster, topology: &Arc<Topology>, reason: &str) {
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", topology, dir.path()).await;
    let status = wait_for(&worker, |status| status.state == WorkerState::Error).await;
    assert!(status.message.as_ref().unwrap().contains(reason), "{status:?}");
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_edit_can_be_undone_or_applied_with_a_reset() {
    in_time(async {
        let cluster = cluster().await;
        let [old, new] =
            ["key != 'ben'", "true"].map(|filter| app("tables", filter, "name: c, count: {}"));
        run(&cluster, &old).await;
        put(&cluster, "ben", "europe").await;
        assert_rejected(&cluster, &new, "`some` has changed upstream").await;
        run(&cluster, &old).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia"]));
        assert_eq!(cluster.read(MANIFEST).await.len(), 1);

        let reset = Reset::plan(&cluster.admin, "app", &[&new]).await.unwrap();
        assert!(!reset.to_string().contains(MANIFEST));
        reset.carry_out(&cluster.admin).await.unwrap();
        run(&cluster, &new).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia europe"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_store_keeps_its_type_until_its_changelog_is_deleted() {
    in_time(async {
        let cluster = cluster().await;
        let halves = app("sources", "true", "name: c, aggregate: {init: '0.0', add: agg + 0.5}");
        run(&cluster, &app("sources", "true", "name: c, count: {}")).await;
        put(&cluster, "cyril", "asia").await;
        run(&cluster, &app("sources", "true", "name: d, count: {}")).await;
        assert_rejected(&cluster, &halves, "its value was long and is double").await;
        cluster.admin.delete_topics(&["app-c-changelog".to_owned()]).await.unwrap();
        run(&cluster, &halves).await;
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_invalid_manifest_and_adopts_state_without_one() {
    in_time(async {
        let cluster = cluster().await;
        let counts = app("tables", "true", "name: c, count: {}");
        run(&cluster, &counts).await;
        cluster.produce(vec![ProducerRecord::new(MANIFEST, "{").with_key("manifest")]).await;
        assert_rejected(&cluster, &counts, "is not a manifest").await;
        cluster.admin.delete_topics(&[MANIFEST.to_owned()]).await.unwrap();
        put(&cluster, "ben", "europe").await;
        run(&cluster, &counts).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia europe"]));
        cluster.shutdown().await;
    })
    .await;
}
