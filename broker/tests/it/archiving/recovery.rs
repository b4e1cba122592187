//! Restores of whole clusters and of single topics.

use std::collections::BTreeMap;

use archive_api::{RECOVERY, RestoreRequest, Target, TopicSelection};
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::messages::{
    IncrementalAlterConfigsRequest, ListConfigResourcesRequest, OffsetForLeaderEpochRequest,
};

use super::*;

async fn restore(client: &Client, name: &str, request: RestoreRequest) -> RestoreStatus {
    let request = admin::create_restore(name, &request);
    admin::check(&client.admin().request(None, &request).await.unwrap()).unwrap();
    finished(client, name).await
}

fn topic(name: &str, new_name: Option<&str>) -> RestoreRequest {
    let name = name.to_owned();
    let new_name = new_name.map(str::to_owned);
    let topics = vec![TopicSelection { name, new_name, ..Default::default() }];
    RestoreRequest { topics, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_cluster_returns_with_whole_transactions_and_its_settings() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(3, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "tiered", &TIERED).await.unwrap();
    create(&client, "plain", &[("max.message.bytes", "4321")]).await.unwrap();
    create(&client, "empty", &[]).await.unwrap();
    let quotas = BTreeMap::from([("producer_byte_rate".to_owned(), Some(1e6))]);
    client.admin().set_user_quotas("alice", &quotas).await.unwrap();
    let position = (TopicPartition::new("plain", 0), 2);
    client.admin().alter_offsets("group", std::slice::from_ref(&position)).await.unwrap();
    let open = transactional(&client, "open").await;
    let producer = transactional(&client, "busy").await;
    let transactions = async {
        for number in 0..=usize::MAX {
            begin(&producer, &["tiered", "plain"], &value(number)).await;
            match number % 4 {
                0 => producer.abort_transaction().await.unwrap(),
                _ => producer.commit_transaction().await.unwrap(),
            }
        }
    };
    let backups = async {
        let has_moved =
            async || (offset(&cluster, "tiered", EARLIEST_LOCAL).await > 20).then_some(());
        eventually("segments are removed", has_moved).await;
        begin(&open, &["tiered", "plain"], "never committed").await;
        backup(&client, "last").await
    };
    let point = tokio::select! {
        () = transactions => unreachable!(),
        point = backups => point,
    };
    cluster.end().await;

    let source = [
        ("archive.recovery.url", store.path().to_str().unwrap()),
        ("archive.recovery.backup", "last"),
    ];
    let before = objects(store.path(), "chunk").len();
    let mut restored = start(3, new_store.path(), &source).await;
    let client = restored.client();
    let status = finished(&client, RECOVERY).await;
    assert_eq!((status.phase, status.point), (Phase::Completed, Some(point)));
    let records = read(&restored, "tiered").await;
    let values = |records: &Records| Vec::from_iter(records.iter().map(|it| it.1.clone()));
    let expected = (0..).filter(|number| number % 4 != 0).map(value).take(records.len());
    assert!(records.len() > 5);
    assert_eq!(values(&records), Vec::from_iter(expected));
    assert_eq!(records[0].0, 2, "the first transaction and its marker keep their offsets");
    assert_eq!(values(&read(&restored, "plain").await), values(&records));
    assert_eq!(offset(&restored, "empty", LATEST).await, 0);
    assert_eq!(client.admin().committed_offsets("group").await.unwrap(), [position].into());
    assert_eq!(client.admin().user_quotas("alice").await.unwrap()["producer_byte_rate"], 1e6);
    let configs = client.admin().describe_topic_configs(&["plain".to_owned()]).await.unwrap();
    assert!(format!("{configs:?}").contains("4321"));

    // A complete point shows that the new archive no longer depends on the old one.
    let producer = transactional(&client, "busy").await;
    begin(&producer, &["tiered"], "new").await;
    producer.commit_transaction().await.unwrap();
    backup(&client, "independent").await;
    assert_eq!(objects(store.path(), "chunk").len(), before);
    drop(store);
    for id in 0..3 {
        restored.stop(id).await;
        restored.restart(id).await;
    }
    let again = read(&restored, "tiered").await;
    assert_eq!((&again[..records.len()], &*again[records.len()].1), (&records[..], "new"));
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn epochs_of_the_lost_cluster_end_at_the_restore_point() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    write(&client, "t", 0..5, now_ms()).await;
    backup(&client, "last").await;
    cluster.end().await;

    let source = [("archive.recovery.url", store.path().to_str().unwrap())];
    let restored = start(1, new_store.path(), &source).await;
    let client = restored.client();
    finished(&client, RECOVERY).await;
    write(&client, "t", 5..20, now_ms()).await;
    let partition = OffsetForLeaderPartition {
        leader_epoch: 50,
        current_leader_epoch: -1,
        ..Default::default()
    };
    let topics = vec![OffsetForLeaderTopic { topic: "t".into(), partitions: vec![partition] }];
    let request = OffsetForLeaderEpochRequest { topics, ..Default::default() };
    let response = crate::cluster_protocol::connect(&restored, 0).await.call(&request, 4).await;
    assert_eq!(response.topics[0].partitions[0].end_offset, 5);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_topic_returns_while_the_cluster_serves() {
    let store = TempDir::new().unwrap();
    let cluster = start(3, store.path(), &[]).await;
    let client = cluster.client();
    let base_ms = now_ms() - 60_000;
    for (name, configs) in [("plain", &[][..]), ("tiered", &TIERED)] {
        create(&client, name, configs).await.unwrap();
        write(&client, name, 0..60, base_ms).await;
        client.admin().delete_records(&[(TopicPartition::new(name, 0), 7)]).await.unwrap();
        let early = backup(&client, &format!("{name}-early")).await;
        write(&client, name, 60..70, base_ms).await;
        let late = backup(&client, &format!("{name}-late")).await;
        let exists = restore(&client, &format!("{name}-exists"), topic(name, None)).await;
        assert!(
            exists.phase == Phase::Failed && exists.message.unwrap().contains("already exists")
        );

        client.admin().delete_topics(&[name.to_owned()]).await.unwrap();
        backup(&client, &format!("{name}-deleted")).await;
        let status = restore(&client, name, topic(name, None)).await;
        assert!(status.point.unwrap().sequence >= late.sequence, "{status:?}");
        write(&cluster.client(), name, 70..75, base_ms).await;
        assert_eq!(read(&cluster, name).await, numbered(7..75));

        let copy = format!("{name}-copy");
        let target = Target { time_ms: Some(early.time_ms), ..Target::default() };
        let status =
            restore(&client, &copy, RestoreRequest { target, ..topic(name, Some(&copy)) }).await;
        assert_eq!((status.phase, status.point), (Phase::Completed, Some(early)));
        assert_eq!(read(&cluster, &copy).await, numbered(7..60));
    }
    backup(&client, "with-the-restored-topics").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn compacted_topic_keeps_its_log_start() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("log.cleaner.backoff.ms", "50")]).await;
    let client = cluster.client();
    let configs =
        [("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")];
    create(&client, "table", &configs).await.unwrap();
    let producer = crate::cluster::producer(&client);
    for number in 0..60 {
        let record = ProducerRecord::new("table", value(number)).with_key("key");
        producer.send(record).await.unwrap().await.unwrap();
    }
    let mut attempts = 0..;
    let copy = eventually("the archive has the compacted log", async || {
        let copy = format!("copy-{}", attempts.next()?);
        backup(&client, &copy).await;
        restore(&client, &copy, topic("table", Some(&copy))).await;
        let records = read(&cluster, &copy).await;
        assert_eq!(records.last(), numbered(59..60).last());
        (records[0].0 > 0).then_some(copy)
    })
    .await;
    assert_eq!(offset(&cluster, &copy, EARLIEST).await, 0);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovers_more_settings_than_a_metadata_frame_holds() {
    const CLIENT_METRICS: i8 = 16;
    const SUBSCRIPTIONS: usize = 600;
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    // Every point copies the settings, so frequent points would delay the requests that add them.
    let cluster = start(1, store.path(), &[("archive.interval.ms", "10000")]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    write(&client, "t", 0..3, now_ms()).await;
    let subscription = |number: usize| AlterConfigsResource {
        resource_type: CLIENT_METRICS,
        resource_name: number.to_string().into(),
        configs: vec![AlterableConfig {
            name: "metrics".into(),
            value: Some("m".repeat(30_000).into()),
            ..Default::default()
        }],
    };
    for first in (0..SUBSCRIPTIONS).step_by(50) {
        let resources = (first..first + 50).map(subscription).collect();
        let request = IncrementalAlterConfigsRequest { resources, ..Default::default() };
        let responses = client.admin().request(None, &request).await.unwrap().responses;
        assert!(responses.iter().all(|it| it.error_code == 0), "{:?}", responses[0]);
    }
    backup(&client, "last").await;
    cluster.end().await;

    let source = [("archive.recovery.url", store.path().to_str().unwrap())];
    let restored = start(1, new_store.path(), &source).await;
    let client = restored.client();
    let request = ListConfigResourcesRequest { resource_types: vec![CLIENT_METRICS] };
    let listed =
        async || Some(client.admin().request(None, &request).await.ok()?.config_resources.len());
    // An unoptimised build encodes the settings slowly, so the timeout applies to each step.
    for count in (1..SUBSCRIPTIONS).step_by(50) {
        eventually("more settings are recovered", async || {
            listed().await.filter(|it| *it >= count)
        })
        .await;
    }
    assert_eq!(finished(&client, RECOVERY).await.phase, Phase::Completed);
    assert_eq!(read(&restored, "t").await, numbered(0..3));
    assert_eq!(listed().await, Some(SUBSCRIPTIONS));
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_that_lost_its_metadata_leaves_the_archive_alone() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    create(&cluster.client(), "t", &[]).await.unwrap();
    backup(&cluster.client(), "b").await;
    cluster.end().await;
    let points = || std::fs::read_dir(store.path().join("points")).unwrap().count();

    // The cluster id is the same, as after the loss of all volumes on Kubernetes.
    let empty = start(1, store.path(), &[("archive.retention.ms", "1")]).await;
    let client = empty.client();
    let before = points();
    let error = eventually("it is reported", async || status(&client).await?.error).await;
    assert!(error.contains("is the archive of another cluster"), "{error}");
    assert_eq!(points(), before);
    empty.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_from_a_wrong_location_keeps_the_cluster_empty() {
    let store = TempDir::new().unwrap();
    let wrong = TempDir::new().unwrap();
    let cluster =
        start(1, store.path(), &[("archive.recovery.url", wrong.path().to_str().unwrap())]).await;
    let client = cluster.client();
    let message = async || status(&client).await?.restores.remove(RECOVERY)?.message;
    assert!(eventually("it is reported", message).await.contains("has no restore point"));
    let problem = "vltava_broker_problems{cause=\"archive_failing\"";
    eventually("it is a problem", async || metric(&cluster, 0, problem).await.filter(|it| *it > 0))
        .await;
    let mut conn = crate::cluster_protocol::connect(&cluster, 0).await;
    let topic = protocol::messages::create_topics_request::CreatableTopic {
        name: "t".into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let request =
        protocol::messages::CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    assert_eq!(
        conn.call(&request, 7).await.topics[0].error_code,
        ErrorCode::BROKER_NOT_AVAILABLE.0
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_per_point_do_not_grow_with_idle_partitions() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    crate::cluster::create(&client, "wide", 100).await;
    let producer = crate::cluster::producer(&client);
    for partition in 0..100 {
        let record =
            ProducerRecord { partition: Some(partition), ..ProducerRecord::new("wide", "a") };
        producer.send(record).await.unwrap();
    }
    producer.flush().await.unwrap();
    let requests = async || {
        let mut total = 0;
        for operation in ["write", "read", "list", "delete"] {
            let series =
                format!("vltava_broker_archive_requests_total{{operation=\"{operation}\"}}");
            total += metric(&cluster, 0, &series).await.unwrap();
        }
        total
    };
    // Chunks may follow the first complete point, if the round had no time for them.
    eventually("the archive is quiet", async || {
        let first = backup(&client, &format!("a{}", now_ms())).await;
        let before = requests().await;
        let later = async || {
            status(&client).await?.newest_point.filter(|it| it.sequence > first.sequence + 3)
        };
        let last = eventually("more points follow", later).await;
        (requests().await - before <= 8 * (last.sequence - first.sequence + 1)).then_some(())
    })
    .await;
    cluster.end().await;
}
