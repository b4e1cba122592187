//! Writes records in transactions, and isolates rejected rows.

use std::borrow::Cow;
use std::sync::Arc;

use connect_api::{
    ConnectError, DataError, ErrantRecordReporter, SinkOffsets, SinkRecord, data_problem,
};

use super::catalog::{Catalog, KnownTables, PassedChecks};
use super::layout::Layout;
use super::settings::{Action, Settings};
use super::statements::{self, Change};
use super::truncates::PartitionedTopics;
use super::unavailable;
use super::view_table::ViewTableCheck;
use crate::cell::Cell;
use crate::database::with_timeout;
use crate::dialect::Session;
use crate::error::DbError;

#[derive(Debug, thiserror::Error)]
pub(super) enum WriteError {
    #[error(transparent)]
    Database(#[from] DbError),
    /// A record was reported, and the connector tolerates no errors.
    #[error(transparent)]
    NotTolerated(#[from] ConnectError),
}

/// A connection. After a [`WriteError`] it is in doubt.
pub(super) struct Writer {
    session: Box<dyn Session>,
    passed_checks: PassedChecks,
}

/// One call of `put`.
pub(super) struct Job<'a> {
    pub(super) settings: &'a Settings,
    pub(super) errant: &'a dyn ErrantRecordReporter,
    pub(super) partitioned_topics: &'a PartitionedTopics,
    pub(super) known_tables: &'a mut KnownTables,
    pub(super) view_table: &'a mut ViewTableCheck,
    /// The offset after the records that are committed or reported, so that another try does not
    /// write them again.
    pub(super) completed_offsets: &'a mut SinkOffsets,
}

impl Job<'_> {
    fn finish(&mut self, records: &[&SinkRecord]) {
        for run in records.chunk_by(|a, b| a.original == b.original) {
            self.completed_offsets
                .extend(run.last().map(|last| (last.original.clone(), last.offset + 1)));
        }
    }

    async fn report(&mut self, record: &SinkRecord, error: DataError) -> Result<(), WriteError> {
        self.errant.report(record, error.into()).await?;
        self.finish(&[record]);
        Ok(())
    }
}

impl Writer {
    pub(super) fn new(session: Box<dyn Session>) -> Writer {
        Writer { session, passed_checks: PassedChecks::default() }
    }

    pub(super) async fn write(
        &mut self,
        job: &mut Job<'_>,
        records: &[SinkRecord],
    ) -> Result<(), WriteError> {
        // Rebuild it, since a table may have been altered since the last call.
        let mut catalog = Catalog::default();
        let mut batch = Vec::new();
        let mut changes = Vec::new();
        for record in records {
            if job.completed_offsets.get(&record.original).is_some_and(|next| record.offset < *next)
            {
                continue;
            }
            let change = self.change(job, &mut catalog, record).await?;
            let Some(change) = change.transpose() else { continue };
            let invalid = change.map(|change| changes.push(change)).err();
            batch.extend(invalid.is_none().then_some(record));
            // Records are finished in their order, so those before an invalid one are written
            // first.
            if invalid.is_some() || batch.len() >= job.settings.batch_rows {
                self.commit(job, &batch, &changes).await?;
                batch.clear();
                changes.clear();
            }
            if let Some(error) = invalid {
                job.report(record, error).await?;
            }
        }
        self.commit(job, &batch, &changes).await
    }

    /// Returns the change that a record makes, if any. The inner error is the record's fault.
    async fn change(
        &mut self,
        job: &mut Job<'_>,
        catalog: &mut Catalog,
        record: &SinkRecord,
    ) -> Result<Result<Option<Change>, DataError>, DbError> {
        let settings = job.settings;
        let (action, flat) =
            match settings.events.as_ref().map(|events| events.flatten(settings, record)) {
                None if record.record.value.value.is_null() => {
                    (Action::Delete, Cow::Borrowed(record))
                }
                None => (settings.action, Cow::Borrowed(record)),
                Some(Ok(Some((action, flat)))) => (action, Cow::Owned(flat)),
                Some(skipped) => return Ok(skipped.map(|_| None)),
            };
        if action == Action::Truncate
            && let Err(error) = job.partitioned_topics.check_truncate(record)
        {
            return Ok(Err(error));
        }
        let Self { session, passed_checks } = self;
        let resolved = catalog
            .layout(settings, &mut **session, passed_checks, job.known_tables, &flat.record, action)
            .await?;
        if let Ok(Some(layout)) = &resolved
            && job.view_table.is_unchecked(record)
        {
            // Boxed to keep the per-record future small.
            Box::pin(job.view_table.check(settings, &mut **session, &layout.table, record)).await?;
        }
        Ok(resolved.and_then(|layout| {
            let Some(layout) = layout else { return Ok(None) };
            let matches =
                unavailable::fields(settings, &layout, &record.record, &flat.record.value.value)?;
            let row = layout.row(settings, &flat, &matches.unavailable)?;
            if let Some(field) = matches.literal {
                Self::report_literal_placeholder(&layout, field, record);
            }
            Ok(Some(Change::new(layout, row, matches.unavailable)))
        }))
    }

    /// The value is a real placeholder if a key change lost its header, or if an update moved the
    /// row into a publication's row filter.
    fn report_literal_placeholder(layout: &Layout, field: usize, record: &SinkRecord) {
        let column = format!("{}.{}", layout.table, layout.fields[field].name);
        let message = format!(
            "the record at {}@{} has a value that equals the placeholder for an unavailable large \
             value; if the source row has another value, set REPLICA IDENTITY FULL on the source \
             table and snapshot the row again",
            record.original, record.offset
        );
        data_problem::report("ValueUnavailable", &column, message);
    }

    /// Commits in one transaction, bisecting it to isolate a rejected row. Savepoints would not
    /// work, because deferred constraints fail only at commit.
    async fn commit(
        &mut self,
        job: &mut Job<'_>,
        records: &[&SinkRecord],
        changes: &[Change],
    ) -> Result<(), WriteError> {
        let timeout = job.settings.timeout();
        let mut index = 0;
        let mut size = changes.len();
        while index < changes.len() {
            size = size.min(changes.len() - index);
            match with_timeout(
                timeout,
                self.transaction(job.settings, &changes[index..index + size]),
            )
            .await
            {
                Ok(()) => {
                    Self::report_altered_values(job.settings, &changes[index..index + size]);
                    job.finish(&records[index..index + size]);
                    index += size;
                    size *= 2;
                }
                Err(failure) => {
                    let error = failure.into_data_error()?;
                    with_timeout(timeout, self.session.run("ROLLBACK")).await?;
                    if size > 1 {
                        size /= 2;
                    } else {
                        job.report(records[index], error).await?;
                        index += 1;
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
    ) -> Result<(), DbError> {
        self.session.run("BEGIN").await?;
        let is_same_table = |a: &Change, b: &Change| {
            Arc::ptr_eq(&a.layout, &b.layout) || a.layout.table == b.layout.table
        };
        for run in
            changes.chunk_by(|a, b| is_same_table(a, b) && a.is_tentative() == b.is_tentative())
        {
            let counts = self.execute(settings, run).await?;
            if run[0].is_tentative() {
                let unmatched = run.iter().zip(counts).filter(|(_, count)| *count == 0);
                let upserts: Vec<_> = unmatched
                    .map(|(change, _)| Change { action: Action::Upsert, ..change.clone() })
                    .collect();
                self.execute(settings, &upserts).await?;
            }
        }
        self.session.run("COMMIT").await.map_err(|error| error.context("commit"))
    }

    /// Applies changes to one table, and returns the number of rows that each statement matched.
    async fn execute(
        &mut self,
        settings: &Settings,
        changes: &[Change],
    ) -> Result<Vec<u64>, DbError> {
        let Some(first) = changes.first() else { return Ok(Vec::new()) };
        Self::report_incomplete_rows(changes);
        let statements = statements::build(settings.database.dialect, changes);
        let counts = self.session.execute(&statements).await;
        counts.map_err(|mut error| {
            // Only the error of a single change is reported for a record.
            if matches!(error, DbError::Row(_) | DbError::Value { .. }) && first.is_incomplete() {
                error.message().push_str(&unavailable::remedy(first));
            }
            error.context(format_args!("write to the table {}", first.layout.table))
        })
    }

    /// Takes committed changes, so that a rejected or retried row is not counted.
    fn report_altered_values(settings: &Settings, changes: &[Change]) {
        for Change { layout, row, unavailable, .. } in
            changes.iter().filter(|change| !change.action.removes_rows())
        {
            for (field, cell) in layout.fields_except(unavailable).zip(row) {
                if field.precision.rounds(cell) {
                    data_problem::report(
                        "ValueRounded",
                        &format!("{}.{}", layout.table, field.name),
                        "the database rounded or truncated a value to fit the column; \
                         widen the column's type and write the records again",
                    );
                }
                if field.is_instant
                    && let Cell::WallClock(us) = cell
                    && settings.database.zone.is_repeated(*us)
                {
                    data_problem::report(
                        "ValueAltered",
                        &format!("{}.{}", layout.table, field.name),
                        "an instant was written as a local time that occurs twice when summer \
                         time ends; use UTC in the database and the sink",
                    );
                }
            }
        }
    }

    /// Such a row is not rejected, because a delete or a snapshot of it may follow.
    fn report_incomplete_rows(changes: &[Change]) {
        for Change { layout, unavailable, .. } in
            changes.iter().filter(|change| change.is_incomplete())
        {
            data_problem::report(
                "ValueUnavailable",
                &format!("{}.{}", layout.table, layout.fields[unavailable[0]].name),
                "inserting a row without its large value, which is unavailable; \
                 set REPLICA IDENTITY FULL on the source table and snapshot it again",
            );
        }
    }
}
