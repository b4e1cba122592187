//! Stores the name of the sink that wrote a table last in the table's comment.

use connect_api::data_problem;

use crate::cell::Cell;
use crate::dialect::{Dialect, Session};
use crate::error::DbError;
use crate::table::TableName;

/// Precedes the sink's name.
const PREFIX: &str = "Written by the Vltava connector ";

/// The comment of a table that is not marked as this sink's.
#[derive(Debug)]
pub(super) struct WriterComment {
    /// The other sink that it names. `None` if the table has no comment.
    writer: Option<String>,
    /// The statement that stores this sink's name.
    replacement: String,
}

impl WriterComment {
    /// Returns `None` if the comment names `connector`, is a user's, or cannot be set.
    pub(super) async fn read(
        dialect: &dyn Dialect,
        session: &mut dyn Session,
        table: &TableName,
        connector: &str,
    ) -> Result<Option<Self>, DbError> {
        let Some(query) = dialect.table_comment_query() else { return Ok(None) };
        let parameters = [dialect.table(table), format!("{PREFIX}{connector}")];
        let rows = session.rows(query, &parameters.map(|text| Cell::Text(text.into()))).await?;
        let Some([comment, Cell::Text(replacement)]) = rows.first().map(Vec::as_slice) else {
            return Ok(None);
        };
        let writer = match comment.text().map(|text| text.strip_prefix(PREFIX)) {
            None => None,
            Some(Some(writer)) if writer != connector => Some(writer.to_owned()),
            Some(_) => return Ok(None),
        };
        Ok(Some(Self { writer, replacement: replacement.to_string() }))
    }

    /// Reports the sink that the comment names, if there is one.
    pub(super) fn report_writer(&self, table: &TableName) {
        let Some(writer) = &self.writer else { return };
        let message = format!(
            "the connector {writer} wrote this table last, so it can have rows that the view lacks. \
             If the table is correct, dismiss this problem. Otherwise, stop both sinks, empty the \
             table and reset this sink's offsets"
        );
        data_problem::report("TargetChanged", &table.to_string(), message);
    }

    /// Stores this sink's name.
    pub(super) async fn replace(self, session: &mut dyn Session) -> Result<(), DbError> {
        session.run(&self.replacement).await
    }
}
