//! Converts rows events to changes with their source metadata.

use connect_api::Value;
use connect_databases::time::SECOND_US;
use mysql_async::binlog::events::BinlogEventHeader;

use super::Transactions;
use crate::cursor::Cursor;
use crate::envelope::{Operation, Origin};
use crate::error::Failure;
use crate::mysql::field::Captured;
use crate::mysql::{ROW, cells, source_details};
use crate::output::{Change, Output};

impl Transactions<'_> {
    /// Handles a rows event. Uncaptured rows are not parsed, so each byte counts as one change.
    pub(super) async fn rows(
        &self,
        captured: &Captured,
        operation: Operation,
        mut rows: Cursor,
        header: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let (mut details, mut index) = (self.details(header), 0);
        while !rows.is_empty() {
            let length = rows.0.len();
            let mut row = || cells::row(captured, &mut rows);
            let change = match operation {
                Operation::Update => Change::Update { before: Some(row()?), after: row()? },
                Operation::Delete => Change::Delete(row()?),
                _ => Change::Insert(row()?),
            };
            (details[ROW], index) = (Value::Int32(index), index + 1);
            output.change(&captured.table, change, &self.origin(header, &details))?;
            output.pass_changes(length - rows.0.len() - 1);
            output.hand_over_if_full().await;
        }
        Ok(())
    }

    pub(super) fn details(&self, header: BinlogEventHeader) -> [Value; 7] {
        source_details(
            header.server_id(),
            self.open.gtid.clone(),
            (&self.file, self.start_of(header)),
            self.open.thread.clone(),
        )
    }

    pub(super) fn origin<'b>(&self, header: BinlogEventHeader, details: &'b [Value]) -> Origin<'b> {
        static NO_SEQUENCE: Value = Value::Null;
        let time_us =
            self.open.time_us.unwrap_or_else(|| i64::from(header.timestamp()) * SECOND_US);
        Origin { time_us, snapshot: "false", sequence: &NO_SEQUENCE, details }
    }
}
