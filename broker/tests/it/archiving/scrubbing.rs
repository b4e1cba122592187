//! Missing and corrupt objects.

use storage::producers::Producers;

use super::histories::{backup_with_prefix, restored, resume};
use super::*;

const DAMAGED: &str = "vltava_broker_problems{cause=\"archive_damaged\"";

fn corrupt(path: &Path) {
    let mut content = std::fs::read(path).unwrap();
    content[20] ^= 1;
    std::fs::write(path, content).unwrap();
}

async fn assert_restorable(store: &Path, id: PointId) {
    let bucket = bucket(store);
    let point = bucket.point(id.sequence).await.unwrap();
    let verified = archive::verify(&bucket, point.into(), |_| true).await.unwrap();
    assert!(verified.failures.is_empty(), "{:?}", verified.failures);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_backup_is_restorable_after_any_object_is_damaged() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    let base_ms = now_ms() - 60_000;
    create(&client, "t", &[]).await.unwrap();
    create(&client, "table", &[("cleanup.policy", "compact")]).await.unwrap();
    let producer = crate::cluster::producer(&client);
    for number in 0..30 {
        let record = ProducerRecord::new("table", value(number)).with_key(value(number));
        producer.send(record).await.unwrap().await.unwrap();
    }
    let mut written = 0;
    for extension in ["chunk", "page", "tail", "metadata"] {
        for removes in [true, false] {
            // The last record stays in a tail.
            for count in [20, 1] {
                write(&client, "t", written..written + count, base_ms).await;
                written += count;
                backup(&client, &format!("before-{written}")).await;
            }
            for path in objects(store.path(), extension) {
                if removes {
                    std::fs::remove_file(path).unwrap();
                } else {
                    corrupt(&path);
                }
            }
            let point = backup(&client, &format!("after-{written}")).await;
            assert_restorable(store.path(), point).await;
        }
    }
    let last = format!("after-{written}");
    assert_eq!(restored(&cluster, "t", &last).await, numbered(0..written));
    assert_eq!(restored(&cluster, "table", &last).await, numbered(0..30));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn object_that_two_topics_share_is_repaired_for_both() {
    for extension in ["page", "chunk"] {
        let store = TempDir::new().unwrap();
        let cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
        let client = cluster.client();
        create(&client, "t", &[]).await.unwrap();
        // The restored batches get other producer ids, so they cannot replace a chunk under its key.
        let producer = transactional(&client, "id").await;
        begin(&producer, &["t"], "committed").await;
        producer.commit_transaction().await.unwrap();
        backup(&client, "with-marker").await;
        restores::back_up_chunks(&cluster, store.path(), "t").await;
        let records = restored(&cluster, "t", "last").await;
        backup(&client, "shared").await;

        for path in objects(store.path(), extension) {
            std::fs::remove_file(path).unwrap();
        }
        assert_restorable(store.path(), backup(&client, "after").await).await;
        for topic in ["t", "t-of-last"] {
            assert_eq!(restored(&cluster, topic, "after").await, records);
        }
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scrub_repairs_the_chunks_of_an_existing_backup() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &[("archive.scrub.interval.ms", "1")]).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    write(&client, "t", 0..100, now_ms() - 60_000).await;
    let point = backup(&client, "b").await;
    let mut chunks = objects(store.path(), "chunk");
    chunks.sort();
    let originals = [0, 1].map(|at| std::fs::read(&chunks[at]).unwrap());
    std::fs::remove_file(&chunks[0]).unwrap();
    corrupt(&chunks[1]);

    for (path, original) in chunks.iter().zip(originals) {
        let is_repaired =
            async || std::fs::read(path).ok().filter(|it| it[..100] == original[..100]);
        eventually("the chunk is uploaded again", is_repaired).await;
    }
    assert_restorable(store.path(), point).await;
    cluster.end().await;
}

/// Writes 100 records to a tiered topic that keeps its segments, and returns its first chunk.
async fn write_tiered(cluster: &Cluster, store: &Path, topic: &str) -> PathBuf {
    let client = cluster.client();
    create(&client, topic, &[TIERED[0], ("local.retention.ms", "3600000")]).await.unwrap();
    write(&client, topic, 0..100, now_ms() - 60_000).await;
    let chunks = restores::back_up_chunks(cluster, store, topic).await;
    store.join(chunks[0].key.path())
}

/// Leaves the damage for the replicas to find.
const WITHOUT_SCRUBS: [(&str, &str); 2] =
    [("archive.chunk.ms", "1"), ("archive.scrub.bytes.per.second", "0")];

#[tokio::test(flavor = "multi_thread")]
async fn damaged_chunk_is_repaired_before_its_segments_are_removed() {
    for (brokers, is_missing) in [(1, true), (3, false)] {
        let store = TempDir::new().unwrap();
        let cluster = start(brokers, store.path(), &WITHOUT_SCRUBS).await;
        let chunk = write_tiered(&cluster, store.path(), "t").await;
        if is_missing {
            std::fs::remove_file(chunk).unwrap();
        } else {
            corrupt(&chunk);
        }

        configure(&cluster.client(), "t", &[TIERED[1]]).await.unwrap();
        offloaded(&cluster, "t").await;
        assert_restorable(store.path(), newest_point(store.path()).await.id).await;
        assert_eq!(read(&cluster, "t").await, numbered(0..100));
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn chunk_after_a_missing_one_keeps_the_idle_producers() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &WITHOUT_SCRUBS).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    write(&client, "t", 0..1, now_ms()).await;
    let chunks = restores::back_up_chunks(&cluster, store.path(), "t").await;
    std::fs::remove_file(store.path().join(chunks[0].key.path())).unwrap();

    // Each call uses a new producer.
    write(&client, "t", 1..2, now_ms()).await;
    let snapshot = eventually("a chunk has the second record", async || {
        let point = newest_point(store.path()).await;
        let entry = &point.topic_named("t")?.1.partitions[0];
        entry.producers_at(&bucket(store.path()), 2).await.ok()?
    })
    .await;
    assert_eq!(Producers::from_snapshot(&snapshot, 0).unwrap().len(), 2);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unrepairable_page_keeps_the_segments_of_its_partition_only() {
    let store = TempDir::new().unwrap();
    let configs = [WITHOUT_SCRUBS[0], WITHOUT_SCRUBS[1], ("archive.min.free.disk.percent", "0")];
    let cluster = start(1, store.path(), &configs).await;
    let client = cluster.client();
    create(&client, "t", &TIERED).await.unwrap();
    write(&client, "t", 0..1, now_ms() - 60_000).await;
    offloaded(&cluster, "t").await;
    configure(&client, "t", &[("local.retention.ms", "3600000")]).await.unwrap();
    write(&client, "t", 1..10, now_ms() - 60_000).await;
    restores::back_up_chunks(&cluster, store.path(), "t").await;
    // The page also lists a chunk whose segment is gone.
    let point = newest_point(store.path()).await;
    let page = &point.topic_named("t").unwrap().1.partitions[0].chunks.pages_from(0)[0];
    let path = store.path().join(page.key.path());
    corrupt(&path);

    configure(&client, "t", &[TIERED[1]]).await.unwrap();
    let names_page =
        async || status(&client).await?.damage.filter(|it| it.contains(page.key.path()));
    eventually("it is reported", names_page).await;
    create(&client, "other", &TIERED).await.unwrap();
    write(&client, "other", 0..5, now_ms() - 60_000).await;
    offloaded(&cluster, "other").await;
    assert_eq!(offset(&cluster, "t", EARLIEST_LOCAL).await, 1);

    // Flipping the bit again restores it.
    corrupt(&path);
    offloaded(&cluster, "t").await;
    assert_eq!(read(&cluster, "t").await, numbered(0..10));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn object_without_another_copy_is_reported_until_it_returns() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    create(&client, "t", &TIERED).await.unwrap();
    write(&client, "t", 0..5, now_ms() - 60_000).await;
    offloaded(&cluster, "t").await;
    let old = backup(&client, "old").await;
    let chunk = objects(store.path(), "chunk").remove(0);
    let content = std::fs::read(&chunk).unwrap();
    std::fs::remove_file(&chunk).unwrap();
    cluster.stop(0).await;
    cluster.restart(0).await;

    let damage = eventually("it is reported", async || status(&client).await?.damage).await;
    let name = chunk.file_name().unwrap().to_str().unwrap();
    assert!(
        damage.contains(name) && damage.contains("backup old") && damage.contains("t-0"),
        "{damage}"
    );
    let has_advice =
        async || status(&client).await?.damage.filter(|it| it.contains("on disk the leader"));
    eventually("a change of leader is advised", has_advice).await;
    eventually("it is a problem", async || metric(&cluster, 0, DAMAGED).await.filter(|it| *it > 0))
        .await;
    admin::check(&client.admin().request(None, &admin::create_backup("new")).await.unwrap())
        .unwrap();
    let requested_at = newest_point(store.path()).await.id.sequence;
    let is_later = async || {
        Some(newest_point(store.path()).await).filter(|it| it.id.sequence > requested_at + 3)
    };
    let later = eventually("more points follow", is_later).await;
    assert!(!later.backups.contains_key("new") && later.damage_of(old.sequence).is_some());

    std::fs::write(&chunk, content).unwrap();
    assert_restorable(store.path(), backup(&client, "new").await).await;
    assert_eq!(status(&client).await.unwrap().damage, None);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_newest_point_is_skipped() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    let base_ms = now_ms() - 60_000;
    create(&client, "t", &TIERED).await.unwrap();
    let mut written = 0;
    for removes in [false, true] {
        write(&client, "t", written..written + 20, base_ms).await;
        written += 20;
        offloaded(&cluster, "t").await;
        cluster.kill(0).await;
        let sequence = newest_point(store.path()).await.id.sequence;
        let path = store.path().join(format!("points/{sequence:020}"));
        if removes {
            std::fs::remove_file(path).unwrap();
        } else {
            corrupt(&path);
        }
        cluster.restart(0).await;
        // If the kill interrupted the next commit, the metadata shows that this point was complete.
        let is_suspended = eventually("the archive continues or waits", async || {
            let status = status(&client).await?;
            let is_suspended = status.superseded_by.is_some();
            (is_suspended || status.newest_point.is_some()).then_some(is_suspended)
        });
        if is_suspended.await {
            resume(&client).await;
        }
        assert_restorable(store.path(), backup(&client, &format!("after-{written}")).await).await;
        assert_eq!(read(&cluster, "t").await, numbered(0..written));
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn several_unreadable_points_suspend_the_archive() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[]).await;
    let client = cluster.client();
    backup(&client, "first").await;
    let second = backup(&client, "second").await.sequence;
    backup(&client, "third").await;
    cluster.kill(0).await;
    let sequences = second..=newest_point(store.path()).await.id.sequence;
    let paths = Vec::from_iter(sequences.map(|it| store.path().join(format!("points/{it:020}"))));
    paths.iter().for_each(|path| corrupt(path));
    cluster.restart(0).await;
    eventually("the archive waits", async || status(&client).await?.superseded_by).await;

    // Flipping the bit again restores them.
    paths.iter().rev().for_each(|path| corrupt(path));
    eventually("the backup is listed", async || *status(&client).await?.backups.get("third")?)
        .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_that_only_earlier_points_have_is_reported() {
    for is_missing in [true, false] {
        let store = TempDir::new().unwrap();
        let scrub_ms = if is_missing { "3600000" } else { "1" };
        let mut cluster = start(1, store.path(), &[("archive.scrub.interval.ms", scrub_ms)]).await;
        let client = cluster.client();
        create(&client, "t", &[]).await.unwrap();
        backup(&client, "before").await;
        let mut written = 0;
        let tail = eventually("a point has a tail", async || {
            write(&client, "t", written..written + 1, now_ms()).await;
            written += 1;
            newest_point(store.path()).await.tails.pop()
        })
        .await;
        write(&client, "t", 0..50, now_ms()).await;
        backup(&client, "after").await;
        cluster.stop(0).await;
        let path = store.path().join(tail.key.path());
        if is_missing {
            std::fs::remove_file(path).unwrap();
        } else {
            corrupt(&path);
        }
        cluster.restart(0).await;

        let damage = eventually("it is reported", async || status(&client).await?.damage).await;
        assert!(damage.contains("earlier restore points"), "{damage}");
        assert!(damage.contains(tail.key.path()), "{damage}");
        assert_restorable(store.path(), backup(&client, "new").await).await;
        cluster.end().await;
    }
}

/// Writes 100 records to `t`, and restarts the broker without its log and one chunk, which it returns.
async fn lose_log_and_chunk(cluster: &mut Cluster, store: &Path, is_first: bool) -> archive::Chunk {
    let client = cluster.client();
    write(&client, "t", 0..100, now_ms() - 60_000).await;
    backup(&client, "before").await;
    cluster.stop(0).await;
    let point = newest_point(store).await;
    let entry = &point.topic_named("t").unwrap().1.partitions[0];
    let offset = if is_first { 0 } else { entry.chunks_end - 1 };
    let chunk = entry.chunks.chunk_at(&bucket(store), offset).await.unwrap().unwrap();
    std::fs::remove_file(store.join(chunk.key.path())).unwrap();
    std::fs::remove_dir_all(cluster.data_dir(0).join("t-0")).unwrap();
    cluster.restart(0).await;
    chunk
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_log_keeps_the_records_next_to_a_lost_chunk() {
    for is_first in [true, false] {
        let store = TempDir::new().unwrap();
        let mut cluster = start(1, store.path(), &[]).await;
        let client = cluster.client();
        create(&client, "t", &[]).await.unwrap();
        let lost = lose_log_and_chunk(&mut cluster, store.path(), is_first).await;

        let mut kept = numbered(0..100);
        kept.retain(|(offset, _)| !(lost.start..lost.end).contains(offset));
        assert_eq!(read(&cluster, "t").await, kept);
        assert_eq!(offset(&cluster, "t", LATEST).await, 100);
        backup_with_prefix(&client, "truncated-").await;
        let names_chunk =
            async || status(&client).await?.damage.filter(|it| it.contains(lost.key.path()));
        eventually("it is reported", names_chunk).await;
        assert_restorable(store.path(), backup(&client, "after").await).await;
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_tiered_log_continues_after_a_lost_last_chunk() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[]).await;
    create(&cluster.client(), "t", &TIERED).await.unwrap();
    lose_log_and_chunk(&mut cluster, store.path(), false).await;

    assert_eq!(offset(&cluster, "t", EARLIEST).await, 0);
    assert_eq!(offset(&cluster, "t", LATEST).await, 100);
    cluster.end().await;
}

/// Writes 100 records to `t`, stops the broker and removes its log. Returns the chunks.
async fn stop_and_lose_log(cluster: &mut Cluster, store: &Path) -> Vec<archive::Chunk> {
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    for first in (0..100).step_by(25) {
        write(&client, "t", first..first + 25, now_ms() - 60_000).await;
        backup(&client, &format!("b{first}")).await;
    }
    let chunks = restores::back_up_chunks(cluster, store, "t").await;
    cluster.stop(0).await;
    std::fs::remove_dir_all(cluster.data_dir(0).join("t-0")).unwrap();
    chunks
}

/// Restarts the broker, and lets it copy the first records of `t` and retry the others.
async fn restart_and_copy_some(cluster: &mut Cluster) {
    cluster.restart(0).await;
    let segment = cluster.data_dir(0).join(format!("t-0/{:020}.log", 0));
    let has_records = async || std::fs::metadata(&segment).ok().filter(|it| it.len() > 0);
    eventually("the first chunk is copied", has_records).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn catch_up_resumes_directly_after_a_skipped_chunk() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let chunks = stop_and_lose_log(&mut cluster, store.path()).await;
    let lost = &chunks[1];
    std::fs::remove_file(store.path().join(lost.key.path())).unwrap();
    // A link to itself makes the next chunk inaccessible.
    let next = store.path().join(chunks[2].key.path());
    let moved = store.path().join("moved");
    std::fs::rename(&next, &moved).unwrap();
    std::os::unix::fs::symlink(&next, &next).unwrap();
    restart_and_copy_some(&mut cluster).await;
    std::fs::rename(&moved, &next).unwrap();

    let mut kept = numbered(0..100);
    kept.retain(|(offset, _)| !(lost.start..lost.end).contains(offset));
    assert_eq!(read(&cluster, "t").await, kept);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn catch_up_waits_for_a_later_chunk_that_is_not_lost() {
    let store = TempDir::new().unwrap();
    let mut cluster = start(1, store.path(), &[("archive.chunk.ms", "1")]).await;
    let chunks = stop_and_lose_log(&mut cluster, store.path()).await;
    let path = store.path().join(chunks[1].key.path());
    let original = std::fs::read(&path).unwrap();
    // Like an archival storage class, a later format version is neither transient nor a loss.
    let mut later = original.clone();
    for (at, _) in original.windows(5).enumerate().filter(|(_, it)| *it == b"VLTA\x01") {
        later[at + 4] = 2;
    }
    assert_ne!(later, original);
    let replace = |content: &[u8]| {
        let temporary = store.path().join("temporary");
        std::fs::write(&temporary, content).unwrap();
        std::fs::rename(&temporary, &path).unwrap();
    };
    replace(&later);
    restart_and_copy_some(&mut cluster).await;
    replace(&original);

    assert_eq!(read(&cluster, "t").await, numbered(0..100));
    cluster.end().await;
}
