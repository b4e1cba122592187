//! Writes records in transactions, and isolates rejected rows.

use std::borrow::Cow;
use std::sync::Arc;

use connect_api::{ConnectError, DataError, ErrantRecordReporter, SinkOffsets, SinkRecord};

use super::catalog::Catalog;
use super::settings::{Action, Settings};
use super::statements::{self, Change};
use crate::database::within;
use crate::dialect::Session;
use crate::error::Failure;

#[derive(Debug, thiserror::Error)]
pub(super) enum Halt {
    #[error(transparent)]
    Database(#[from] Failure),
    /// A record was reported, and the connector tolerates no errors.
    #[error(transparent)]
    Intolerable(#[from] ConnectError),
}

/// A connection. After a [`Halt`] it is in doubt.
pub(super) struct Writer {
    session: Box<dyn Session>,
}

/// One call of `put`.
pub(super) struct Job<'a> {
    pub(super) settings: &'a Settings,
    pub(super) errant: &'a dyn ErrantRecordReporter,
    /// The offset after the records that are committed or reported, so that another try does not
    /// write them again.
    pub(super) done: &'a mut SinkOffsets,
}

impl Job<'_> {
    fn finish(&mut self, records: &[&SinkRecord]) {
        for same in records.chunk_by(|a, b| a.original == b.original) {
            self.done.extend(same.last().map(|last| (last.original.clone(), last.offset + 1)));
        }
    }

    async fn report(&mut self, record: &SinkRecord, error: DataError) -> Result<(), Halt> {
        self.errant.report(record, error.into()).await?;
        self.finish(&[record]);
        Ok(())
    }
}

impl Writer {
    pub(super) fn new(session: Box<dyn Session>) -> Writer {
        Writer { session }
    }

    pub(super) async fn write(
        &mut self,
        job: &mut Job<'_>,
        records: &[SinkRecord],
    ) -> Result<(), Halt> {
        // Rebuild it, since a table may have been altered since the last call.
        let mut catalog = Catalog::default();
        let (mut batch, mut changes) = (Vec::new(), Vec::new());
        for record in records {
            if job.done.get(&record.original).is_some_and(|next| record.offset < *next) {
                continue;
            }
            let change = self.change(job.settings, &mut catalog, record).await?;
            let Some(change) = change.transpose() else { continue };
            let unfit = change.map(|change| changes.push(change)).err();
            batch.extend(unfit.is_none().then_some(record));
            // Records are finished in their order, so what came before an unfit one is written
            // first.
            if unfit.is_some() || batch.len() >= job.settings.batch_rows {
                self.commit(job, &batch, &changes).await?;
                batch.clear();
                changes.clear();
            }
            if let Some(error) = unfit {
                job.report(record, error).await?;
            }
        }
        self.commit(job, &batch, &changes).await
    }

    /// Returns the change that a record makes, if any. The inner error is the record's fault.
    async fn change(
        &mut self,
        settings: &Settings,
        catalog: &mut Catalog,
        record: &SinkRecord,
    ) -> Result<Result<Option<Change>, DataError>, Failure> {
        let (action, record) =
            match settings.events.as_ref().map(|events| events.flatten(settings, record)) {
                None if record.record.value.value.is_null() => {
                    (Action::Delete, Cow::Borrowed(record))
                }
                None => (settings.action, Cow::Borrowed(record)),
                Some(Ok(Some((action, flat)))) => (action, Cow::Owned(flat)),
                Some(skipped) => return Ok(skipped.map(|_| None)),
            };
        let fitted = catalog.layout(settings, &mut *self.session, &record.record, action).await?;
        Ok(fitted.and_then(|layout| {
            layout
                .map(|layout| Ok(Change { row: layout.row(settings, &record)?, layout }))
                .transpose()
        }))
    }

    /// Commits in one transaction, bisecting it to isolate a rejected row. Savepoints would not
    /// work, because deferred constraints fail only at commit.
    async fn commit(
        &mut self,
        job: &mut Job<'_>,
        records: &[&SinkRecord],
        changes: &[Change],
    ) -> Result<(), Halt> {
        let limit = job.settings.time_limit();
        let (mut at, mut size) = (0, changes.len());
        while at < changes.len() {
            size = size.min(changes.len() - at);
            match within(limit, self.transaction(job.settings, &changes[at..at + size])).await {
                Ok(()) => {
                    job.finish(&records[at..at + size]);
                    at += size;
                    size *= 2;
                }
                Err(failure) => {
                    let error = failure.into_data_error()?;
                    within(limit, self.session.run("ROLLBACK")).await?;
                    if size > 1 {
                        size /= 2;
                    } else {
                        job.report(records[at], error).await?;
                        at += 1;
                    }
                }
            }
        }
        Ok(())
    }

    async fn transaction(
        &mut self,
        settings: &Settings,
        changes: &[Change],
    ) -> Result<(), Failure> {
        self.session.run("BEGIN").await?;
        let is_same_table = |a: &Change, b: &Change| {
            Arc::ptr_eq(&a.layout, &b.layout) || a.layout.table == b.layout.table
        };
        for changes in changes.chunk_by(is_same_table) {
            let statements = statements::build(settings.database.dialect, changes);
            self.session.execute(&statements).await.map_err(|failure| {
                failure.during(format_args!("write to the table {}", changes[0].layout.table))
            })?;
        }
        self.session.run("COMMIT").await.map_err(|failure| failure.during("commit"))
    }
}
