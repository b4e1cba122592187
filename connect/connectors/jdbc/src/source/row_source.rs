//! Where rows come from: a table, or the query.

use std::fmt;

use connect_api::Schema;

use super::plan::Plan;
use super::settings::Settings;
use crate::dialect::Session;
use crate::error::DbError;
use crate::table::TableName;
use crate::url::Secret;

#[derive(Debug)]
pub(super) struct RowSource {
    /// None for the query.
    pub(super) table: Option<TableName>,
    /// The `FROM` clause, which can be a masked query.
    pub(super) from: Secret,
}

impl RowSource {
    /// The query if there is one, else these tables.
    pub(super) fn all(settings: &Settings, tables: Vec<TableName>) -> Vec<RowSource> {
        let table_source = |table| RowSource {
            from: Secret(settings.database.dialect.table(&table)),
            table: Some(table),
        };
        match &settings.query {
            Some(query) => vec![RowSource { table: None, from: query.clone() }],
            None => tables.into_iter().map(table_source).collect(),
        }
    }

    pub(super) async fn plan<'a>(
        &'a self,
        settings: &'a Settings,
        session: &mut dyn Session,
        previous_schema: Option<&Schema>,
    ) -> Result<Plan<'a>, DbError> {
        let columns = session.columns(&self.from.0, self.table.is_some()).await?;
        Plan::new(settings, self, columns, previous_schema)
    }
}

impl fmt::Display for RowSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.table {
            Some(table) => write!(f, "the table {table}"),
            None => f.write_str("the query"),
        }
    }
}
