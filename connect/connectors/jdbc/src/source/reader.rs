//! Reads a task's feeds in rounds, over one connection.

use std::convert::Infallible;
use std::time::Instant;

use connect_api::{ConnectError, SourceBatch};
use tokio::sync::{mpsc, watch};

use super::feed::{Feed, Found};
use super::keys::WAIT;
use super::link::Link;
use super::schedule::Schedule;
use super::settings::Settings;
use crate::dialect::{OpenWork, Session, Watch};
use crate::error::Failure;

pub(super) struct Reader {
    pub(super) settings: Settings,
    pub(super) link: Link,
    pub(super) feeds: Vec<(Feed, Schedule)>,
    /// Whether all that is known of has been sent to `out`.
    pub(super) is_at_end: watch::Sender<bool>,
    pub(super) out: mpsc::Sender<SourceBatch>,
}

impl Reader {
    /// Returns only on a fatal error.
    pub(super) async fn run(mut self) -> Result<Infallible, ConnectError> {
        loop {
            // In this order: the open work is listed after the bounds are observed, and before the
            // rows are read.
            self.observe().await?;
            self.look().await?;
            // Also here, because reading may take hours.
            self.report();
            self.read().await?;
            let now = Instant::now();
            let Some(next) =
                self.feeds.iter().map(|(_, schedule)| schedule.next(&self.settings, now)).min()
            else {
                self.link.discard();
                self.link.note.send_replace(Some(
                    "waits for a table that matches the configuration".to_owned(),
                ));
                return std::future::pending().await;
            };
            self.report();
            tokio::time::sleep_until(next.into()).await;
        }
    }

    async fn observe(&mut self) -> Result<(), ConnectError> {
        for at in 0..self.feeds.len() {
            let (feed, schedule) = &mut self.feeds[at];
            if !schedule.is_due(Instant::now()) {
                continue;
            }
            let session = self.link.session(&self.settings.database).await;
            schedule.begin(Instant::now());
            let found = feed.observe(&self.settings, session).await;
            match found.inspect(|_| self.link.queries.succeeded()) {
                Ok(Found::Nothing) => schedule.done(&self.settings, Instant::now()),
                Ok(Found::Rows(bound)) => schedule.found(&self.settings, bound, Instant::now()),
                Err(failure) => self.fail(at, self.settings.mask(failure))?,
            }
        }
        Ok(())
    }

    /// One list of the open work serves all feeds.
    async fn look(&mut self) -> Result<(), ConnectError> {
        let waiting: Vec<usize> =
            (0..self.feeds.len()).filter(|at| self.feeds[*at].1.is_waiting()).collect();
        let Some(watch) = self.settings.watch.filter(|_| !waiting.is_empty()) else {
            return Ok(());
        };
        let open = open_work(self.link.session(&self.settings.database).await, watch).await;
        let open = open.inspect(|_| self.link.queries.succeeded());
        for at in waiting {
            match &open {
                Ok(open) => self.feeds[at].1.look(open),
                Err(failure) => self.fail(at, failure.clone())?,
            }
        }
        Ok(())
    }

    async fn read(&mut self) -> Result<(), ConnectError> {
        for at in 0..self.feeds.len() {
            let (feed, schedule) = &mut self.feeds[at];
            let Some(bound) = schedule.ready().cloned() else { continue };
            let session = self.link.session(&self.settings.database).await;
            let read = feed.read(&self.settings, session, bound, &self.out).await;
            match read.inspect(|()| self.link.queries.succeeded()) {
                Ok(()) => schedule.done(&self.settings, Instant::now()),
                Err(failure) => self.fail(at, self.settings.mask(failure))?,
            }
        }
        Ok(())
    }

    fn report(&self) {
        let is_at_end = self.feeds.iter().all(|(_, schedule)| schedule.is_at_end());
        self.is_at_end.send_replace(is_at_end && !self.feeds.is_empty());
        let now = Instant::now();
        let note = self.feeds.iter().find_map(|(feed, schedule)| schedule.note(&feed.origin, now));
        self.link.note.send_replace(note);
    }

    fn fail(&mut self, at: usize, failure: Failure) -> Result<(), ConnectError> {
        let (feed, schedule) = &mut self.feeds[at];
        if !matches!(failure, Failure::NoTable(_)) {
            self.link.discard();
        }
        let failure = failure.during(format_args!("read {}", feed.origin));
        tracing::warn!(error = %failure, "a query has failed");
        schedule
            .fail(&self.settings, failure, Instant::now())
            .map_err(|failure| ConnectError::fatal(failure.to_string()))
    }
}

pub(super) async fn open_work(
    session: &mut dyn Session,
    watch: Watch,
) -> Result<OpenWork, Failure> {
    session.open_work(watch).await.map_err(|failure| {
        Failure::Passing(format!(
            "the open transactions cannot be listed ({failure}); with {WAIT}=false the connector \
             does not list them, and skips rows that commit late"
        ))
    })
}
