//! Converts binlog events to changes and positions.

mod open;

use bytes::Bytes;
use connect_api::Value;
use connect_databases::time::SECOND_US;
use mysql_async::binlog::events::{BinlogEventHeader, Event as RawEvent};

use self::open::OpenTransaction;
use super::contents::Contents;
use super::file;
use super::tables::Tables;
use crate::cursor::Cursor;
use crate::envelope::{Operation, Origin};
use crate::error::{CdcError, START_AFRESH};
use crate::mysql::events::{self, Event};
use crate::mysql::field::CapturedTable;
use crate::mysql::statement::Statement;
use crate::mysql::statement::ddl::Ddl;
use crate::mysql::{QUERY, ROW, cells, source_details};
use crate::output::{Change, Output};
use crate::position::LogPosition;

pub(super) struct Transactions<'a> {
    tables: Tables<'a>,
    contents: Contents,
    server: Option<u64>,
    file: String,
    created: Option<u64>,
    /// File and start position from the last rotate event.
    next_file: Option<(String, u64)>,
    /// End position of the last event. Events carry only the low 32 bits.
    end: u64,
    /// Whether the format event was seen, which tells the driver if events have checksums.
    has_format: bool,
    open: OpenTransaction,
}

impl<'a> Transactions<'a> {
    pub(super) fn new(
        tables: Tables<'a>,
        contents: Contents,
        server: Option<u64>,
        file: String,
        created: Option<u64>,
    ) -> Transactions<'a> {
        Transactions {
            tables,
            contents,
            server,
            file,
            created,
            next_file: None,
            end: 0,
            has_format: false,
            open: OpenTransaction::default(),
        }
    }

    pub(super) async fn handle_event(
        &mut self,
        raw: &RawEvent,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        let header = raw.header();
        let event = events::parse(
            header.event_type_raw(),
            header.server_id(),
            Cursor(Bytes::copy_from_slice(raw.data())),
        );
        let event = event.ok_or_else(|| CdcError::malformed("an event"))?;
        if header.log_pos() != 0 && !matches!(event, Event::Heartbeat) {
            // Only a wrap makes a position much smaller than the last one.
            let low = u64::from(header.log_pos());
            let candidate = self.end >> 32 << 32 | low;
            self.end =
                if candidate + (1 << 31) < self.end { candidate + (1 << 32) } else { candidate };
        }
        match event {
            Event::Format => self.begin_file(header, output)?,
            Event::Rotate { file, pos } if self.has_format => self.next_file = Some((file, pos)),
            Event::Begin { gtid, time_us, is_xa } => {
                let fallback_id = || format!("file={},pos={}", self.file, self.event_start(header));
                output.begin_transaction(
                    || gtid.clone().unwrap_or_else(fallback_id),
                    time_us.unwrap_or_else(|| event_time(header)),
                );
                let gtid = gtid.map_or(Value::Null, |gtid| Value::String(gtid.into()));
                self.open = OpenTransaction::new(gtid, time_us, is_xa);
                self.tables.evict_if_full();
                self.move_to(self.event_start(header), output);
            }
            Event::Commit => self.commit(output)?,
            Event::XaPrepare => {
                if let (Some(position), Some(id)) =
                    (output.position_with_xa_unknown(), self.open.xa_id)
                {
                    position.prepare_xa(id);
                }
                self.move_to(self.end, output);
            }
            Event::Query { thread, statement, ddl } => {
                self.open.thread = Value::Int64(thread as i64);
                self.statement(statement, header, output).await?;
                if let Some(ddl) = ddl {
                    let details = self.details(header);
                    let origin = self.origin(header, &details);
                    output
                        .schema_change(Box::pin(self.tables.schema_changes(&ddl, &origin)).await?);
                    self.report_effects(&ddl, output)?;
                }
            }
            Event::RowsQuery(sql) if self.tables.options.includes_query => {
                self.open.query = Value::string(&String::from_utf8_lossy(&sql.0));
            }
            Event::TableMap { table, rest } => self.tables.describe(table, rest, output).await?,
            Event::Rows { table, operation, is_full_image, rows } => {
                match self.tables.get(table)? {
                    None => output.skip_changes(rows.0.len()),
                    Some(_) if !is_full_image => {
                        return Err(
                            self.unsupported_error("rows that lack columns (binlog_row_image)")
                        );
                    }
                    Some(_) if self.open.is_xa => {
                        return Err(self
                            .unsupported_error("an XA transaction that changes a captured table"));
                    }
                    Some(captured) => {
                        self.rows(captured, operation, rows, header, output).await?;
                        self.open.add_captured_rows();
                        self.contents.set_has_rows(captured.table.name(), true);
                    }
                }
            }
            Event::Unsupported { table: Some(table), .. } if self.tables.get(table)?.is_none() => {}
            Event::Unsupported { what, .. } => return Err(self.unsupported_error(what)),
            Event::Incident => {
                return Err(CdcError::LogGap(
                    "the server has failed to write a change to its log".to_owned(),
                ));
            }
            Event::Rotate { .. } | Event::RowsQuery(_) | Event::Heartbeat | Event::Other => {}
        }
        Ok(())
    }

    fn begin_file(
        &mut self,
        format: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        if let Some((file, pos)) = self.next_file.take() {
            self.file = file;
            self.created = Some(format.timestamp().into());
            self.end = pos;
            self.move_to(pos, output);
        } else if !self.has_format {
            self.created = Some(file::creation_time(&self.file, self.created, format)?);
        }
        self.has_format = true;
        Ok(())
    }

    fn commit(&self, output: &mut Output) -> Result<(), CdcError> {
        self.move_to(self.end, output);
        output.end_transaction()
    }

    /// Returns whether all events before `log_position` were read. Not all of them advance the
    /// position.
    pub(super) fn has_read(&self, log_position: &LogPosition) -> bool {
        LogPosition::Binlog { server: None, file: self.file.clone(), created: None, pos: self.end }
            .has_reached(log_position)
    }

    fn event_start(&self, header: BinlogEventHeader) -> u64 {
        self.end.saturating_sub(header.event_size().into())
    }

    /// Advances the position. Replicas cannot seek beyond 4 GiB, so steps then count from the last
    /// position below it.
    fn move_to(&self, pos: u64, output: &mut Output) {
        if pos <= u32::MAX.into() {
            output.move_to(LogPosition::Binlog {
                server: self.server,
                file: self.file.clone(),
                created: self.created,
                pos,
            });
        }
    }

    fn unsupported_error(&self, what: &str) -> CdcError {
        CdcError::Fatal(format!(
            "the log has {what} before {}:{}, which is not supported; {START_AFRESH}",
            self.file, self.end
        ))
    }
}

impl Transactions<'_> {
    /// Handles a rows event. Uncaptured rows are not parsed, so each byte counts as one change.
    async fn rows(
        &self,
        captured: &CapturedTable,
        operation: Operation,
        mut rows: Cursor,
        header: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        let mut details = self.details(header);
        let mut index = 0;
        details[QUERY] = self.open.query.clone();
        while !rows.is_empty() {
            let length = rows.0.len();
            let mut row = || cells::row(captured, &mut rows);
            let change = match operation {
                Operation::Update => {
                    Change::Update { before: Some(row()?), after: row()?, unsent: Vec::new() }
                }
                Operation::Delete => Change::Delete(row()?),
                _ => Change::Insert(row()?),
            };
            (details[ROW], index) = (Value::Int32(index), index + 1);
            output.change(&captured.table, change, &self.origin(header, &details))?;
            output.skip_changes(length - rows.0.len() - 1);
            output.send_batch_if_full().await;
        }
        Ok(())
    }

    fn report_effects(&mut self, ddl: &Ddl, output: &mut Output) -> Result<(), CdcError> {
        if let Some(position) = output.position() {
            self.contents.advance_to(&position.log_position);
        }
        let mut is_reported = false;
        for effect in &ddl.effects {
            is_reported |= self.contents.apply(effect, &self.tables)?;
        }
        // Otherwise each restart would repeat the report until another transaction follows. The
        // transaction of a `CREATE` can continue with rows.
        if is_reported && ddl.table_change != Some("CREATE") {
            self.commit(output)?;
        }
        Ok(())
    }

    fn details(&self, header: BinlogEventHeader) -> [Value; 7] {
        source_details(
            header.server_id(),
            self.open.gtid.clone(),
            (&self.file, self.event_start(header)),
            self.open.thread.clone(),
        )
    }

    fn origin<'b>(&self, header: BinlogEventHeader, details: &'b [Value]) -> Origin<'b> {
        static NO_SEQUENCE: Value = Value::Null;
        let time_us = self.open.time_us.unwrap_or_else(|| event_time(header));
        Origin { time_us, snapshot: "false", sequence: &NO_SEQUENCE, details }
    }

    async fn statement(
        &mut self,
        statement: Statement,
        header: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), CdcError> {
        match statement {
            Statement::Commit => self.commit(output)?,
            Statement::XaStart(id) => (self.open.is_xa, self.open.xa_id) = (true, Some(id)),
            Statement::XaCommit(id) | Statement::XaRollback(id) => {
                let Some(position) = output.position_with_xa_unknown() else { return Ok(()) };
                if !position.end_xa(id) && matches!(statement, Statement::XaCommit(_)) {
                    return Err(CdcError::LogGap(
                        "the log has the commit of an XA transaction that was prepared before the connector's first start, when its user lacked XA_RECOVER_ADMIN".to_owned(),
                    ));
                }
                // Skip past it: on a replay, the position would no longer list its transaction.
                self.move_to(self.end, output);
            }
            Statement::Savepoint(name) => self.open.set_savepoint(name),
            Statement::Rollback(to) if self.open.has_captured_rows_since(to.as_deref()) => {
                return Err(self.unsupported_error("a rollback of captured rows"));
            }
            Statement::Write(names) => {
                for name in names {
                    if self.tables.is_captured(&name)? {
                        let what = format!("a change of {name} as a statement (binlog_format)");
                        return Err(self.unsupported_error(&what));
                    }
                }
            }
            Statement::Truncate(name) => {
                match Box::pin(self.tables.describe_truncated(name)).await? {
                    Some(captured) => output.change(
                        &captured.table,
                        Change::Truncate,
                        &self.origin(header, &self.details(header)),
                    )?,
                    None => output.skip_changes(1),
                }
                self.commit(output)?;
            }
            _ => {}
        }
        Ok(())
    }
}

fn event_time(header: BinlogEventHeader) -> i64 {
    i64::from(header.timestamp()) * SECOND_US
}
