//! Share groups on tiered and restored topics.

use archive_api::RECOVERY;

use super::*;
use crate::queues::support::{ACCEPT, CONFIGS, Queue};

#[tokio::test(flavor = "multi_thread")]
async fn share_group_reads_the_archive_and_resumes_in_a_restored_cluster() {
    let store = TempDir::new().unwrap();
    let cluster = start(1, store.path(), &CONFIGS).await;
    let client = cluster.client();
    create(&client, "t", &TIERED).await.unwrap();
    write(&client, "t", 0..2, now_ms() - 60_000).await;
    offloaded(&cluster, "t").await;
    let queue = Queue::open(cluster.addrs[0], "t").await;
    queue.initialize(1, 0).await;
    let mut worker = queue.worker("a").await;
    assert_eq!(worker.receive().await[0], (0, 1));
    worker.acknowledge(0, 0, &[ACCEPT]).await.unwrap();
    backup(&client, "last").await;
    cluster.end().await;

    let new_store = TempDir::new().unwrap();
    let source = [
        ("archive.recovery.url", store.path().to_str().unwrap()),
        ("archive.recovery.backup", "last"),
    ];
    let restored = start(1, new_store.path(), &source).await;
    assert_eq!(finished(&restored.client(), RECOVERY).await.phase, Phase::Completed);
    let queue = Queue::open(restored.addrs[0], "t").await;
    assert_eq!(queue.worker("b").await.receive().await, [(1, 1)]);
    restored.end().await;
}
