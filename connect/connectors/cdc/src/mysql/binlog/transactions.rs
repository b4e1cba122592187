//! Converts binlog events to changes and positions.

mod open;
mod rows;
mod statements;

use bytes::Bytes;
use connect_api::Value;
use mysql_async::binlog::events::{BinlogEventHeader, Event as RawEvent};

use self::open::Open;
use super::file;
use super::tables::Tables;
use crate::cursor::Cursor;
use crate::error::Failure;
use crate::mysql::events::{self, Event};
use crate::output::Output;
use crate::position::Place;

pub(super) struct Transactions<'a> {
    tables: Tables<'a>,
    server: Option<u64>,
    file: String,
    created: Option<u64>,
    /// File and start position from the last rotate event.
    next_file: Option<(String, u64)>,
    /// End position of the last event. Events carry only the low 32 bits.
    end: u64,
    /// Whether the format event was seen, which tells the driver if events have checksums.
    has_format: bool,
    open: Open,
}

impl<'a> Transactions<'a> {
    pub(super) fn new(
        tables: Tables<'a>,
        server: Option<u64>,
        file: String,
        created: Option<u64>,
    ) -> Transactions<'a> {
        Transactions {
            tables,
            server,
            file,
            created,
            next_file: None,
            end: 0,
            has_format: false,
            open: Open::default(),
        }
    }

    pub(super) async fn take(
        &mut self,
        raw: &RawEvent,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let header = raw.header();
        let event = events::parse(
            header.event_type_raw(),
            header.server_id(),
            Cursor(Bytes::copy_from_slice(raw.data())),
        );
        let event = event.ok_or_else(|| Failure::malformed("an event"))?;
        if header.log_pos() != 0 && !matches!(event, Event::Heartbeat) {
            // Only a wrap makes a position much smaller than the last one.
            let low = u64::from(header.log_pos());
            let same = self.end >> 32 << 32 | low;
            self.end = if same + (1 << 31) < self.end { same + (1 << 32) } else { same };
        }
        match event {
            Event::Format => self.begin_file(header, output)?,
            Event::Rotate { file, pos } if self.has_format => self.next_file = Some((file, pos)),
            Event::Begin { gtid, time_us, is_xa } => {
                let gtid = gtid.map_or(Value::Null, |gtid| Value::String(gtid.into()));
                self.open = Open::new(gtid, time_us, is_xa);
                self.tables.forget_if_many();
                self.move_to(self.start_of(header), output);
            }
            Event::Commit => self.move_to(self.end, output),
            Event::XaPrepare => {
                if let (Some(position), Some(id)) =
                    (output.position_with_xa_unknown(), self.open.xa_id)
                {
                    position.prepare_xa(id);
                }
                self.move_to(self.end, output);
            }
            Event::Query { thread, statement } => {
                self.open.thread = Value::Int64(thread as i64);
                self.statement(statement, header, output).await?;
            }
            Event::TableMap { table, rest } => self.tables.describe(table, rest).await?,
            Event::Rows { table, operation, is_whole, rows } => match self.tables.get(table)? {
                None => output.pass_changes(rows.0.len()),
                Some(_) if !is_whole => {
                    return Err(self.refuse("rows that lack columns (binlog_row_image)"));
                }
                Some(_) if self.open.is_xa => {
                    return Err(self.refuse("an XA transaction that changes a captured table"));
                }
                Some(captured) => {
                    self.rows(captured, operation, rows, header, output).await?;
                    self.open.add_captured_rows();
                }
            },
            Event::Unsupported { table: Some(table), .. } if self.tables.get(table)?.is_none() => {}
            Event::Unsupported { what, .. } => return Err(self.refuse(what)),
            Event::Incident => {
                return Err(Failure::Gap(
                    "the server has failed to write a change to its log".to_owned(),
                ));
            }
            Event::Rotate { .. } | Event::Heartbeat | Event::Other => {}
        }
        Ok(())
    }

    fn begin_file(
        &mut self,
        format: BinlogEventHeader,
        output: &mut Output,
    ) -> Result<(), Failure> {
        if let Some((file, pos)) = self.next_file.take() {
            (self.file, self.created, self.end) = (file, Some(format.timestamp().into()), pos);
            self.move_to(pos, output);
        } else if !self.has_format {
            self.created = Some(file::creation(&self.file, self.created, format)?);
        }
        self.has_format = true;
        Ok(())
    }

    fn start_of(&self, header: BinlogEventHeader) -> u64 {
        self.end.saturating_sub(header.event_size().into())
    }

    /// Advances the position. Replicas cannot seek beyond 4 GiB, so steps then count from the last
    /// position below it.
    fn move_to(&self, pos: u64, output: &mut Output) {
        if pos <= u32::MAX.into() {
            output.move_to(Place::Binlog {
                server: self.server,
                file: self.file.clone(),
                created: self.created,
                pos,
            });
        }
    }

    fn refuse(&self, what: &str) -> Failure {
        Failure::Fatal(format!(
            "the log has {what} before {}:{}, which is not supported; reset the connector's offsets to take a new snapshot",
            self.file, self.end
        ))
    }
}
