//! The sink task.
//!
//! ```text
//! open        recovery: take the partitions over
//! put         partition ▶ files: fill and end them ▶ memory ▶ temporary: send them
//! pre_commit  hive ▶ partition: commit the ended files
//! ```

pub(crate) mod confluent_wal;
mod file;
mod files;
mod memory;
mod partition;
mod recovery;
mod running;
mod task;
mod temporary;
#[cfg(test)]
mod tests;
mod writer;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use crate::error::SinkError;
pub(crate) use task::HdfsSinkTask;

/// Concurrent HDFS calls per task.
const MAX_CALLS: usize = 32;

/// After a failure, awaits the running calls and returns the most severe error.
async fn run_concurrently<F: Future<Output = Result<(), SinkError>>>(
    calls: Vec<F>,
) -> Result<(), SinkError> {
    let mut waiting = calls.into_iter();
    let mut running: FuturesUnordered<F> = waiting.by_ref().take(MAX_CALLS).collect();
    let mut outcome = Ok(());
    while let Some(result) = running.next().await {
        match (&outcome, result) {
            (Ok(()), Ok(())) => running.extend(waiting.next()),
            (Ok(()) | Err(SinkError::Retriable(_)), Err(error)) => outcome = Err(error),
            _ => {}
        }
    }
    outcome
}
