//! Work that holds a lock of the whole client runs in a task of its own.
//!
//! A caller may stop polling its future for any time, as a Connect worker does with a task while it is out of its group. If that future held
//! such a lock, or were the next to get it, every other user of the client would wait for ever.

use tokio::task::JoinSet;

/// Runs `work` also while the returned future is not polled. It ends when that is dropped.
pub(super) async fn run<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    let mut task = JoinSet::new();
    task.spawn(work);
    match task.join_next().await {
        Some(Ok(outcome)) => outcome,
        Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down, and drops the caller too.
        _ => std::future::pending().await,
    }
}
