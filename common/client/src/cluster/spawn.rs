//! Runs work that holds a client-wide lock in a separate task.
//!
//! A caller may stop polling its future indefinitely, as a Connect worker does while out of its
//! group. If that future held or was next in line for the lock, it would block all other users.

use tokio::task::JoinSet;

/// Runs `work` even while the returned future is not polled. Dropping the future cancels it.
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
