//! Applies binlog statements to the open transaction.

use mysql_async::binlog::events::BinlogEventHeader;

use super::Transactions;
use crate::error::Failure;
use crate::mysql::statement::Statement;
use crate::output::{Change, Output};

impl Transactions<'_> {
    pub(super) async fn statement(
        &mut self,
        statement: Statement,
        header: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), Failure> {
        match statement {
            Statement::Commit => self.move_to(self.end, output),
            Statement::XaStart(id) => (self.open.is_xa, self.open.xa_id) = (true, Some(id)),
            Statement::XaCommit(id) | Statement::XaRollback(id) => {
                let Some(position) = output.position_with_xa_unknown() else { return Ok(()) };
                if !position.end_xa(id) && matches!(statement, Statement::XaCommit(_)) {
                    return Err(Failure::Gap(
                        "the log has the commit of an XA transaction that was prepared before the connector's first start, when its user lacked XA_RECOVER_ADMIN".to_owned(),
                    ));
                }
                // Skip past it: on a replay, the position would no longer list its transaction.
                self.move_to(self.end, output);
            }
            Statement::Savepoint(name) => self.open.set_savepoint(name),
            Statement::Rollback(to) if self.open.has_captured_rows_since(to.as_deref()) => {
                return Err(self.refuse("a rollback of captured rows"));
            }
            Statement::Write(names) => {
                for name in names {
                    if self.tables.is_captured(&name)? {
                        let what = format!("a change of {name} as a statement (binlog_format)");
                        return Err(self.refuse(&what));
                    }
                }
            }
            Statement::Truncate(name) => match Box::pin(self.tables.truncated(name)).await? {
                Some(captured) => output.change(
                    &captured.table,
                    Change::Truncate,
                    &self.origin(header, &self.details(header)),
                )?,
                None => output.pass_changes(1),
            },
            _ => {}
        }
        Ok(())
    }
}
