//! Converts `pgoutput` messages to changes and positions.

use std::collections::HashMap;
use std::fmt::Write;

use connect_api::Value;

use crate::envelope::Origin;
use crate::error::CdcError;
use crate::output::{Change, Output};
use crate::position::LogPosition;
use crate::postgres::filtered::PublishedTables;
use crate::postgres::pgoutput::{Message, Relation};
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
            open: None,
        }
    }

    /// Checks only between transactions, because the server would resend an open one.
    pub(super) async fn has_table_to_publish(&mut self) -> Result<bool, CdcError> {
        let (Some(published), None) = (&mut self.published, &self.open) else { return Ok(false) };
        published.has_unpublished_table(self.settings, &mut self.session).await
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
        let settings = self.settings;
        match message {
            Message::Begin { commit_lsn, time_us, id } => {
                output.move_to(LogPosition::Lsn(commit_lsn));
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
            Message::Row { relation, old, new } => {
                self.change(relation, lsn, output, |table| table.change(settings, old, new))?;
            }
            Message::Truncate(relations) => {
                relations.into_iter().try_for_each(|relation| {
                    self.change(relation, lsn, output, |_| Ok(Change::Truncate))
                })?;
            }
            Message::Type => {}
        }
        Ok(())
    }

    async fn describe(&mut self, relation: Relation, output: &mut Output) -> Result<(), CdcError> {
        if self.relations.len() >= MAX_RELATIONS {
            return Err(CdcError::Retriable(format!(
                "the connection has seen {MAX_RELATIONS} tables"
            )));
        }
        let mut captured = None;
        if self.settings.selection.reads_table(&relation.name)? {
            let mut details =
                catalog::details(&mut self.session, &relation, &self.options.publication).await?;
            let key = key::choose_and_store(&relation, &mut details, output)?;
            captured =
                Some(CapturedTable::new(self.settings, self.options, &relation, &details, key)?);
        }
        self.relations.insert(relation.id, captured);
        Ok(())
    }

    fn change(
        &mut self,
        relation: u32,
        lsn: u64,
        output: &mut Output,
        read: impl FnOnce(&mut CapturedTable) -> Result<Change, CdcError>,
    ) -> Result<(), CdcError> {
        let entry = self.relations.get_mut(&relation).zip(self.open.as_ref());
        let (Some(captured), open) = entry.ok_or_else(|| CdcError::malformed("a change"))? else {
            output.skip_changes(1);
            return Ok(());
        };
        let change = read(captured)?;
        // Allocate the exact size to avoid reallocation.
        let digits = lsn.checked_ilog10().unwrap_or(0) as usize + 1;
        let mut sequence = String::with_capacity(open.sequence.len() + digits + 2);
        write!(sequence, "{}{lsn}\"]", open.sequence).ok();
        let sequence = Value::String(sequence.into());
        let details =
            postgres::source_details(Value::Int64(open.id.into()), lsn, open.origin.clone());
        output.change(
            &captured.table,
            change,
            &Origin {
                time_us: open.time_us,
                snapshot: "false",
                sequence: &sequence,
                details: &details,
            },
        )
    }
}
