//! Waits for the archive's check and for a recovery before clients start, and for a restore point
//! after they have stopped.

use std::time::{Duration, Instant};

use archive_api::{LocationCheck, Phase, PointId, RECOVERY, SettingNames};
use client::Admin;
use k8s_openapi::jiff::Timestamp;

use super::requests::{self, POLL_INTERVAL, RequestError};
use super::{progress, restored, time_of};
use crate::up::platform::Environment;

/// Time for which the brokers may report an error before the wait fails. They would retry
/// indefinitely, but here the usual cause is a wrong path.
const ERROR_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, thiserror::Error)]
pub(crate) enum WaitError {
    #[error("{0}")]
    Reported(String),
    #[error("interrupted")]
    Interrupted,
    #[error(transparent)]
    Request(#[from] RequestError),
}

/// The result of one look at the status.
enum Poll {
    /// Has the final message.
    Done(String),
    /// Has the progress, and the reason if there is none.
    Waiting {
        progress: String,
        error: Option<String>,
    },
    Failed(String),
}

/// Waits until a cluster without topics has confirmed that its location is free.
pub(crate) async fn for_location_check(admin: &Admin, env: &Environment) -> Result<(), WaitError> {
    if !admin.list_topics().await.map_err(RequestError::from)?.is_empty() {
        return Ok(());
    }
    until(admin, env, |status| match &status.location_check {
        LocationCheck::Passed => {
            Poll::Done(format!("archive: {}", status.location.as_deref().unwrap_or_default()))
        }
        LocationCheck::Pending => Poll::Waiting {
            progress: "checking the archive".to_owned(),
            error: status.error.clone(),
        },
        LocationCheck::Occupied(occupant) => Poll::Failed(occupant.advice(SettingNames::SPEC)),
    })
    .await
}

/// Waits until the recovery has ended, and prints its progress. Returns the restored point, unless
/// the recovery was skipped.
pub(crate) async fn for_recovery(
    admin: &Admin,
    env: &Environment,
) -> Result<Option<PointId>, WaitError> {
    let mut point = None;
    until(admin, env, |status| {
        let Some(recovery) = status.restores.get(RECOVERY) else {
            let reason =
                status.skipped_recovery.as_deref().unwrap_or("the cluster already has topics");
            return Poll::Done(format!("recovery: skipped, because {reason}"));
        };
        point = recovery.point;
        let message = recovery.message.clone();
        let error = match recovery.phase {
            Phase::Completed => return Poll::Done(format!("recovery: {}", restored(recovery))),
            Phase::Failed => return Poll::Failed(message.unwrap_or_default()),
            Phase::Pending => message.or_else(|| status.error.clone()),
            Phase::Running if recovery.is_stalled => message,
            Phase::Running => None,
        };
        Poll::Waiting { progress: format!("recovery: {}", progress(recovery)), error }
    })
    .await?;
    Ok(point)
}

/// Waits for a complete restore point that has everything written so far.
pub(crate) async fn for_restore_point(admin: &Admin, env: &Environment) -> Result<(), WaitError> {
    let mut covering = CoveringPoint::after(Timestamp::now().as_millisecond());
    let mut is_covering = |point: &PointId| covering.is(*point, Timestamp::now().as_millisecond());
    until(admin, env, |status| match status.newest_point.filter(&mut is_covering) {
        Some(point) => Poll::Done(format!("archived: the restore point is {}", time_of(point))),
        None => Poll::Waiting {
            progress: "waiting for a restore point".to_owned(),
            error: status.error.clone().or_else(|| status.partial_reason.clone()),
        },
    })
    .await
}

/// Recognizes a restore point that began after a time. A point's own time is only an upper bound
/// for its records, so the first point with a later time may lack some, but its successor cannot.
struct CoveringPoint {
    time_ms: i64,
    first_seen: Option<u64>,
    first_later: Option<u64>,
}

impl CoveringPoint {
    fn after(time_ms: i64) -> Self {
        Self { time_ms, first_seen: None, first_later: None }
    }

    fn is(&mut self, point: PointId, now_ms: i64) -> bool {
        let is_new = point.sequence > *self.first_seen.get_or_insert(point.sequence);
        // A point that is dated in the future may have been taken at any time.
        let is_later = point.time_ms > self.time_ms && (is_new || point.time_ms <= now_ms);
        is_later && point.sequence > *self.first_later.get_or_insert(point.sequence)
    }
}

async fn until(
    admin: &Admin,
    env: &Environment,
    mut poll: impl FnMut(&archive_api::Status) -> Poll,
) -> Result<(), WaitError> {
    let mut printed = String::new();
    let mut last_success = Instant::now();
    loop {
        let status = requests::status(admin).await?;
        let error = match status.is_known.then(|| poll(&status)) {
            None => Some("the active controller has not reported".to_owned()),
            Some(Poll::Failed(message)) => return Err(WaitError::Reported(message)),
            Some(Poll::Done(message)) => {
                env.terminal.line(&message);
                return Ok(());
            }
            Some(Poll::Waiting { progress, error }) => {
                if progress != printed {
                    env.terminal.line(&progress);
                    printed = progress;
                }
                error
            }
        };
        match error {
            None => last_success = Instant::now(),
            Some(error) if last_success.elapsed() > ERROR_TIMEOUT => {
                return Err(WaitError::Reported(error));
            }
            Some(_) => {}
        }
        let pause = env.stop.run_until_cancelled(tokio::time::sleep(POLL_INTERVAL));
        pause.await.ok_or(WaitError::Interrupted)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn point_that_may_have_begun_earlier_is_not_enough() {
        let mut covering = CoveringPoint::after(100);
        let points = [(4, 100), (5, 101), (5, 101), (6, 102)];
        let found =
            points.map(|(sequence, time_ms)| covering.is(PointId { sequence, time_ms }, 102));
        assert_eq!(found, [false, false, false, true]);
    }

    #[test]
    fn point_dated_in_the_future_may_be_old() {
        let mut covering = CoveringPoint::after(100);
        let found = [4, 6, 7].map(|sequence| covering.is(PointId { sequence, time_ms: 900 }, 101));
        assert_eq!(found, [false, false, true]);
    }
}
