//! Tests the data that a restore keeps, skips and rejects, and its reports.

use archive::{Chunk, Damage, Object, Point, TailSpan};
use archive_api::{RECOVERY, RETENTION_SUSPENDED, RestoreRequest, Target, TopicSelection};
use protocol::messages::OffsetCommitRequest;
use protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};

use super::*;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

fn source(store: &TempDir) -> (&str, &str) {
    ("archive.recovery.url", store.path().to_str().unwrap())
}

/// Restores `name` from the backup `last` as `new_name`, which also names the restore.
async fn start_restore(
    client: &Client,
    (name, new_name): (&str, &str),
    configs: &[(&str, &str)],
    allows_partial: bool,
) {
    let topics = vec![TopicSelection {
        name: name.to_owned(),
        new_name: Some(new_name.to_owned()),
        configs: configs.iter().map(|&(key, value)| (key.into(), value.into())).collect(),
    }];
    let target = Target { backup: Some("last".to_owned()), time_ms: None, allows_partial };
    let request = RestoreRequest { target, topics, ..Default::default() };
    let response = client.admin().request(None, &admin::create_restore(new_name, &request)).await;
    admin::check(&response.unwrap()).unwrap();
}

/// Waits until the message of a restore contains `text`.
async fn reported(client: &Client, name: &str, text: &str) -> RestoreStatus {
    eventually(&format!("{name} reports {text:?}"), async || {
        let restore = status(client).await?.restores.remove(name)?;
        restore.message.as_ref()?.contains(text).then_some(restore)
    })
    .await
}

/// Waits until retention has emptied a new topic, and so has also visited the others.
async fn retention_has_run(cluster: &Cluster) {
    create(&cluster.client(), "expiring", &[("retention.ms", "1")]).await.unwrap();
    for end in 1..=2 {
        write(&cluster.client(), "expiring", 0..1, now_ms() - DAY_MS).await;
        let is_empty = async || (offset(cluster, "expiring", EARLIEST).await == end).then_some(());
        eventually("retention runs", is_empty).await;
    }
}

/// Waits until chunks hold all records of `topic`, and returns those of the backup `last`.
pub(super) async fn back_up_chunks(cluster: &Cluster, store: &Path, topic: &str) -> Vec<Chunk> {
    let bucket = bucket(store);
    let end = offset(cluster, topic, LATEST).await;
    eventually("the records are in chunks", async || {
        let newest = bucket.newest_after(0).await.unwrap()?;
        (newest.topic_named(topic)?.1.partitions[0].chunks_end == end).then_some(())
    })
    .await;
    let point = bucket.point(backup(&cluster.client(), "last").await.sequence).await.unwrap();
    let mut chunks = Vec::new();
    for page in point.topic_named(topic).unwrap().1.partitions[0].chunks.pages_from(0) {
        chunks.extend(page.load(&bucket).await.unwrap());
    }
    chunks
}

/// Returns an archive whose topic `t` has 40 records, and the topic's chunks.
async fn archive_with_chunks(brokers: usize, configs: &[(&str, &str)]) -> (TempDir, Vec<Chunk>) {
    let store = TempDir::new().unwrap();
    let cluster = start(brokers, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", configs).await.unwrap();
    for first in (0..40).step_by(10) {
        write(&client, "t", first..first + 10, now_ms()).await;
        backup(&client, &format!("b{first}")).await;
    }
    let chunks = back_up_chunks(&cluster, store.path(), "t").await;
    cluster.end().await;
    (store, chunks)
}

async fn restart_with(cluster: &mut Cluster, id: usize, (key, value): (&str, &str)) {
    cluster.stop(id).await;
    cluster.properties.push((key.to_owned(), value.to_owned()));
    cluster.restart(id).await;
}

/// Commits a changed copy of the newest point to the archive of a stopped cluster.
pub(super) async fn append_point(store: &Path, change: impl FnOnce(&mut Point)) {
    let mut point = bucket(store).newest_after(0).await.unwrap().unwrap();
    point.id.sequence += 1;
    change(&mut point);
    bucket(store).commit(&point).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_suspends_only_the_retention_that_would_delete_records() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("log.retention.ms", "-1")]).await;
    let client = cluster.client();
    for (name, configs, age_ms) in [
        ("old", &[][..], 30 * DAY_MS),
        ("tiered", &TIERED, 30 * DAY_MS),
        ("large", &[], 0),
        ("recent", &[], 0),
    ] {
        create(&client, name, configs).await.unwrap();
        write(&client, name, 0..if name == "large" { 60 } else { 5 }, now_ms() - age_ms).await;
    }
    offloaded(&cluster, "tiered").await;
    backup(&client, "last").await;
    cluster.end().await;

    let restored =
        start(1, new_store.path(), &[source(&store), ("log.retention.bytes", "4096")]).await;
    let client = restored.client();
    let message = finished(&client, RECOVERY).await.message.unwrap();
    for (name, is_named) in [("old", true), ("tiered", true), ("large", true), ("recent", false)] {
        assert_eq!(message.contains(&format!(" {name},")), is_named, "{name} in {message}");
    }
    retention_has_run(&restored).await;
    backup(&client, "after").await;
    assert_eq!(read(&restored, "old").await, numbered(0..5));
    assert_eq!(read(&restored, "tiered").await, numbered(0..5));
    let problem = "vltava_broker_problems{cause=\"retention_suspended\"";
    eventually("it is a problem", async || metric(&restored, 0, problem).await).await;

    for name in ["old", "tiered"] {
        configure(&client, name, &[(RETENTION_SUSPENDED, "false")]).await.unwrap();
        let is_empty = async || (offset(&restored, name, EARLIEST).await == 5).then_some(());
        eventually("retention resumes", is_empty).await;
    }
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_applies_a_requested_retention_and_warns_about_it() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &[("retention.ms", "-1")]).await.unwrap();
    write(&client, "t", 0..5, now_ms() - DAY_MS).await;
    backup(&client, "last").await;
    start_restore(&client, ("t", "kept"), &[], false).await;
    assert_eq!(finished(&client, "kept").await.message, None);
    start_restore(&client, ("t", "short"), &[("retention.ms", "1000")], false).await;
    reported(&client, "short", "the requested retention will delete restored records of short")
        .await;
    let is_empty = async || (offset(&cluster, "short", EARLIEST).await == 5).then_some(());
    eventually("retention applies", is_empty).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_reports_newer_records_in_partial_points() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    write(&client, "t", 0..2, now_ms()).await;
    let early = backup(&client, "early").await;
    write(&client, "t", 2..9, now_ms()).await;
    backup(&client, "late").await;
    cluster.end().await;
    append_point(store.path(), |point| {
        point.partial_reason = Some("scratch-0 is offline".to_owned());
        point.last_complete = Some(early);
    })
    .await;

    let restored = start(1, new_store.path(), &[source(&store)]).await;
    let recovery = finished(&restored.client(), RECOVERY).await;
    assert_eq!((recovery.phase, recovery.point), (Phase::Completed, Some(early)));
    let message = recovery.message.unwrap();
    assert!(message.contains("partial (scratch-0 is offline): 7 offsets of t,"), "{message}");
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_that_does_not_fit_creates_no_topic() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    create(&cluster.client(), "t", &[]).await.unwrap();
    backup(&cluster.client(), "last").await;
    cluster.end().await;
    append_point(store.path(), |point| {
        let entry = &mut point.topics.values_mut().next().unwrap().partitions[0];
        entry.tail = Some(TailSpan { since: 1, until: 1, bytes: 1 << 60 });
        point.partial_reason = None;
    })
    .await;

    let restored = start(1, new_store.path(), &[source(&store)]).await;
    let client = restored.client();
    assert_eq!(reported(&client, RECOVERY, "does not fit on broker").await.phase, Phase::Pending);
    assert!(client.admin().list_topics().await.unwrap().is_empty());
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_skips_lost_offsets_only_on_request() {
    let store = TempDir::new().unwrap();
    let cluster = start(3, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    for first in (0..40).step_by(10) {
        write(&client, "t", first..first + 10, now_ms()).await;
        backup(&client, &format!("b{first}")).await;
    }
    let chunks = back_up_chunks(&cluster, store.path(), "t").await;
    // Without the topic, nothing can repair the objects.
    client.admin().delete_topics(&["t".to_owned()]).await.unwrap();
    backup(&client, "without").await;
    let lost = [&chunks[1], &chunks[chunks.len() - 1]];
    std::fs::remove_file(store.path().join(lost[0].key.path())).unwrap();
    std::fs::write(store.path().join(lost[1].key.path()), "garbage").unwrap();
    let describe =
        |chunk: &Chunk, topic| format!("offsets {} to {} of {topic}-0", chunk.start, chunk.end - 1);

    start_restore(&client, ("t", "strict"), &[], false).await;
    let waiting = reported(&client, "strict", &describe(lost[0], "strict")).await;
    let message = waiting.message.unwrap();
    assert!(
        message.contains(lost[0].key.path()) && message.contains("--allow-partial"),
        "{message}"
    );

    start_restore(&client, ("t", "rest"), &[], true).await;
    let completed = finished(&client, "rest").await;
    let message = completed.message.unwrap();
    assert_eq!(completed.phase, Phase::Completed);
    assert!(lost.iter().all(|chunk| message.contains(&describe(chunk, "rest"))), "{message}");
    write(&client, "rest", 40..41, now_ms()).await;
    let mut expected = numbered(0..41);
    expected.retain(|(offset, _)| !lost.iter().any(|it| (it.start..it.end).contains(offset)));
    assert_eq!(read(&cluster, "rest").await, expected);
    assert_eq!(status(&client).await.unwrap().restores["strict"].phase, Phase::Running);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_abort_marker_does_not_commit_its_transaction() {
    let store = TempDir::new().unwrap();
    let new_store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    let producer = transactional(&client, "id").await;
    // This record fills a chunk, so the next one begins with the marker.
    begin(&producer, &["t"], &"a".repeat(10_000)).await;
    producer.abort_transaction().await.unwrap();
    backup(&client, "aborted").await;
    begin(&producer, &["t"], "committed").await;
    producer.commit_transaction().await.unwrap();
    backup(&client, "committed").await;
    let chunks = back_up_chunks(&cluster, store.path(), "t").await;
    cluster.end().await;
    assert_eq!((chunks[1].start, chunks[1].end), (1, 2));
    std::fs::remove_file(store.path().join(chunks[1].key.path())).unwrap();

    let configs = [source(&store), ("archive.recovery.allow.partial", "true")];
    let restored = start(1, new_store.path(), &configs).await;
    let message = finished(&restored.client(), RECOVERY).await.message.unwrap();
    assert!(message.contains("offsets 1 to 1 of t-0"), "{message}");
    assert_eq!(read(&restored, "t").await, [(2, "committed".to_owned())]);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copied_tiered_topic_does_not_inherit_a_lost_chunk() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &TIERED).await.unwrap();
    for first in (0..15).step_by(5) {
        write(&client, "t", first..first + 5, now_ms()).await;
        offloaded(&cluster, "t").await;
    }
    let lost = back_up_chunks(&cluster, store.path(), "t").await.remove(1);
    std::fs::remove_file(store.path().join(lost.key.path())).unwrap();

    start_restore(&client, ("t", "copy"), &[], true).await;
    assert_eq!(finished(&client, "copy").await.phase, Phase::Completed);
    offloaded(&cluster, "copy").await;
    let point = newest_point(store.path()).await;
    for page in point.topic_named("copy").unwrap().1.partitions[0].chunks.pages_from(0) {
        let chunks = page.load(&bucket(store.path())).await.unwrap();
        assert!(chunks.into_iter().all(|chunk| chunk.key != lost.key));
    }
    let mut expected = numbered(0..15);
    expected.retain(|(offset, _)| !(lost.start..lost.end).contains(offset));
    assert_eq!(read(&cluster, "copy").await, expected);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tiered_topic_with_a_lost_chunk_is_recovered_only_on_request() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &TIERED).await.unwrap();
    for first in (0..15).step_by(5) {
        write(&client, "t", first..first + 5, now_ms()).await;
        offloaded(&cluster, "t").await;
    }
    let lost = back_up_chunks(&cluster, store.path(), "t").await.remove(1);
    cluster.end().await;
    std::fs::remove_file(store.path().join(lost.key.path())).unwrap();
    let range = format!("offsets {} to {} of t-0", lost.start, lost.end - 1);

    let new_store = TempDir::new().unwrap();
    let strict = start(1, new_store.path(), &[source(&store)]).await;
    let waiting = reported(&strict.client(), RECOVERY, &range).await;
    assert_eq!(waiting.phase, Phase::Pending);
    assert!(waiting.message.unwrap().contains(lost.key.path()));
    strict.end().await;

    let new_store = TempDir::new().unwrap();
    let configs = [source(&store), ("archive.recovery.allow.partial", "true")];
    let restored = start(1, new_store.path(), &configs).await;
    assert!(finished(&restored.client(), RECOVERY).await.message.unwrap().contains(&range));
    backup(&restored.client(), "complete").await;
    offloaded(&restored, "t").await;
    let mut expected = numbered(0..15);
    expected.retain(|(offset, _)| !(lost.start..lost.end).contains(offset));
    assert_eq!(read(&restored, "t").await, expected);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_a_recovery_that_does_not_run() {
    let store = TempDir::new().unwrap();
    let other = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[]).await;
    create(&cluster.client(), "t", &[]).await.unwrap();
    let (key, url) = source(&other);
    restart_with(&mut cluster, 0, (key, url)).await;
    let client = cluster.client();
    let reason =
        eventually("it is reported", async || status(&client).await?.skipped_recovery).await;
    assert!(reason.contains("already has topics") && reason.contains(url), "{reason}");
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_range_aborts_more_transactions_than_it_has_offsets() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    let oldest = transactional(&client, "oldest").await;
    let older = transactional(&client, "older").await;
    let newer = transactional(&client, "newer").await;
    // Each large record fills a chunk, so that of the abort marker has two offsets.
    let large = "a".repeat(10_000);
    begin(&oldest, &["t"], &large).await;
    begin(&older, &["t"], &large).await;
    begin(&newer, &["t"], &large).await;
    newer.abort_transaction().await.unwrap();
    begin(&newer, &["t"], &large).await;
    newer.commit_transaction().await.unwrap();
    oldest.commit_transaction().await.unwrap();
    older.commit_transaction().await.unwrap();
    begin(&older, &["t"], "later").await;
    older.commit_transaction().await.unwrap();
    backup(&client, "committed").await;
    let chunks = back_up_chunks(&cluster, store.path(), "t").await;
    cluster.end().await;
    let marker = chunks.iter().find(|chunk| (chunk.start, chunk.end) == (3, 5));
    let marker = marker.unwrap_or_else(|| panic!("{chunks:?}"));
    std::fs::remove_file(store.path().join(marker.key.path())).unwrap();

    let new_store = TempDir::new().unwrap();
    let configs = [source(&store), ("archive.recovery.allow.partial", "true")];
    let restored = start(1, new_store.path(), &configs).await;
    finished(&restored.client(), RECOVERY).await;
    let values = Vec::from_iter(read(&restored, "t").await.into_iter().map(|(_, value)| value));
    assert_eq!(values, ["later"]);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn running_recovery_rejects_another_source() {
    let (store, chunks) = archive_with_chunks(1, &[]).await;
    std::fs::remove_file(store.path().join(chunks[1].key.path())).unwrap();
    let new_store = TempDir::new().unwrap();
    let mut restored = start(1, new_store.path(), &[source(&store)]).await;
    let waiting = reported(&restored.client(), RECOVERY, "are lost").await;
    assert!(waiting.is_stalled);

    let other = TempDir::new().unwrap();
    let id = PointId { time_ms: 0, ..waiting.point.unwrap() };
    let point = Point { id, topics: Default::default(), ..newest_point(store.path()).await };
    bucket(other.path()).claim("other", "other").await.unwrap();
    bucket(other.path()).commit(&point).await.unwrap();
    restart_with(&mut restored, 0, source(&other)).await;
    let rejected = reported(&restored.client(), RECOVERY, "began in another archive").await;
    assert_eq!(rejected.phase, Phase::Running);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_stalls_until_an_inaccessible_object_is_readable() {
    let (store, chunks) = archive_with_chunks(1, &[]).await;
    let newest = newest_point(store.path()).await;
    let point = format!("points/{:020}", newest.id.sequence);
    for (key, phase) in [(&*point, Phase::Pending), (chunks[1].key.path(), Phase::Running)] {
        // A link to itself cannot be opened, even by root.
        let path = store.path().join(key);
        let original = store.path().join("original");
        std::fs::rename(&path, &original).unwrap();
        std::os::unix::fs::symlink(&path, &path).unwrap();

        let new_store = TempDir::new().unwrap();
        let restored = start(1, new_store.path(), &[source(&store)]).await;
        let client = restored.client();
        let waiting = eventually("the recovery stalls or ends", async || {
            let recovery = status(&client).await?.restores.remove(RECOVERY)?;
            (recovery.is_stalled || recovery.phase == Phase::Completed).then_some(recovery)
        })
        .await;
        let message = waiting.message.unwrap();
        assert_eq!(waiting.phase, phase, "{message}");
        assert!(message.contains(key) && message.contains("--allow-partial"), "{message}");

        std::fs::rename(&original, &path).unwrap();
        assert_eq!(finished(&client, RECOVERY).await.point, newest.last_complete);
        assert_eq!(read(&restored, "t").await, numbered(0..40));
        restored.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_follows_rolling_restarts() {
    let (store, chunks) = archive_with_chunks(3, &[]).await;
    std::fs::remove_file(store.path().join(chunks[1].key.path())).unwrap();
    let new_store = TempDir::new().unwrap();
    let url = new_store.path().to_str().unwrap();
    let mut configs = vec![("archive.url", url), ("archive.interval.ms", "200"), source(&store)];
    configs.push(("archive.recovery.brokers", "4"));
    // Broker 3 is no voter, so it cannot become the controller.
    let mut restored = Cluster::start_on(Vec::new(), 4, 3, &configs).await;
    restored.properties.push(("archive.recovery.url".to_owned(), String::new()));
    restored.restart(3).await;
    let waiting = reported(&restored.client(), RECOVERY, "broker 3 cannot read").await;
    assert_eq!(waiting.phase, Phase::Pending);
    restart_with(&mut restored, 3, source(&store)).await;
    reported(&restored.client(), RECOVERY, "are lost").await;

    let replica = (0..4).rfind(|id| restored.data_dir(*id).join("t-0").exists()).unwrap();
    restart_with(&mut restored, replica, ("archive.recovery.allow.partial", "true")).await;
    let message = finished(&restored.client(), RECOVERY).await.message.unwrap();
    assert!(message.contains("lost records were skipped"), "{message}");
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_copies_a_lost_range_from_one_that_has_it() {
    let (store, chunks) = archive_with_chunks(3, &[]).await;
    let [early, late] = [1, 3].map(|at| store.path().join(chunks[at].key.path()));
    let content = std::fs::read(&early).unwrap();
    for path in [&early, &late] {
        std::fs::remove_file(path).unwrap();
    }
    let new_store = TempDir::new().unwrap();
    let mut restored = start(3, new_store.path(), &[source(&store)]).await;
    reported(&restored.client(), RECOVERY, chunks[1].key.path()).await;

    // The early chunk exists only while broker 2 is offline.
    restored.stop(2).await;
    std::fs::write(&early, content).unwrap();
    reported(&restored.client(), RECOVERY, chunks[3].key.path()).await;
    std::fs::remove_file(&early).unwrap();
    restored.properties.push(("archive.recovery.allow.partial".to_owned(), "true".to_owned()));
    restored.restart(2).await;
    assert_eq!(finished(&restored.client(), RECOVERY).await.phase, Phase::Completed);
    let mut expected = numbered(0..40);
    expected.retain(|(offset, _)| !(chunks[3].start..chunks[3].end).contains(offset));
    assert_eq!(read(&restored, "t").await, expected);
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_rejects_a_tiered_chunk_that_is_known_to_be_corrupt() {
    let (store, mut chunks) = archive_with_chunks(1, &TIERED).await;
    let chunk = chunks.remove(1);
    std::fs::write(store.path().join(chunk.key.path()), "garbage").unwrap();
    append_point(store.path(), |point| {
        let topic = point.topic_named("t").unwrap().0;
        let object = Object::Chunk { topic, partition: 0, chunk };
        let error = archive::ArchiveError::Missing { object: object.key().to_string() };
        point.damage.push(Damage::new(object, point.id.sequence, &error));
    })
    .await;
    let new_store = TempDir::new().unwrap();
    let restored = start(1, new_store.path(), &[source(&store)]).await;
    let waiting = reported(&restored.client(), RECOVERY, "are lost").await;
    assert!(waiting.phase == Phase::Pending && waiting.is_stalled, "{waiting:?}");
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_keeps_offsets_that_have_expired_since_its_point() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    let position = (TopicPartition::new("t", 0), 0);
    client.admin().alter_offsets("idle", std::slice::from_ref(&position)).await.unwrap();
    let partitions = vec![OffsetCommitRequestPartition::default()];
    let request = OffsetCommitRequest {
        group_id: "idle".into(),
        retention_time_ms: 1,
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions,
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = crate::cluster_protocol::connect(&cluster, 0).await.call(&request, 2).await;
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
    backup(&client, "last").await;
    cluster.end().await;

    let new_store = TempDir::new().unwrap();
    let configs = [source(&store), ("offsets.retention.check.interval.ms", "10")];
    let restored = start(1, new_store.path(), &configs).await;
    finished(&restored.client(), RECOVERY).await;
    retention_has_run(&restored).await;
    assert_eq!(
        restored.client().admin().committed_offsets("idle").await.unwrap(),
        [position].into()
    );
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_without_settings_keeps_the_records_on_request() {
    let (store, chunks) = archive_with_chunks(1, &[]).await;
    for path in objects(store.path(), "metadata") {
        std::fs::remove_file(path).unwrap();
    }
    // A damaged newest point does not prevent skipping a chunk.
    std::fs::remove_file(store.path().join(chunks[0].key.path())).unwrap();
    let next = newest_point(store.path()).await.id.sequence + 1;
    std::fs::write(store.path().join(format!("points/{next:020}")), "garbage").unwrap();

    let new_store = TempDir::new().unwrap();
    let mut restored = start(1, new_store.path(), &[source(&store)]).await;
    assert!(reported(&restored.client(), RECOVERY, "quotas are lost").await.is_stalled);
    restart_with(&mut restored, 0, ("archive.recovery.allow.partial", "true")).await;
    let message = finished(&restored.client(), RECOVERY).await.message.unwrap();
    assert!(message.contains("quotas are not restored"), "{message}");
    assert_eq!(read(&restored, "t").await, numbered(chunks[0].end as usize..40));
    restored.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn result_of_a_restore_is_unknown_without_a_controller() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(3, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    backup(&client, "last").await;
    start_restore(&client, ("t", "copy"), &[], false).await;
    assert_eq!(finished(&client, "copy").await.phase, Phase::Completed);

    cluster.kill(1).await;
    cluster.kill(2).await;
    let is_unknown = async || (!status(&client).await?.is_known).then_some(());
    eventually("the status is unknown", is_unknown).await;

    cluster.restart(1).await;
    cluster.restart(2).await;
    assert_eq!(finished(&client, "copy").await.phase, Phase::Completed);
    cluster.end().await;
}
