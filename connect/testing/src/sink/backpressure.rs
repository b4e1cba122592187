//! Pause and backpressure checks for sinks.

use std::pin::pin;

use super::{BATCH, RunningTask, SinkUnderTest, assert_stored, close, flush, put_up_to, start};
use crate::{PAUSE, with_timeout};

/// Expects the system to hold exactly the records below `committed`. Returns the offset for which
/// that holds afterwards.
pub(super) async fn check(test: &dyn SinkUnderTest, committed: i64) -> i64 {
    let mut running = start(test, committed).await;
    check_resumes_after_pauses(test, &mut running).await;
    check_no_early_commit(test, &mut running).await;
    check_backpressure(test, &mut running).await;
    let end = running.next;
    close(running).await;
    end
}

/// A pause may begin with records that are not flushed, and a commit may be due before it ends.
async fn check_resumes_after_pauses(test: &dyn SinkUnderTest, running: &mut RunningTask) {
    for should_commit in [false, true] {
        let from = running.next;
        put_up_to(test, running, from + BATCH).await;
        tokio::time::sleep(PAUSE).await;
        if should_commit {
            assert_all_stored(test, running, "during a pause").await;
        }
        put_up_to(test, running, from + 2 * BATCH).await;
        assert_all_stored(test, running, "after a pause").await;
    }
}

async fn check_no_early_commit(test: &dyn SinkUnderTest, running: &mut RunningTask) {
    let Some(stall) = with_timeout("stalling the system", test.stall()).await else { return };
    let from = running.next;
    let writing = async {
        put_up_to(test, running, from + BATCH).await;
        flush(test, running).await
    };
    if let Some(end) = while_stalled(stall, writing).await {
        assert!(end <= from, "{end} is committable, but writes are stalled at offset {from}");
    }
    assert_all_stored(test, running, "after a stall").await;
}

/// A task applies backpressure by blocking in `put` or returning a retriable error.
async fn check_backpressure(test: &dyn SinkUnderTest, running: &mut RunningTask) {
    let Some(stall) = with_timeout("stalling the system", test.stall()).await else { return };
    let max = test.max_buffered();
    let end = running.next + max as i64 + 1;
    let writing = async {
        while running.next < end {
            let next = running.next + BATCH;
            put_up_to(test, running, next).await;
        }
    };
    let accepted_all = while_stalled(stall, writing).await.is_some();
    assert!(!accepted_all, "the task accepted more than {max} records during a stall");
    assert_all_stored(test, running, "after a stall").await;
}

/// Awaits a call, releasing the stall after [`PAUSE`]. Returns the result only if the call finished
/// first.
async fn while_stalled<T>(stall: Box<dyn Send>, call: impl Future<Output = T>) -> Option<T> {
    let mut call = pin!(call);
    let early = tokio::time::timeout(PAUSE, &mut call).await.ok();
    drop(stall);
    if early.is_none() {
        call.await;
    }
    early
}

/// Flushes, and checks that the system has all that was put.
async fn assert_all_stored(test: &dyn SinkUnderTest, running: &mut RunningTask, when: &str) {
    let end = running.next;
    assert_eq!(
        flush(test, running).await,
        end,
        "flush did not commit all delivered records {when}"
    );
    assert_stored(test, 0..end).await;
    let stored = with_timeout("reading stored records", test.stored()).await;
    let has_no_duplicates = stored.len() as i64 == end;
    assert!(has_no_duplicates || !test.writes_once(), "records were duplicated {when}");
    let mut seen = std::collections::BTreeSet::new();
    let is_in_order = stored.iter().filter(|offset| seen.insert(**offset)).is_sorted();
    assert!(is_in_order || !test.keeps_order(), "records were reordered {when}: {stored:?}");
}
