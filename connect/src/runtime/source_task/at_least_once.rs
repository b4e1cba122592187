//! Runs a source task beside its committer.

use std::sync::Arc;
use std::time::Duration;

use client::Producer;
use futures_util::FutureExt;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::polling::{Polling, Writer};
use super::submitter::{MAX_UNACKNOWLEDGED, Submitter};
use crate::api::ConnectError;
use crate::providers::Hidden;
use crate::runtime::committer::Committer;
use crate::runtime::failure::overdue;
use crate::runtime::sent_run::SentRun;

impl Polling {
    /// Runs until it is stopped or fails; then commits what is acknowledged within `patience`.
    pub(in crate::runtime) async fn run_at_least_once(
        mut self,
        producer: Producer,
        flush_interval: Duration,
        patience: Duration,
    ) -> Result<(), ConnectError> {
        self.supervision.progress.set_commit_interval(flush_interval);
        let result = match self.start().await {
            Ok(true) => self.produce(producer, flush_interval, patience).await,
            not_started => not_started.map(drop),
        };
        self.stop().await;
        result
    }

    async fn produce(
        &mut self,
        producer: Producer,
        flush_interval: Duration,
        patience: Duration,
    ) -> Result<(), ConnectError> {
        let (submit, submitted) = mpsc::channel::<SentRun>(MAX_UNACKNOWLEDGED);
        let (commits, committed) = watch::channel(0u64);
        let (end, abandoned) = (self.stop.child_token(), CancellationToken::new());
        let committer = Committer {
            connector: self.context.connector.name.to_string(),
            offsets: self.offsets.clone(),
            errors: Arc::clone(&self.errors),
            progress: Arc::clone(&self.supervision.progress),
            flush_interval,
        };
        // Also when this future is dropped: what it had not acknowledged must not count then.
        let abandon = abandoned.clone().drop_guard();
        let (supervision, ends_loop) = (self.supervision.clone(), end.clone().drop_guard());
        let mut committing = tokio::spawn(Hidden::of_task().around(async move {
            let _ends_loop = ends_loop;
            let committing = committer.run_until(&abandoned, submitted, commits);
            supervision.while_owned(committing).await.unwrap_or(Ok(()))
        }));
        let mut writer = Submitter::new(self, producer, submit, committed);
        let stop = self.stop.clone();
        let overdue = overdue(&stop, patience).shared();
        let writing = async {
            let polled = self.run(&mut writer, &end).await;
            writer.give_up_unsent().await;
            polled?;
            // A stop in the middle of a poll leaves the records behind a dead letter with the writer.
            if stop.is_cancelled() { writer.end_batch().await } else { Ok(()) }
        };
        let polled = tokio::select! {
            biased;
            polled = writing => polled,
            () = overdue.clone() => Ok(()),
        };
        // The committer ends when it has taken everything, and the producer has to write that first.
        let _sending = writer.close();
        let ended = tokio::select! {
            ended = &mut committing => ended,
            () = overdue => {
                drop(abandon);
                committing.await
            }
        };
        // What the committer met is the cause, when the loop only ended because of it.
        polled.and(
            ended
                .unwrap_or_else(|e| Err(ConnectError::fatal(format!("the committer failed: {e}")))),
        )
    }
}
