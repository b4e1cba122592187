//! Cache of table map events, which repeat in every transaction and rarely change.

use std::collections::HashMap;

use bytes::Bytes;

use crate::cursor::Cursor;
use crate::envelope::Operation;
use crate::error::Failure;
use crate::mysql::field::Captured;
use crate::mysql::session::Session;
use crate::mysql::table_map::{self, Dialect};
use crate::mysql::{Options, catalog, versioned};
use crate::selection::TableName;
use crate::settings::Settings;

/// Cache limit. A table gets a new id whenever the server opens it.
const MAX_TABLES: usize = 10_000;

pub(super) struct Tables<'a> {
    settings: &'a Settings,
    options: &'a Options,
    dialect: Dialect,
    has_lower_case_names: bool,
    /// The description, and the table if it is captured.
    known: HashMap<u64, (Bytes, Option<Captured>)>,
}

impl<'a> Tables<'a> {
    pub(super) fn new(
        settings: &'a Settings,
        options: &'a Options,
        dialect: Dialect,
        has_lower_case_names: bool,
    ) -> Tables<'a> {
        Tables { settings, options, dialect, has_lower_case_names, known: HashMap::new() }
    }

    /// Clears an oversized cache. Call only between transactions.
    pub(super) fn forget_if_many(&mut self) {
        if self.known.len() > MAX_TABLES {
            self.known.clear();
        }
    }

    pub(super) async fn describe(&mut self, table: u64, mut event: Cursor) -> Result<(), Failure> {
        if self.known.get(&table).is_some_and(|(described, _)| *described == event.0) {
            return Ok(());
        }
        let (described, mut captured) = (event.0.clone(), None);
        let name = table_map::name(&mut event).ok_or_else(|| Failure::malformed("a table"))?;
        if self.settings.selection.has_table(&name)? {
            let description = table_map::describe(name, event, &self.dialect)?;
            if self.dialect.is_mariadb {
                Box::pin(versioned::check_logged(self.settings, &description)).await?;
            }
            captured = Some(Captured::new(self.settings, self.options, description)?);
        }
        self.known.insert(table, (described, captured));
        Ok(())
    }

    /// None for a table that is not captured.
    pub(super) fn get(&self, table: u64) -> Result<Option<&Captured>, Failure> {
        let known = self.known.get(&table).map(|(_, captured)| captured.as_ref());
        known.ok_or_else(|| Failure::Fatal("the log has rows of a table that it has not described; an offset must be at the start of a transaction".to_owned()))
    }

    pub(super) fn is_captured(&self, name: &TableName) -> Result<bool, Failure> {
        self.settings.selection.has_table(name)
    }

    /// Describes a truncated table from the catalog, since the binlog does not. Returns `None` if
    /// no record is needed.
    pub(super) async fn truncated(&self, mut name: TableName) -> Result<Option<Captured>, Failure> {
        if self.settings.skipped.contains(&Operation::Truncate) || !self.is_captured(&name)? {
            return Ok(None);
        }
        if self.has_lower_case_names {
            name = TableName {
                namespace: name.namespace.to_lowercase(),
                name: name.name.to_lowercase(),
            };
        }
        let mut session = Session::open(&self.settings.server).await?;
        Captured::new(self.settings, self.options, catalog::describe(&mut session, name).await?)
            .map(Some)
    }
}
