//! Background reader that periodically lists the directory and reads new files.

use std::sync::Arc;
use std::time::Instant;

use backoff::Backoff;
use connect_api::{ConnectError, ConnectRecord, data_problem};
use futures_util::StreamExt;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use super::batch::Batcher;
use super::client::StoreClient;
use super::error::ReadError;
use super::file::OpenFile;
use super::listed::{MAX_QUEUED, QueuedFile};
use super::listing::Listing;
use super::offsets::Offsets;
use super::position::Progress;
use super::schedule::Schedule;
use super::settings::{OnError, Settings};

/// Number of files opened concurrently. Opening a small file fetches all of it.
const OPENED_AHEAD: usize = 16;

/// Initial and maximum backoff after a store error.
const BACKOFF: Backoff = Backoff::from_millis(200, 10_000);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Reading,
    AtEnd,
    NoFiles(String),
    Failing(String),
    /// No more files can be remembered until some are old enough to be forgotten.
    Full,
}

#[derive(Debug)]
pub(super) struct Reader {
    pub(super) settings: Arc<Settings>,
    pub(super) client: StoreClient,
    pub(super) offsets: Offsets,
    pub(super) batches: Batcher,
    pub(super) status: watch::Sender<Status>,
}

impl Reader {
    pub(super) async fn run(mut self) -> Result<!, ConnectError> {
        let mut schedule = Schedule::new(self.settings.poll_interval, self.settings.delay);
        let mut backoff = BACKOFF;
        loop {
            let round = self.round(&mut schedule).await;
            self.batches.flush().await?;
            match round {
                Ok((next, status)) => {
                    backoff.reset();
                    self.status.send_replace(status);
                    tokio::time::sleep_until(next.into()).await;
                }
                Err(ReadError::Task(error)) => return Err(error),
                Err(failure) => {
                    tracing::warn!(%failure, "reading from the store has failed; trying again");
                    self.status.send_replace(Status::Failing(format!("trying again: {failure}")));
                    tokio::time::sleep(backoff.next_delay()).await;
                }
            }
        }
    }

    /// Lists the directory and reads files. Returns the next round's time and the interim status.
    async fn round(&mut self, schedule: &mut Schedule) -> Result<(Instant, Status), ReadError> {
        let started = Instant::now();
        let mut listing = Listing::new(schedule.begin(started), MAX_QUEUED);
        let store_ms = schedule.clock.lower_bound_ms(started);
        self.offsets.begin_listing(store_ms.saturating_sub(self.settings.max_upload_ms));
        listing.fill(&self.client, &self.settings, &mut self.offsets).await?;
        self.offsets.end_listing()?;
        let ended = Instant::now();
        schedule.clock.observe(listing.newest_ms, ended);
        let next = schedule.end(started, ended, listing.newest_waiting_ms);
        let outcome = if listing.queue.has_more {
            (started, Status::Reading)
        } else if schedule.has_waiting_files() {
            (next, Status::Reading)
        } else if listing.newest_ms.is_some() {
            (next, Status::AtEnd)
        } else {
            let dir = &self.settings.selection.dir;
            (next, Status::NoFiles(format!("the directory {dir}/ has no file for this task")))
        };
        let client = self.client.clone();
        let settings = Arc::clone(&self.settings);
        // Spawn each request, so that it progresses while earlier records wait for a poll.
        let open = move |queued: QueuedFile| {
            let opening = OpenFile::open(client.clone(), Arc::clone(&settings), queued.clone());
            let opening = AbortOnDropHandle::new(tokio::spawn(opening));
            async move { (queued, opening.await) }
        };
        let mut files =
            futures_util::stream::iter(listing.queue.into_files()).map(open).buffered(OPENED_AHEAD);
        while let Some((queued, opened)) = files.next().await {
            if !self.offsets.reserve(&queued) {
                return Ok((next, Status::Full));
            }
            self.read(&queued, opened.map_err(|error| ConnectError::fatal(error.to_string()))?)
                .await?;
        }
        Ok(outcome)
    }

    /// Reads one record ahead, because the last record's offset marks the file as complete.
    pub(super) async fn read(
        &mut self,
        queued: &QueuedFile,
        opened: Result<OpenFile, ReadError>,
    ) -> Result<(), ReadError> {
        let mut progress = Progress { records: queued.skip, is_complete: false };
        let mut pending = None;
        let end = match opened {
            Err(error) => Err(error),
            Ok(mut file) => {
                self.status.send_replace(Status::Reading);
                let mut base_offset = None;
                loop {
                    let record = match file.next(&self.client).await {
                        Ok(Some(record)) => record,
                        other => break other.map(drop),
                    };
                    if let Some(record) = pending.replace(record) {
                        let mut offset = base_offset
                            .get_or_insert_with(|| self.offsets.advance(queued, progress))
                            .clone();
                        progress.add_to(&mut offset.1);
                        self.batches.push(record, offset).await?;
                    }
                    progress.records += 1;
                }
            }
        };
        let end = end.or_else(|error| self.tolerate(queued, error));
        progress.is_complete = end.is_ok();
        if progress.is_complete || pending.is_some() {
            // For an empty record, the worker only commits the offset.
            let offset = self.offsets.advance(queued, progress);
            self.batches.push(pending.unwrap_or_default(), offset).await?;
            if let Some(page) = self.offsets.page(queued) {
                self.batches.push(ConnectRecord::default(), page).await?;
            }
        }
        end
    }

    /// Decides whether to skip the rest of a file.
    fn tolerate(&self, queued: &QueuedFile, error: ReadError) -> Result<(), ReadError> {
        let file = &queued.file.rank.path;
        let reason = match &error {
            ReadError::Content(reason) => reason.as_str(),
            ReadError::Archived(_) if self.settings.on_error != OnError::Fail => "it is archived",
            _ => return Err(error),
        };
        match self.settings.on_error {
            OnError::Fail => {
                let advice = "remove it, or set behavior.on.error=log";
                return Err(ConnectError::fatal(format!("{file}: {reason}; {advice}")).into());
            }
            OnError::Log => {
                tracing::warn!(file, reason, "skipping the rest of a file");
                let message = "the rest of the file was skipped; the worker's log has the cause";
                data_problem::report("RecordsSkipped", file, message);
            }
            OnError::Ignore => {}
        }
        Ok(())
    }
}
