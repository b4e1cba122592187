//! Determines a run's committable offsets.

use client::ProduceError;
use tokio_util::sync::CancellationToken;

use super::Committer;
use crate::api::ConnectError;
use crate::runtime::acknowledgements::offsets_of;
use crate::runtime::pending_offsets::Pending;
use crate::runtime::sent_run::SentRun;

pub(super) enum End {
    /// A write failed, and the error is not tolerated or was not caused by the record.
    Failed(ConnectError),
    /// The task closed before a record was acknowledged. The record remains in the source.
    Abandoned,
}

impl Committer {
    /// Waits for the acknowledgements of a run, and takes its offsets up to the first record whose
    /// failure is not tolerated.
    pub(super) async fn take(
        &self,
        run: SentRun,
        pending: &mut Pending,
        abandoned: &CancellationToken,
    ) -> Result<(), End> {
        let failures = tokio::select! {
            biased;
            // Accept a fully acknowledged run even if tokio's cooperative budget is exhausted.
            failures = tokio::task::unconstrained(run.failures) => failures,
            () = abandoned.cancelled() => vec![(0, ProduceError::Closed)],
        };
        // An abandoned run is not waited for.
        let offsets = match &run.to_acknowledge {
            Some((deliveries, _)) if failures.is_empty() => offsets_of(deliveries).await,
            _ => Vec::new(),
        };
        let (mut are_written, mut result) = (Vec::new(), Ok(()));
        let (mut failures, mut topics) =
            (failures.into_iter().peekable(), run.topics.iter().enumerate());
        for origin in run.origins {
            let mut is_written = origin.is_sent;
            if origin.is_sent
                && let Some((number, topic)) = topics.next()
                && let Some((_, error)) = failures.next_if(|(failed, _)| *failed == number)
            {
                (is_written, result) = (false, self.tolerate(topic, &error));
                if result.is_err() {
                    break;
                }
            }
            pending.add(origin.partition, origin.offset);
            if run.to_acknowledge.is_some() {
                are_written.push(is_written);
            }
        }
        if let Some((_, acknowledgements)) = run.to_acknowledge {
            acknowledgements.add(are_written, offsets);
        }
        result
    }

    /// An unwritten record's offset is committable only if the record itself was rejected and
    /// errors are tolerated.
    fn tolerate(&self, topic: &str, error: &ProduceError) -> Result<(), End> {
        if matches!(error, ProduceError::Closed) {
            tracing::info!(
                connector = self.connector,
                "the task was closed before everything was acknowledged; the rest will be read again"
            );
            return Err(End::Abandoned);
        }
        self.errors.not_produced(topic, error).map_err(End::Failed)
    }
}
