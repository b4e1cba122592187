//! The copy step: copies records and keeps everything else up to date.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::time::Instant;

use protocol::Uuid;

use super::assess::Activity;
use super::copier::Copier;
use super::pace::Estimator;
use super::topics::Selection;
use super::{MigrateError, Migration, Status};
use crate::RETRY_WAIT;

impl Migration {
    /// Copies continuously from the target's log end offsets. Calls `report` after each update of
    /// the status, and returns when that breaks. Retries after retriable errors, which delay only
    /// the affected partitions.
    ///
    /// # Errors
    /// If a target topic holds other data, a source topic was recreated or truncated, or a cluster
    /// rejects a request permanently. With
    /// [`continues_after_errors`](super::MigrateOptions::continues_after_errors), the error of a
    /// topic is returned only if no other topic can be copied.
    pub async fn copy(
        &self,
        mut report: impl FnMut(&Status) -> ControlFlow<()>,
    ) -> Result<(), MigrateError> {
        let copier = Copier::new(self);
        tokio::select! {
            never = Box::pin(copier.run()) => never,
            result = Box::pin(self.monitor(&copier, &mut report)) => result,
        }
    }

    async fn monitor(
        &self,
        copier: &Copier<'_>,
        report: &mut impl FnMut(&Status) -> ControlFlow<()>,
    ) -> Result<(), MigrateError> {
        let mut known_ids = HashSet::new();
        let mut activity = Activity::new(self.options.quiet_period);
        let mut estimator = Estimator::default();
        loop {
            let (selection, mut status) =
                match self.sync(copier, &mut known_ids, &mut activity).await {
                    Ok(synced) => synced,
                    Err(error) if error.is_retriable() => {
                        tracing::warn!("{error}; retrying");
                        tokio::time::sleep(RETRY_WAIT).await;
                        continue;
                    }
                    Err(error) => return Err(error),
                };
            status.fetched_bytes = copier.fetched_bytes();
            status.remaining_time = estimator.observe(status.remaining_offsets, Instant::now());
            if report(&status).is_break() {
                return Ok(());
            }
            if let Some(error) = total_failure(&selection) {
                return Err(error.clone());
            }
            tokio::time::sleep(self.options.sync_interval).await;
        }
    }

    async fn sync(
        &self,
        copier: &Copier<'_>,
        known_ids: &mut HashSet<Uuid>,
        activity: &mut Activity,
    ) -> Result<(Selection, Status), MigrateError> {
        let mut selection = Box::pin(self.prepare(known_ids)).await?;
        self.sync_configs(&mut selection).await;
        let mut logs = self.logs(&mut selection).await;
        copier.update(&mut logs, &mut selection.failures);
        let status = Box::pin(self.assess(&mut selection, &logs, activity)).await?;
        Ok((selection, status))
    }
}

/// Returns the first error if every topic has failed permanently.
fn total_failure(selection: &Selection) -> Option<&MigrateError> {
    let errors = &selection.failures.topics;
    let is_total = selection.topics.iter().all(|topic| errors.contains_key(&topic.name))
        && !errors.values().any(MigrateError::is_retriable);
    if is_total { errors.values().next() } else { None }
}
