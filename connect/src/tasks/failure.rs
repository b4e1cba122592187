//! Handling of connectors and tasks that fail, panic or do not stop.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::api::ConnectError;

/// Trace prefix of a failed connector or task that will be restarted.
pub const TRYING_AGAIN: &str = "trying again: ";

/// Delay before restarting after a retriable failure.
const RESTART_DELAY: Duration = Duration::from_secs(5);

pub(super) const BACKOFF: Duration = Duration::from_millis(500);

/// Sleeps for `time`. Returns `false` if stopped first.
pub(super) async fn wait(stop: &CancellationToken, time: Duration) -> bool {
    tokio::select! {
        () = stop.cancelled() => false,
        () = tokio::time::sleep(time) => true,
    }
}

/// Completes when the grace period after `stop` has elapsed.
pub(crate) async fn grace_period_elapsed(stop: &CancellationToken, grace_period: Duration) {
    stop.cancelled().await;
    tokio::time::sleep(grace_period).await;
}

pub(crate) fn trace(error: &ConnectError) -> String {
    let prefix = if error.is_retriable() { TRYING_AGAIN } else { "" };
    format!("{prefix}{error}")
}

/// Schedules a restart, such as for a connector whose database is not up yet. Cancelling `timer`
/// aborts it. `timer` is also cancelled when the delay elapses.
pub(crate) fn restart_later(
    restart: impl Future<Output = ()> + Send + 'static,
    timer: CancellationToken,
) {
    tokio::spawn(async move {
        if timer.run_until_cancelled(tokio::time::sleep(RESTART_DELAY)).await.is_some() {
            timer.cancel();
            restart.await;
        }
    });
}

/// Extracts the message from a panic payload.
pub fn panic_message(panic: &(dyn std::any::Any + Send)) -> &str {
    panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message")
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn cancelled_restart_does_not_fire() {
        let (events, mut sent) = mpsc::channel(1);
        let timer = CancellationToken::new();
        restart_later(async move { events.send(()).await.unwrap() }, timer.clone());
        timer.cancel();
        assert!(sent.recv().await.is_none());
    }
}
