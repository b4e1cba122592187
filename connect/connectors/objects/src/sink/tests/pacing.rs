//! A store that limits the write rate of an object.

use std::time::{Duration, Instant};

use super::*;

/// Returns a task that has published `abc` and deferred `def` and `ghi`.
async fn throttled(store: &Arc<InMemory>) -> Task {
    let mut task = Task::open(store, "", None).await;
    let settings = &mut task.task.writer.as_mut().unwrap().bucket.settings;
    settings.ledger_interval = Some(Duration::from_secs(3600));
    for (offset, file) in [(0, "abc"), (3, "def"), (6, "ghi")] {
        task.put(&letters(offset, file)).await;
    }
    assert_eq!(files(store).await, ["abc"]);
    assert_eq!(task.task.pre_commit(&task.put).await.unwrap()[&partition()], 3);
    task
}

#[tokio::test]
async fn files_closed_within_the_interval_share_one_claim() {
    let store = Arc::default();
    let mut task = throttled(&store).await;
    let partitions = &mut task.task.writer.as_mut().unwrap().partitions;
    partitions.get_mut(&partition()).unwrap().next_write = Some(Instant::now());
    assert_eq!(task.commit().await.unwrap(), Some(9));
    assert_eq!(files(&store).await, ["abc", "def", "ghi"]);
}

#[tokio::test]
async fn deferred_files_are_written_once_after_a_crash() {
    let store = Arc::default();
    drop(throttled(&store).await);
    Task::open(&store, "", None).await.put(&letters(0, "abcdefghi")).await;
    assert_eq!(files(&store).await, ["abc", "def", "ghi"]);
}
