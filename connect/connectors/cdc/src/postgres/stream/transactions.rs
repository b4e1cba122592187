//! Converts `pgoutput` messages to changes and positions.

use std::collections::HashMap;
use std::fmt::Write;
use std::sync::Arc;

use connect_api::{Value, data_problem};

use crate::envelope::Origin;
use crate::error::CdcError;
use crate::output::{Change, Output, Part};
use crate::position::{Commit, LogPosition};
use crate::postgres::continuity::Continuity;
use crate::postgres::deferred::{DeferredRows, LoggedChange, MAX_HELD_BYTES, RowVersions};
use crate::postgres::filtered::PublishedTables;
use crate::postgres::key::KeyStore;
use crate::postgres::pgoutput::{Datum, Message, Relation};
use crate::postgres::relation::CapturedTable;
use crate::postgres::wire::Connection;
use crate::postgres::{self, Options, catalog, key};
use crate::settings::Settings;

/// Relations are sent once per connection, so evicting dropped ones requires a reconnect.
const MAX_RELATIONS: usize = 100_000;

pub(super) struct Transactions<'a> {
    settings: &'a Settings,
    options: &'a Options,
    session: Connection,
    published: Option<PublishedTables>,
    /// None for a table that is not captured.
    relations: HashMap<u32, Option<CapturedTable>>,
    /// The captured tables whose key is deferrable.
    deferrable: HashMap<u32, Relation>,
    deferred: DeferredRows,
    open: Option<OpenTransaction>,
}

struct OpenTransaction {
    id: u32,
    time_us: i64,
    /// Prefix of `source.sequence`.
    sequence: String,
    origin: [Value; 2],
}

impl<'a> Transactions<'a> {
    pub(super) fn new(
        settings: &'a Settings,
        options: &'a Options,
        session: Connection,
        published: Option<PublishedTables>,
    ) -> Transactions<'a> {
        Transactions {
            settings,
            options,
            session,
            published,
            relations: HashMap::new(),
            deferrable: HashMap::new(),
            deferred: DeferredRows::default(),
            open: None,
        }
    }

    /// Checks only between transactions, because the server would resend an open one.
    pub(super) async fn has_table_to_publish(&mut self) -> Result<bool, CdcError> {
        let (Some(published), None) = (&mut self.published, &self.open) else { return Ok(false) };
        published.has_unpublished_table(self.settings, &mut self.session).await
    }

    pub(super) async fn check_continuity(
        &mut self,
        continuity: &mut Continuity,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        continuity.check_if_due(self.options, &mut self.session, output).await
    }

    /// Advances to `lsn`. The server may report an LSN before the requested start.
    pub(super) fn advance_to(&self, lsn: u64, output: &mut Output) {
        if self.open.is_none() {
            output.move_to(LogPosition::Lsn(lsn.max(postgres::lsn(output))));
        }
    }

    pub(super) async fn handle_message(
        &mut self,
        message: Message,
        lsn: u64,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        match message {
            Message::Begin { commit_lsn, time_us, id } => {
                output.move_to(LogPosition::Lsn(commit_lsn));
                output.set_last_commit(Commit { lsn: commit_lsn, time_us });
                output.add_streamed(id);
                output.begin_transaction(|| format!("{id}:{commit_lsn}"), time_us);
                self.open = Some(OpenTransaction {
                    id,
                    time_us,
                    sequence: format!("[\"{commit_lsn}\",\""),
                    origin: Default::default(),
                });
            }
            Message::Commit { end_lsn } => {
                self.deferred.commit();
                self.send_released(output).await?;
                self.open = None;
                output.move_to(LogPosition::Lsn(end_lsn));
                output.end_transaction()?;
            }
            Message::Origin { lsn, name } => {
                if let Some(open) = &mut self.open {
                    open.origin = [Value::String(name.into()), Value::Int64(lsn as i64)];
                }
            }
            Message::Relation(relation) => Box::pin(self.describe(relation, output)).await?,
            Message::Row { relation, old, new } => self.row(relation, old, new, lsn, output)?,
            Message::Truncate(relations) => {
                for relation in relations {
                    self.deferred.release_table(relation);
                    self.send_released(output).await?;
                    let logged = self.decode(relation, lsn, |_| Ok(Change::Truncate))?;
                    self.send(logged, output)?;
                }
            }
            Message::Type => {}
        }
        self.send_released(output).await
    }

    async fn describe(&mut self, relation: Relation, output: &mut Output) -> Result<(), CdcError> {
        if self.relations.len() >= MAX_RELATIONS {
            return Err(CdcError::Retriable(format!(
                "the connection has seen {MAX_RELATIONS} tables"
            )));
        }
        let id = relation.id;
        if self.deferrable.get(&id).is_some_and(|previous| *previous != relation) {
            self.deferrable.remove(&id);
            self.deferred.release_table(id);
        }
        let mut captured = None;
        if self.settings.selection.reads_table(&relation.name)? {
            let Transactions { settings, options, .. } = *self;
            let mut details =
                catalog::details(&mut self.session, &relation, &options.publication).await?;
            let store = KeyStore::Writable(output);
            let key = key::resolve(settings, options, &relation, &mut details, store)?;
            let described = CapturedTable::new(settings, options, &relation, &details, key)?;
            let table = &described.table;
            if !table.has_signals() && key::is_deferrable(&relation, &details, table.key()) {
                self.deferrable.insert(id, relation);
            }
            captured = Some(described);
        }
        self.relations.insert(id, captured);
        Ok(())
    }

    fn row(
        &mut self,
        id: u32,
        mut old: Option<Vec<Datum>>,
        mut new: Option<Vec<Datum>>,
        lsn: u64,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        let versions = self.deferrable.get(&id).map(|relation| {
            let [old, new] = [&mut old, &mut new].map(|row| row.as_deref_mut().unwrap_or_default());
            RowVersions::detach(relation, old, new)
        });
        let settings = self.settings;
        let mut logged = self.decode(id, lsn, |table| table.change(settings, old, new))?;
        if let Some(versions) = versions {
            logged = logged.and_then(|logged| self.deferred.add(logged, &versions));
            if let Some(logged) = &logged
                && self.deferred.has_overflowed(id)
            {
                let warning = format!(
                    "a transaction on {} was too large to order by its deferrable key, so \
                     consumers may lack rows; request an incremental snapshot of the table",
                    logged.table.name()
                );
                data_problem::report(
                    "ChangesOutOfOrder",
                    &logged.table.name().to_string(),
                    warning,
                );
            }
            self.deferred.shrink_to(MAX_HELD_BYTES);
        }
        self.send(logged, output)
    }

    /// Returns `None` if the table is not captured.
    fn decode(
        &mut self,
        relation: u32,
        lsn: u64,
        read: impl FnOnce(&mut CapturedTable) -> Result<Change, CdcError>,
    ) -> Result<Option<LoggedChange>, CdcError> {
        let entry = self.relations.get_mut(&relation);
        let Some(captured) = entry.ok_or_else(|| CdcError::malformed("a change"))? else {
            return Ok(None);
        };
        let change = read(captured)?;
        Ok(Some(LoggedChange {
            table: Arc::clone(&captured.table),
            change,
            part: Part::Whole,
            lsn,
        }))
    }

    async fn send_released(&mut self, output: &mut Output) -> Result<(), CdcError> {
        while let Some(logged) = self.deferred.next_released() {
            output.send_batch_if_full().await;
            self.send(Some(logged), output)?;
        }
        Ok(())
    }

    /// Adds the records of a change. `None` only takes up a position.
    fn send(&self, logged: Option<LoggedChange>, output: &mut Output) -> Result<(), CdcError> {
        let open = self.open.as_ref().ok_or_else(|| CdcError::malformed("a change"))?;
        let Some(LoggedChange { table, change, part, lsn }) = logged else {
            output.skip_changes(1);
            return Ok(());
        };
        // Allocate the exact size to avoid reallocation.
        let digits = lsn.checked_ilog10().unwrap_or(0) as usize + 1;
        let mut sequence = String::with_capacity(open.sequence.len() + digits + 2);
        write!(sequence, "{}{lsn}\"]", open.sequence).ok();
        let sequence = Value::String(sequence.into());
        let details =
            postgres::source_details(Value::Int64(open.id.into()), lsn, open.origin.clone());
        output.change_part(
            &table,
            change,
            part,
            &Origin {
                time_us: open.time_us,
                snapshot: "false",
                sequence: &sequence,
                details: &details,
            },
        )
    }
}
