//! Reads the database and resumes from its position after retriable failures.

use std::time::{Duration, Instant};

use backoff::Backoff;

use crate::error::Failure;
use crate::output::Output;
use crate::settings::{Database, SnapshotMode};
use crate::{mysql, postgres};

const BACKOFF: Backoff = Backoff::from_millis(50, 10_000);

/// An attempt that lasts this long resets the backoff.
const LONG_ATTEMPT: Duration = Duration::from_secs(30);

/// Runs the reader. Returns `Ok` only with `snapshot.mode=initial_only`.
pub(crate) async fn run(mut output: Output) -> Result<(), Failure> {
    let shared = output.shared();
    let (settings, mut retries) = (&shared.settings, 0_u32);
    while settings.snapshot != SnapshotMode::InitialOnly || output.needs_snapshot() {
        let began = Instant::now();
        let result = match &settings.database {
            Database::Postgres(options) => postgres::read(settings, options, &mut output).await,
            Database::MySql(options) => mysql::read(settings, options, &mut output).await,
        };
        output.hand_over().await;
        let failure = match result {
            Ok(()) => continue,
            Err(Failure::Passing(failure)) => failure,
            Err(Failure::Gap(cause)) if settings.snapshot == SnapshotMode::WhenNeeded => {
                output.forget_position();
                format!("{cause}, so a new snapshot is taken")
            }
            Err(failure) => return Err(failure),
        };
        tracing::warn!(prefix = settings.prefix, failure, "failed to read changes; trying again");
        let server = &settings.server;
        shared.set_note(Some(format!("waits for {}:{}: {failure}", server.host, server.port)));
        retries = if began.elapsed() > LONG_ATTEMPT { 0 } else { retries.saturating_add(1) };
        tokio::time::sleep(BACKOFF.delay(retries)).await;
    }
    Ok(())
}
