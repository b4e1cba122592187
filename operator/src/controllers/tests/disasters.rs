//! The same manifests, applied after each disaster, against a real broker that archives to a
//! directory.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use broker_testing::TestBroker;
use client::{Client, ClientConfig};
use crds::scheduled_backup::LABEL;
use crds::{Backup, Restore, ScheduledBackup};
use tempfile::TempDir;

use super::*;
use crate::reconciler::Context;

/// Timeout that only a hung test reaches.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A namespace with the Cluster `demo`. Dropping it loses everything but the archives.
struct Site {
    api: FakeApi,
    ctx: Context,
    client: Client,
    broker: TestBroker,
}

impl Site {
    async fn start(own: &Path, source: Option<&Path>) -> Self {
        let broker = TestBroker::start(&[
            ("archive.url", own.to_str().unwrap()),
            ("archive.recovery.url", source.map_or("", |path| path.to_str().unwrap())),
            ("archive.interval.ms", "200"),
        ])
        .await;
        let (api, ctx) = FakeApi::start().await;
        let client = Client::new(ClientConfig::new(&broker.bootstrap()));
        ctx.kafka.put("demo-kafka.shop.svc:9092", client.clone());
        let mut spec = json!({"security": {"mode": "disabled"}, "archive": {"url": own}, "pod": {
            "volumes": [{"name": "archive", "persistentVolumeClaim": {"claimName": "archive"}}],
            "volumeMounts": [{"name": "archive", "mountPath": own.parent()}]}});
        if let Some(source) = source {
            spec["bootstrap"] = json!({"recovery": {"source": {"url": source}}});
        }
        api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
        reconciled::<Cluster>(&api, &ctx, "demo").await;
        start_pods(&api, 0..1, None);
        Self { api, ctx, client, broker }
    }

    async fn ready(own: &Path, source: Option<&Path>) -> Self {
        let site = Self::start(own, source).await;
        site.until::<Cluster>("demo", is_ready).await;
        site
    }

    fn apply<K: Reconcile>(&self, name: &str, mut spec: Value) {
        spec["clusterRef"] = json!({"name": "demo"});
        self.api.put(&path::<K>(name), object(K::KIND, name, spec));
    }

    /// Reconciles an object until it satisfies `holds`.
    async fn until<K: Reconcile>(&self, name: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let started = Instant::now();
        loop {
            let object = reconciled::<K>(&self.api, &self.ctx, name).await;
            if holds(&object) {
                return object;
            }
            assert!(started.elapsed() < TIMEOUT, "{object}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Applies an object with a default spec, and returns it once it is ready.
    async fn create<K: Reconcile>(&self, name: &str) -> Value {
        self.apply::<K>(name, json!({}));
        self.until::<K>(name, is_ready).await
    }

    async fn topics(&self) -> Vec<String> {
        let topics = self.client.admin().list_topics().await.unwrap();
        let mut names = Vec::from_iter(topics.iter().map(|topic| topic.name.to_string()));
        names.sort();
        names
    }

    async fn backups(&self) -> Vec<String> {
        let response = self.client.admin().request(None, &archive_api::admin::describe()).await;
        archive_api::admin::status(&response.unwrap()).unwrap().backups.into_keys().collect()
    }

    /// Creates a Topic and a Backup with one name, and loses the namespace. Returns the Backup.
    async fn back_up_and_fail(mut self, name: &str) -> Value {
        self.create::<Topic>(name).await;
        let backup = self.create::<Backup>(name).await;
        self.broker.stop().await;
        backup
    }
}

fn is_ready(object: &Value) -> bool {
    condition(object, "Ready").0 == "True"
}

fn is_stalled(object: &Value) -> bool {
    stalled(object).is_some()
}

fn locations(root: &TempDir) -> [PathBuf; 3] {
    ["a", "b", "c"].map(|name| root.path().join(name))
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_cluster_in_front_of_its_archive_stalls_and_gets_no_topics() {
    let root = TempDir::new().unwrap();
    let [a, ..] = locations(&root);
    Site::ready(&a, None).await.back_up_and_fail("lines").await;

    let site = Site::start(&a, None).await;
    site.apply::<Topic>("lines", json!({}));
    site.apply::<Backup>("lines", json!({}));
    let never_ready = |cluster: &Value| {
        assert!(!is_ready(cluster), "{cluster}");
        is_stalled(cluster)
    };
    let cluster = site.until::<Cluster>("demo", never_ready).await;
    assert_eq!(condition(&cluster, "Archiving").1, "LocationOccupied");
    for way_out in ["to spec.bootstrap.recovery.source", "to start without data"] {
        assert!(ready_message(&cluster).contains(way_out), "{cluster}");
    }
    let is_waiting = |object: &Value| condition(object, "Ready").1 == "ClusterNotReady";
    assert!(is_waiting(&reconciled::<Topic>(&site.api, &site.ctx, "lines").await));
    assert!(is_waiting(&reconciled::<Backup>(&site.api, &site.ctx, "lines").await));
    assert_eq!(site.topics().await, [""; 0]);

    // The broker has yet to restart with this edit.
    edit(&site.api, &path::<Cluster>("demo"), |cluster| {
        cluster["spec"]["bootstrap"] = json!({"recovery": {"source": {"url": a}}});
        cluster["spec"]["archive"] = Value::Null;
    });
    let cluster = reconciled::<Cluster>(&site.api, &site.ctx, "demo").await;
    assert_eq!(cluster["status"]["recovery"]["phase"], "Pending");
}

#[tokio::test(flavor = "multi_thread")]
async fn second_recovery_stalls_until_it_has_the_newest_archive() {
    let root = TempDir::new().unwrap();
    let [a, b, c] = locations(&root);
    Site::ready(&a, None).await.back_up_and_fail("first").await;
    Site::ready(&b, Some(&a)).await.back_up_and_fail("second").await;

    let cluster = Site::start(&b, Some(&a)).await.until::<Cluster>("demo", is_stalled).await;
    let message = ready_message(&cluster);
    assert!(message.contains("is newer than the recovery's source"), "{message}");
    assert_eq!(message.matches("a restore point of 2").count(), 2, "{message}");
    assert_eq!(Site::ready(&c, Some(&b)).await.topics().await, ["first", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_from_an_empty_source_stalls() {
    let root = TempDir::new().unwrap();
    let [a, b, _] = locations(&root);
    std::fs::create_dir(&a).unwrap();
    let cluster = Site::start(&b, Some(&a)).await.until::<Cluster>("demo", is_stalled).await;
    assert!(ready_message(&cluster).contains("has no restore point"), "{cluster}");
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_keeps_its_restore_point_after_each_recovery() {
    let root = TempDir::new().unwrap();
    let [a, b, c] = locations(&root);
    let original = Site::ready(&a, None).await.back_up_and_fail("first").await;
    for (own, source, name) in [(&b, &a, "second"), (&c, &b, "third")] {
        let site = Site::ready(own, Some(source)).await;
        let backup = site.create::<Backup>("first").await;
        for field in ["archiveUrl", "restorePoint"] {
            assert_eq!(backup["status"][field], original["status"][field]);
        }
        assert_eq!(site.backups().await, [""; 0]);

        let topics = json!([{"name": "first", "newName": "copy"}]);
        site.apply::<Restore>(
            "undo",
            json!({"recoveryTarget": {"backup": "first"}, "topics": topics}),
        );
        let restore = site.until::<Restore>("undo", is_stalled).await;
        assert!(ready_message(&restore).contains("was taken before a recovery"), "{restore}");
        assert!(
            ready_message(&restore).contains("--from-recovery (source: recovery)"),
            "{restore}"
        );
        site.back_up_and_fail(name).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn schedule_deletes_only_the_backups_that_it_created() {
    let root = TempDir::new().unwrap();
    let site = Site::ready(&root.path().join("a"), None).await;
    let names =
        ["often-202001010000", "often-202001010001", "often-202001010002", "often-202001010003"];
    let [declared, without_object, own_old, own_new] = names;
    for name in names {
        site.create::<Backup>(name).await;
    }
    site.api.remove(&path::<Backup>(without_object));
    for name in [own_old, own_new] {
        edit(&site.api, &path::<Backup>(name), |it| {
            it["metadata"]["labels"] = json!({LABEL: "often"});
        });
    }
    site.apply::<ScheduledBackup>("often", json!({"schedule": "* * * * *", "historyLimit": 1}));
    let is_pruned = |_: &Value| site.api.get(&path::<Backup>(own_old)).is_none();
    site.until::<ScheduledBackup>("often", is_pruned).await;
    // Any later backup shows that the deletion has reached the status.
    site.create::<Backup>("later").await;
    assert_eq!(site.backups().await, ["later", declared, without_object, own_new]);
    site.until::<Backup>(declared, is_ready).await;

    edit(&site.api, &path::<ScheduledBackup>("often"), |it| it["spec"]["suspend"] = json!(true));
    let schedule = site.until::<ScheduledBackup>("often", is_ready).await;
    assert!(ready_message(&schedule).ends_with(&format!("2, from {declared}")), "{schedule}");
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_ends_when_the_broker_reports_none() {
    let root = TempDir::new().unwrap();
    let site = Site::ready(&root.path().join("a"), None).await;
    let damaged = json!({"type": "Damaged", "status": "True", "reason": "DamagedRecords",
        "message": "", "lastTransitionTime": "2027-01-01T00:00:00Z"});
    edit(&site.api, &path::<Cluster>("demo"), |cluster| {
        cluster["status"]["conditions"].as_array_mut().unwrap().push(damaged);
    });
    site.until::<Cluster>("demo", |cluster| !cluster.to_string().contains("DamagedRecords")).await;
}
