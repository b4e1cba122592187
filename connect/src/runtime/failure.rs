//! What the worker does with a connector or task that fails, panics or does not stop.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::api::ConnectError;

/// How the trace of a connector or task begins that has failed and that the worker will start again.
pub const TRYING_AGAIN: &str = "trying again: ";

/// How long a connector or task that failed with an error that may pass is left alone.
const RESTART_DELAY: Duration = Duration::from_secs(5);

/// How long a task waits after an error that may pass.
pub(super) const BACK_OFF: Duration = Duration::from_millis(500);

/// False when the task is to stop meanwhile.
pub(super) async fn wait(stop: &CancellationToken, time: Duration) -> bool {
    tokio::select! {
        () = stop.cancelled() => false,
        () = tokio::time::sleep(time) => true,
    }
}

/// Ends when what is to stop has had its time for that.
pub(crate) async fn overdue(stop: &CancellationToken, graceful: Duration) {
    stop.cancelled().await;
    tokio::time::sleep(graceful).await;
}

/// What the status shows of the error that a connector or task has ended with.
pub(crate) fn trace(error: &ConnectError) -> String {
    let prefix = if error.is_retriable() { TRYING_AGAIN } else { "" };
    format!("{prefix}{error}")
}

/// Has something that failed started again, such as a connector whose database is not up yet. Cancelling `timer` calls that off;
/// it is cancelled, too, when the time is over.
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

/// What a panic said.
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
    async fn a_restart_that_is_called_off_does_not_come() {
        let (events, mut sent) = mpsc::channel(1);
        let timer = CancellationToken::new();
        restart_later(async move { events.send(()).await.unwrap() }, timer.clone());
        timer.cancel();
        assert!(sent.recv().await.is_none());
    }
}
