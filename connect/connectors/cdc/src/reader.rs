//! Reads the database and resumes from its position after retriable failures.

use std::time::{Duration, Instant};

use backoff::Backoff;
use connect_api::data_problem;

use crate::backend::Backend;
use crate::error::CdcError;
use crate::output::{Channels, Output};
use crate::settings::{Database, SnapshotMode};
use crate::task::{Shared, WarningKind};
use crate::{coverage, incremental, signal};

const BACKOFF: Backoff = Backoff::from_millis(50, 10_000);

/// An attempt that lasts this long resets the backoff.
const BACKOFF_RESET_AFTER: Duration = Duration::from_secs(30);

/// Runs the reader. Returns `Ok` only with `snapshot.mode=initial_only`.
pub(crate) async fn run(output: Output, channels: Channels) -> Result<(), CdcError> {
    match &output.shared().settings.database {
        Database::Postgres(options) => Box::pin(run_on(options, output, channels)).await,
        Database::MySql(options) => Box::pin(run_on(options, output, channels)).await,
    }
}

/// The background jobs use separate connections, so a slow query does not delay changes.
async fn run_on(
    backend: &impl Backend,
    output: Output,
    channels: Channels,
) -> Result<(), CdcError> {
    let shared = output.shared();
    let signal_offsets = output.signal_offsets();
    tokio::select! {
        result = read(backend, output) => result,
        never = incremental::serve(backend, &shared, channels.jobs) => never,
        never = signal::topic::consume(&shared, signal_offsets, channels.signals) => never,
        never = coverage::watch(backend, &shared) => never,
        never = run_heartbeat_query(backend, &shared) => never,
    }
}

async fn run_heartbeat_query<B: Backend>(backend: &B, shared: &Shared) -> ! {
    let settings = &shared.settings;
    let mut idle_session = None;
    let (Some(interval), Some(sql)) = (settings.heartbeat, &settings.heartbeat_query) else {
        std::future::pending::<!>().await
    };
    loop {
        tokio::time::sleep(interval).await;
        let run_query = async {
            let mut session = match idle_session.take() {
                Some(session) => session,
                None => backend.connect(settings).await?,
            };
            B::execute(&mut session, sql).await?;
            idle_session = Some(session);
            Ok::<_, CdcError>(())
        };
        let warning =
            run_query.await.err().map(|error| format!("heartbeat.action.query failed: {error}"));
        shared.set_warning(WarningKind::HeartbeatQuery, warning);
    }
}

async fn read(backend: &impl Backend, mut output: Output) -> Result<(), CdcError> {
    let shared = output.shared();
    let settings = &shared.settings;
    if settings.snapshot == SnapshotMode::InitialOnly && !output.needs_snapshot() {
        let warning = "the database was not read, because snapshot.mode is initial_only and the \
                       connector has a stored offset; for a new snapshot, reset its offsets and \
                       use new topics, app state, sink tables and files, or deleted rows remain";
        shared.set_warning(WarningKind::OldSnapshot, Some(warning.to_owned()));
    }
    let mut retries = 0_u32;
    while settings.snapshot != SnapshotMode::InitialOnly || output.needs_snapshot() {
        let started = Instant::now();
        let result = backend.read(settings, &mut output).await;
        output.discard_chunk();
        output.send_batch().await;
        if started.elapsed() > BACKOFF_RESET_AFTER {
            retries = 0;
        }
        let error = match result {
            Ok(()) => continue,
            Err(CdcError::Retriable(error))
                if settings.max_retries.is_none_or(|max| retries < max) =>
            {
                error
            }
            Err(CdcError::LogGap(cause)) if settings.snapshot == SnapshotMode::WhenNeeded => {
                output.clear_position();
                let problem = format!(
                    "{cause}, and the new snapshot has no deletes; rows that were deleted in the \
                     meantime remain until you take a snapshot into new topics and sink tables"
                );
                let subject = format!("the log of {}", settings.prefix);
                data_problem::report(coverage::NOT_CAPTURED, &subject, problem);
                format!("{cause}, so a new snapshot is taken")
            }
            Err(error) => return Err(error),
        };
        tracing::warn!(prefix = settings.prefix, error, "failed to read changes; trying again");
        let server = &settings.server;
        let note = format!("waits for {}:{}: {error}; trying again", server.host, server.port);
        shared.set_note(Some(note));
        retries = retries.saturating_add(1);
        tokio::time::sleep(BACKOFF.delay(retries)).await;
    }
    Ok(())
}
