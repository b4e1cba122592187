//! Two clusters that follow each other's archives. The simulation tests their changes under faults.

use std::collections::BTreeMap;

use archive_api::{Role, RoleChange, StandbyStatus};
use security::sasl::scram::Hash;

use super::*;

const FAILOVER: RoleChange = RoleChange::Failover { allows_partial: false };

struct Region {
    cluster: Cluster,
    client: Client,
    store: TempDir,
}

/// Returns a primary and its standby.
async fn pair(brokers: usize, more: &[(&str, &str)]) -> [Region; 2] {
    let stores = [(); 2].map(|()| TempDir::new().unwrap());
    let urls = stores.each_ref().map(|store| store.path().to_str().unwrap().to_owned());
    let region = async |store: TempDir, peer: &str| {
        let configs = [&[("archive.peer.url", peer)], more].concat();
        let cluster = start(brokers, store.path(), &configs).await;
        Region { client: cluster.client(), cluster, store }
    };
    let [first, second] = stores;
    let regions = [region(first, &urls[1]).await, region(second, &urls[0]).await];
    regions[0].change(RoleChange::Promote, Role::Primary).await;
    regions
}

impl Region {
    async fn request(&self, change: RoleChange) {
        eventually("the request is stored", async || {
            let response = self.client.admin().request(None, &admin::change_role(change)).await;
            admin::check(&response.ok()?).ok()
        })
        .await;
    }

    async fn change(&self, change: RoleChange, role: Role) -> StandbyStatus {
        self.request(change).await;
        self.until("the role changes", |status| status.role == role).await
    }

    async fn until(
        &self,
        condition: &str,
        is_met: impl Fn(&StandbyStatus) -> bool,
    ) -> StandbyStatus {
        eventually(condition, async || status(&self.client).await?.standby.filter(&is_met)).await
    }

    /// Waits until the replicas have everything that `primary` has now.
    async fn catch_up_with(&self, primary: &Self) {
        let sequence = newest_point(primary.store.path()).await.id.sequence + 1;
        self.until("the standby catches up", |status| {
            let points = [status.applied_point, status.copied.complete_point];
            points.iter().all(|id| id.is_some_and(|id| id.sequence > sequence))
        })
        .await;
    }

    async fn take_over_from(&self, primary: &Self) -> StandbyStatus {
        primary.change(RoleChange::Demote, Role::Standby).await;
        self.change(RoleChange::Promote, Role::Primary).await
    }

    async fn values(&self, topic: &str) -> Vec<String> {
        read(&self.cluster, topic).await.into_iter().map(|(_, value)| value).collect()
    }

    async fn restart_with(&mut self, key: &str, url: &Path) {
        self.cluster.properties.push((key.to_owned(), url.to_str().unwrap().to_owned()));
        if self.cluster.brokers[0].is_some() {
            self.cluster.stop(0).await;
        }
        self.cluster.restart(0).await;
    }
}

async fn end(regions: [Region; 2]) {
    for region in regions {
        region.cluster.end().await;
    }
}

/// Both clusters have the same id, so a new producer could get the id of a copied one.
#[tokio::test(flavor = "multi_thread")]
async fn three_switchovers_keep_every_record_at_its_offset() {
    let mut regions = pair(3, &[]).await;
    create(&regions[0].client, "plain", &[]).await.unwrap();
    create(&regions[0].client, "tiered", &TIERED).await.unwrap();
    for round in 0..4 {
        let [primary, standby] = &regions;
        let written = round * 100 + 100;
        for topic in ["plain", "tiered"] {
            write(&primary.cluster.client(), topic, round * 100..written, now_ms()).await;
            assert_eq!(read(&primary.cluster, topic).await, numbered(0..written));
        }
        assert!(create(&standby.client, "rejected", &[]).await.is_err());
        if round < 3 {
            let promotion = standby.take_over_from(primary).await.promotion.unwrap();
            assert_eq!((promotion.number, promotion.loss), (round as u64 + 1, None));
            regions.swap(0, 1);
        }
    }
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_follows_deletions_and_settings() {
    let mut regions = pair(1, &[]).await;
    let [primary, standby] = &mut regions;
    let admin = primary.client.admin();
    for topic in ["idle", "recreated", "deleted"] {
        create(&primary.client, topic, &[]).await.unwrap();
        write(&primary.client, topic, 0..10, now_ms()).await;
    }
    for user in ["kept", "revoked"] {
        admin.upsert_scram_credential(user, Hash::Sha512, 4096, b"salt", "secret").await.unwrap();
    }
    standby.catch_up_with(primary).await;

    admin.delete_records(&[(TopicPartition::new("idle", 0), 4)]).await.unwrap();
    admin.delete_topics(&["recreated".to_owned(), "deleted".to_owned()]).await.unwrap();
    create(&primary.client, "recreated", &[("max.message.bytes", "4321")]).await.unwrap();
    write(&primary.cluster.client(), "recreated", 0..3, now_ms()).await;
    admin.delete_scram_credential("revoked", Hash::Sha512).await.unwrap();
    let quotas = BTreeMap::from([("producer_byte_rate".to_owned(), Some(1e6))]);
    admin.set_user_quotas("kept", &quotas).await.unwrap();
    let position = (TopicPartition::new("idle", 0), 7);
    admin.alter_offsets("group", std::slice::from_ref(&position)).await.unwrap();
    standby.catch_up_with(primary).await;
    standby.cluster.kill(0).await;
    standby.cluster.restart(0).await;

    standby.take_over_from(primary).await;
    assert_eq!(read(&standby.cluster, "idle").await, numbered(4..10));
    assert_eq!(read(&standby.cluster, "recreated").await, numbered(0..3));
    let admin = standby.client.admin();
    assert!(admin.list_topics().await.unwrap().iter().all(|topic| topic.name != "deleted"));
    let configs = admin.describe_topic_configs(&["recreated".to_owned()]).await.unwrap();
    assert!(format!("{configs:?}").contains("4321"));
    let users = admin.describe_scram_credentials(&["kept", "revoked"]).await.unwrap();
    assert_eq!(Vec::from_iter(users.keys()), ["kept"]);
    assert_eq!(admin.user_quotas("kept").await.unwrap()["producer_byte_rate"], 1e6);
    assert_eq!(admin.committed_offsets("group").await.unwrap(), [position].into());
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failover_aborts_open_transactions_and_the_former_primary_follows() {
    let mut regions = pair(1, &[]).await;
    let [former, promoted] = &mut regions;
    for topic in ["debits", "credits"] {
        create(&former.client, topic, &[]).await.unwrap();
    }
    let producer = transactional(&former.client, "transfers").await;
    begin(&producer, &["debits", "credits"], "committed").await;
    producer.commit_transaction().await.unwrap();
    begin(&producer, &["debits", "credits"], "open").await;
    promoted.catch_up_with(former).await;

    // A switchover does not begin while the primary serves.
    promoted.request(RoleChange::Promote).await;
    let is_waiting = |status: &StandbyStatus| {
        status.waiting_for.as_ref().is_some_and(|it| it.contains("has not been demoted"))
    };
    promoted.until("the promotion waits", is_waiting).await;

    former.cluster.kill(0).await;
    let promotion = promoted.change(FAILOVER, Role::Primary).await.promotion.unwrap();
    assert!(promotion.loss.is_some() && promotion.last_failover == 1, "{promotion:?}");
    let producer = transactional(&promoted.client, "transfers").await;
    begin(&producer, &["debits", "credits"], "new").await;
    producer.commit_transaction().await.unwrap();
    for topic in ["debits", "credits"] {
        assert_eq!(promoted.values(topic).await, ["committed", "new"]);
    }

    former.cluster.restart(0).await;
    let is_stopped = |it: &StandbyStatus| it.role == Role::Standby && it.is_fenced && it.is_stalled;
    let error = former.until("the former primary is fenced", is_stopped).await.error.unwrap();
    assert!(error.contains("another history"), "{error}");

    let old_store = std::mem::replace(&mut former.store, TempDir::new().unwrap());
    let url = former.store.path().to_owned();
    former.restart_with("archive.url", &url).await;
    promoted.restart_with("archive.peer.url", &url).await;
    let promotion = former.take_over_from(promoted).await.promotion.unwrap();
    assert_eq!((promotion.number, promotion.last_failover, promotion.loss), (2, 1, None));
    assert_eq!(read(&former.cluster, "debits").await.last(), Some(&(4, "new".to_owned())));
    assert!(newest_point(old_store.path()).await.is_final);
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fenced_primary_keeps_its_unsaved_records_until_its_archive_returns() {
    let mut regions = pair(1, &[]).await;
    let [former, promoted] = &mut regions;
    create(&former.client, "tiered", &TIERED).await.unwrap();
    write(&former.client, "tiered", 0..100, now_ms()).await;
    promoted.catch_up_with(former).await;
    former.cluster.kill(0).await;
    let old_store = std::mem::replace(&mut former.store, TempDir::new().unwrap());
    promoted.change(FAILOVER, Role::Primary).await;
    write(&promoted.client, "tiered", 100..110, now_ms()).await;

    let url = former.store.path().to_owned();
    former.restart_with("archive.url", &url).await;
    promoted.restart_with("archive.peer.url", &url).await;
    let is_waiting = |status: &StandbyStatus| {
        status.waiting_for.as_ref().is_some_and(|it| it.contains("has not saved its last records"))
    };
    former.until("it keeps its records", is_waiting).await;
    // The operator sends this request to every cluster that has `promote: false`.
    former.request(RoleChange::Demote).await;
    former.until("it has the request", |it| it.requested.is_some() && is_waiting(it)).await;
    former.restart_with("archive.url", old_store.path()).await;
    former.until("it saves its records", |status| status.role == Role::Standby).await;
    assert!(newest_point(old_store.path()).await.is_final);

    former.restart_with("archive.url", &url).await;
    former.take_over_from(promoted).await;
    assert_eq!(read(&former.cluster, "tiered").await, numbered(0..110));
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_keeps_its_replicas_when_its_archive_is_an_older_copy() {
    let mut regions = pair(1, &[]).await;
    let [primary, standby] = &mut regions;
    standby.catch_up_with(primary).await;
    let older = newest_point(standby.store.path()).await.id.sequence;
    create(&primary.client, "later", &[]).await.unwrap();
    write(&primary.client, "later", 0..10, now_ms()).await;
    standby.catch_up_with(primary).await;
    standby.cluster.stop(0).await;
    for entry in std::fs::read_dir(standby.store.path().join("points")).unwrap() {
        let entry = entry.unwrap();
        if entry.file_name().to_string_lossy().parse().is_ok_and(|it: u64| it > older) {
            std::fs::remove_file(entry.path()).unwrap();
        }
    }
    let unavailable = TempDir::new().unwrap();
    standby.restart_with("archive.peer.url", unavailable.path()).await;
    let is_reported = |status: &StandbyStatus| {
        status.is_stalled && status.error.as_ref().is_some_and(|it| it.contains("older copy"))
    };
    standby.until("it reports the older copy", is_reported).await;
    assert!(standby.cluster.data_dir(0).join("later-0").exists());

    standby.restart_with("archive.peer.url", primary.store.path()).await;
    standby.take_over_from(primary).await;
    assert_eq!(read(&standby.cluster, "later").await, numbered(0..10));
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_standby_takes_over_an_archive_only_after_its_mirror_has_stopped() {
    let [primary, first] = pair(1, &[]).await;
    create(&primary.client, "t", &[]).await.unwrap();
    write(&primary.client, "t", 0..10, now_ms()).await;
    first.catch_up_with(&primary).await;
    let peer = primary.store.path().to_str().unwrap();
    let configs = [("archive.peer.url", peer), ("archive.interval.ms", "2000")];
    let cluster = start(1, first.store.path(), &configs).await;
    let mut second = Region { client: cluster.client(), cluster, store: first.store };
    let is_waiting = |status: &StandbyStatus| {
        status.error.as_ref().is_some_and(|it| it.contains("another standby"))
    };
    second.until("it waits for the other standby", is_waiting).await;
    first.cluster.end().await;
    second.cluster.stop(0).await;
    second.cluster.properties.retain(|(_, value)| value != "2000");
    second.cluster.restart(0).await;
    second.take_over_from(&primary).await;
    assert_eq!(read(&second.cluster, "t").await, numbered(0..10));
    end([primary, second]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promoted_cluster_repairs_a_tiered_topic_from_its_peer() {
    let regions = pair(1, &[]).await;
    let [primary, standby] = &regions;
    create(&primary.client, "tiered", &TIERED).await.unwrap();
    write(&primary.client, "tiered", 0..300, now_ms()).await;
    standby.catch_up_with(primary).await;
    let first = objects(standby.store.path(), "chunk").into_iter().min().unwrap();
    std::fs::remove_file(first).unwrap();
    standby.take_over_from(primary).await;
    assert_eq!(read(&standby.cluster, "tiered").await, numbered(0..300));
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_does_not_start_a_second_primary() {
    let store = TempDir::new().unwrap();
    let primary = start(1, store.path(), &[]).await;
    create(&primary.client(), "t", &[]).await.unwrap();
    backup(&primary.client(), "first").await;
    let url = store.path().to_str().unwrap();
    let own_store = TempDir::new().unwrap();
    let configs = [("archive.recovery.url", url), ("archive.peer.url", url)];
    let second = start(1, own_store.path(), &configs).await;
    eventually("the recovery is rejected", async || {
        let recovery = status(&second.client()).await?.restores.remove(archive_api::RECOVERY)?;
        recovery.message?.contains("start as its standby").then_some(())
    })
    .await;
    assert!(second.client().admin().list_topics().await.unwrap().is_empty());
    primary.end().await;
    second.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_partition_does_not_hold_back_other_topics() {
    let mut regions = pair(3, &[]).await;
    let [primary, standby] = &mut regions;
    create(&primary.client, "online", &[]).await.unwrap();
    let single = NewTopic { replication_factor: 1, ..NewTopic::new("offline").with_partitions(1) };
    let single = single.with_config("min.insync.replicas", "1");
    primary.client.admin().create_topics(vec![single]).await.unwrap().remove(0).1.unwrap();
    write(&primary.client, "offline", 0..5, now_ms()).await;
    standby.catch_up_with(primary).await;

    let described = primary.client.admin().describe_topics(&["offline".to_owned()]).await.unwrap();
    primary.cluster.stop(described[0].partitions[0].leader as usize).await;
    write(&primary.client, "online", 0..5, now_ms()).await;
    let written = newest_point(primary.store.path()).await.id.sequence + 1;
    let status = standby
        .until("partial points are followed", |status| {
            let lagging = status.copied.lagging_topics.iter().map(|topic| &topic.name);
            lagging.eq(["offline"]) && status.applied_point.is_some_and(|it| it.sequence > written)
        })
        .await;
    assert!(status.copied.complete_point.unwrap().sequence < written);

    let change = RoleChange::Failover { allows_partial: true };
    let loss = standby.change(change, Role::Primary).await.promotion.unwrap().loss.unwrap();
    assert!(loss.contains("records of offline after"), "{loss}");
    for topic in ["online", "offline"] {
        assert_eq!(read(&standby.cluster, topic).await, numbered(0..5));
    }
    end(regions).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn demotion_waits_while_the_standby_is_down() {
    let mut regions = pair(1, &[]).await;
    let [primary, standby] = &mut regions;
    create(&primary.client, "t", &[]).await.unwrap();
    standby.catch_up_with(primary).await;
    standby.cluster.stop(0).await;
    let copied = newest_point(standby.store.path()).await.id;
    let has_passed = async || {
        (newest_point(primary.store.path()).await.id.sequence > copied.sequence + 10).then_some(())
    };
    eventually("the standby is far behind", has_passed).await;

    primary.request(RoleChange::Demote).await;
    let is_waiting = |status: &StandbyStatus| {
        status.waiting_for.as_ref().is_some_and(|it| it.contains("have not caught up"))
    };
    let status = primary.until("the demotion waits", is_waiting).await;
    assert_eq!((status.role, status.copied.newest_point), (Role::Primary, Some(copied)));
    write(&primary.client, "t", 0..5, now_ms()).await;

    standby.cluster.restart(0).await;
    standby.change(RoleChange::Promote, Role::Primary).await;
    assert_eq!(read(&standby.cluster, "t").await, numbered(0..5));
    end(regions).await;
}
