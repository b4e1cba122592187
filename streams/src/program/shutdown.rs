//! SIGINT and SIGTERM, turned into one token that everything long-running waits on.

use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Conventional exit code after SIGINT.
const EXIT_INTERRUPTED: i32 = 130;

/// Returns a token that the first SIGINT or SIGTERM cancels. A second signal exits immediately.
/// Must be called within a Tokio runtime.
///
/// # Errors
/// If the signal handlers cannot be installed.
pub fn on_signal() -> std::io::Result<CancellationToken> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let token = CancellationToken::new();
    let cancel = token.clone();
    tokio::spawn(async move {
        loop {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
            if cancel.is_cancelled() {
                std::process::exit(EXIT_INTERRUPTED);
            }
            tracing::info!("stopping");
            cancel.cancel();
        }
    });
    Ok(token)
}
