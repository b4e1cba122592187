//! Reads a task's queriers in rounds, over one connection.

use std::time::Instant;

use connect_api::{ConnectError, SourceBatch};
use tokio::sync::{mpsc, watch};

use super::connection::ReconnectingSession;
use super::keys::WAIT;
use super::querier::{NewRows, TableQuerier};
use super::schedule::Schedule;
use super::settings::Settings;
use crate::dialect::{Activity, CursorKind, Session};
use crate::error::DbError;

pub(super) struct Reader {
    pub(super) settings: Settings,
    pub(super) connection: ReconnectingSession,
    pub(super) queriers: Vec<(TableQuerier, Schedule)>,
    /// Whether all known rows have been sent to `out`.
    pub(super) is_at_end: watch::Sender<bool>,
    pub(super) out: mpsc::Sender<SourceBatch>,
}

impl Reader {
    /// Returns only on a fatal error.
    pub(super) async fn run(mut self) -> Result<!, ConnectError> {
        loop {
            // In this order: the open work is listed after the bounds are observed, and before the
            // rows are read.
            self.observe().await?;
            self.check().await?;
            // Also here, because reading may take hours.
            self.report();
            self.read().await?;
            let now = Instant::now();
            let Some(next) =
                self.queriers.iter().map(|(_, schedule)| schedule.next(&self.settings, now)).min()
            else {
                self.connection.discard();
                self.connection.note.send_replace(Some(
                    "waits for a table that matches the configuration".to_owned(),
                ));
                return std::future::pending().await;
            };
            self.report();
            tokio::time::sleep_until(next.into()).await;
        }
    }

    async fn observe(&mut self) -> Result<(), ConnectError> {
        for index in 0..self.queriers.len() {
            let (querier, schedule) = &mut self.queriers[index];
            if !schedule.is_due(Instant::now()) {
                continue;
            }
            let session = self.connection.session(&self.settings.database).await;
            schedule.begin(Instant::now());
            let found = querier.observe(&self.settings, session, &self.out).await;
            match found.inspect(|_| self.connection.queries.record_success()) {
                Ok(NewRows::Nothing) => schedule.complete(&self.settings, Instant::now()),
                Ok(NewRows::Rows(bound)) => {
                    schedule.set_bound(&self.settings, bound, Instant::now());
                }
                Err(error) => self.fail(index, self.settings.mask(error))?,
            }
        }
        Ok(())
    }

    /// One list of the open work serves all queriers.
    async fn check(&mut self) -> Result<(), ConnectError> {
        let waiting: Vec<usize> =
            (0..self.queriers.len()).filter(|index| self.queriers[*index].1.is_waiting()).collect();
        let Some(cursor_kind) = self.settings.commit_barrier.filter(|_| !waiting.is_empty()) else {
            return Ok(());
        };
        let open =
            activity(self.connection.session(&self.settings.database).await, cursor_kind).await;
        let open = open.inspect(|_| self.connection.queries.record_success());
        for index in waiting {
            match &open {
                Ok(open) => self.queriers[index].1.check(open),
                Err(error) => self.fail(index, error.clone())?,
            }
        }
        Ok(())
    }

    async fn read(&mut self) -> Result<(), ConnectError> {
        for index in 0..self.queriers.len() {
            let (querier, schedule) = &mut self.queriers[index];
            let Some(bound) = schedule.ready().cloned() else { continue };
            let session = self.connection.session(&self.settings.database).await;
            let read = querier.read(&self.settings, session, bound, &self.out).await;
            match read.inspect(|()| self.connection.queries.record_success()) {
                Ok(()) => schedule.complete(&self.settings, Instant::now()),
                Err(error) => self.fail(index, self.settings.mask(error))?,
            }
        }
        Ok(())
    }

    fn report(&self) {
        let is_at_end = self.queriers.iter().all(|(_, schedule)| schedule.is_at_end());
        self.is_at_end.send_replace(is_at_end && !self.queriers.is_empty());
        let now = Instant::now();
        let note = self
            .queriers
            .iter()
            .find_map(|(querier, schedule)| schedule.note(&querier.origin, now));
        self.connection.note.send_replace(note);
    }

    fn fail(&mut self, index: usize, failure: DbError) -> Result<(), ConnectError> {
        let (querier, schedule) = &mut self.queriers[index];
        if !matches!(failure, DbError::NoTable(_)) {
            self.connection.discard();
        }
        let failure = failure.context(format_args!("read {}", querier.origin));
        tracing::warn!(error = %failure, "a query has failed");
        schedule
            .fail(&self.settings, failure, Instant::now())
            .map_err(|failure| ConnectError::fatal(failure.to_string()))
    }
}

pub(super) async fn activity(
    session: &mut dyn Session,
    cursor_kind: CursorKind,
) -> Result<Activity, DbError> {
    session.activity(cursor_kind).await.map_err(|error| {
        DbError::Retriable(format!(
            "the open transactions cannot be listed ({error}); with {WAIT}=false the connector \
             does not list them, and skips rows that commit late"
        ))
    })
}
