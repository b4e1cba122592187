//! [`Portal`]: one execution of a statement, which a client can read in parts.

use std::sync::Arc;
use std::time::Instant;
use std::{mem, vec};

use bytes::BufMut as _;
use pgwire::messages::copy::{CopyDone, CopyOutResponse};
use pgwire::messages::extendedquery::Bind;
use sql_session::{Outcome, Parameter, Rows, Session, Statement, Transaction};
use sql_types::{Datum, Error, Field, Result, SqlState, Zone, text};

use super::Observer;
use super::command::Command;
use super::copy::CopyFormat;
use super::prepared::Prepared;
use crate::values::{self, Formats};
use crate::wire::Output;

pub(super) struct Portal {
    origin: Origin,
    formats: Formats,
    size_bytes: usize,
    state: State,
    /// The rows that were sent for the current Execute or Query message.
    count: u64,
}

enum Origin {
    /// A simple query, whose columns are described with its rows.
    Query(Command),
    Bind(Arc<Prepared>),
}

enum State {
    New(Vec<Parameter>),
    Open(Box<Cursor>),
    /// All rows of a statement with this tag have been sent.
    Exhausted(&'static str),
    /// The time limit passed while the portal was suspended.
    Expired(Error),
    /// A statement without rows has run.
    Done,
}

struct Cursor {
    rows: Rows,
    /// The unsent rows of the last batch.
    batch: vec::IntoIter<Vec<Datum>>,
    zone: Zone,
    started: Instant,
    scratch: String,
}

/// The result of running a portal for a while.
pub(super) enum Progress {
    Running,
    /// The client has received as many rows as it requested.
    Suspended,
    /// The text has no statement.
    Empty,
    /// The statement with this tag has sent its last rows, which were this many.
    Exhausted(&'static str, u64),
    /// The statement with this tag, which has no rows, has run.
    Done(&'static str, Effect),
}

/// The change that a completed statement makes to its connection.
pub(super) enum Effect {
    /// The settings may have changed.
    Settings,
    Deallocate(Option<String>),
    Discard,
}

impl Portal {
    pub(super) fn simple(command: Command) -> Self {
        Self {
            origin: Origin::Query(command),
            formats: Formats::default(),
            size_bytes: 0,
            state: State::New(Vec::new()),
            count: 0,
        }
    }

    pub(super) fn bind(
        statement: Arc<Prepared>,
        bind: Bind,
        message_bytes: usize,
        zone: &Zone,
    ) -> Result<Self> {
        let formats = Formats::new(bind.parameter_format_codes, bind.parameters.len())?;
        let (parameters, parameter_bytes) = statement.decode(&bind.parameters, &formats, zone)?;
        let formats = match &statement.columns {
            Some(columns) => Formats::new(bind.result_column_format_codes, columns.len())?,
            None => Formats::default(),
        };
        Ok(Self {
            // The portal keeps its statement after that is closed.
            size_bytes: message_bytes.max(parameter_bytes) + statement.size_bytes(),
            origin: Origin::Bind(statement),
            formats,
            state: State::New(parameters),
            count: 0,
        })
    }

    pub(super) fn command(&self) -> &Command {
        match &self.origin {
            Origin::Query(command) => command,
            Origin::Bind(statement) => &statement.command,
        }
    }

    pub(super) fn size_bytes(&self) -> usize {
        self.size_bytes
    }

    pub(super) fn is_new(&self) -> bool {
        matches!(self.state, State::New(_))
    }

    /// Drops the unread rows, and with them their slot, if the time limit has passed.
    pub(super) fn expire(&mut self) {
        if let State::Open(cursor) = &self.state
            && let Some(error) = cursor.rows.expiry()
        {
            self.state = State::Expired(error);
        }
    }

    pub(super) fn reset_count(&mut self) {
        self.count = 0;
    }

    pub(super) fn describe(&self, out: &mut Output) {
        if let Origin::Bind(statement) = &self.origin {
            statement.describe_rows(&self.formats, out);
        }
    }

    /// Starts the statement, or sends its next rows. After an error or a dropped future, the portal
    /// must be dropped.
    pub(super) async fn run(
        &mut self,
        session: &mut Session,
        max_rows: Option<u64>,
        observer: &Observer,
        out: &mut Output,
    ) -> Result<Progress> {
        let copy = self.command().copy;
        let is_subscription = self.command().is_subscription();
        let cursor = match &mut self.state {
            State::New(parameters) => {
                let parameters = mem::take(parameters);
                return self.start(session, parameters, observer, out).await;
            }
            _ if session.transaction() == Transaction::Failed => {
                return Err(Error::transaction_failed());
            }
            State::Done => {
                let message = "the portal has already run";
                return Err(Error::new(SqlState::ObjectNotInPrerequisiteState, message));
            }
            State::Expired(error) => return Err(error.clone()),
            State::Exhausted(tag) => return Ok(Progress::Exhausted(tag, 0)),
            State::Open(cursor) => cursor,
        };

        if cursor.batch.len() == 0 {
            let Some(batch) = cursor.rows.next().await? else {
                observer.metrics.record_statement(cursor.started.elapsed());
                let tag = cursor.finish(copy, out);
                self.state = State::Exhausted(tag);
                return Ok(Progress::Exhausted(tag, self.count));
            };
            cursor.batch = batch.into_iter();
        }
        // As in PostgreSQL, COPY ignores the limit.
        let max_rows = if copy.is_some() { u64::MAX } else { max_rows.unwrap_or(u64::MAX) };
        let sent = cursor.send(max_rows - self.count, copy, &self.formats, out)?;
        observer.metrics.record_rows(sent);
        self.count += sent;
        if self.count == max_rows {
            return Ok(Progress::Suspended);
        }
        if is_subscription {
            out.request_flush();
        }
        Ok(Progress::Running)
    }

    async fn start(
        &mut self,
        session: &mut Session,
        parameters: Vec<Parameter>,
        observer: &Observer,
        out: &mut Output,
    ) -> Result<Progress> {
        let Some(statement) = &self.command().statement else { return Ok(Progress::Empty) };
        if self.command().copy.is_some() && !self.returns_rows(statement, session).await? {
            return Err(Error::new(
                SqlState::SyntaxError,
                "COPY needs a statement that returns rows",
            ));
        }
        let started = Instant::now();
        let (tag, effect) = match session.execute(statement, parameters).await? {
            Outcome::Rows(rows) => {
                self.send_header(rows.columns(), out)?;
                let batch = vec::IntoIter::default();
                let zone = session.zone();
                let cursor = Cursor { rows, batch, zone, started, scratch: String::new() };
                self.state = State::Open(Box::new(cursor));
                return Ok(Progress::Running);
            }
            Outcome::Done(tag) => (tag, Effect::Settings),
            Outcome::Deallocate(None) => ("DEALLOCATE ALL", Effect::Deallocate(None)),
            Outcome::Deallocate(name) => ("DEALLOCATE", Effect::Deallocate(name)),
            Outcome::Discard => ("DISCARD ALL", Effect::Discard),
        };
        observer.metrics.record_statement(started.elapsed());
        self.state = State::Done;
        Ok(Progress::Done(tag, effect))
    }

    async fn returns_rows(&self, statement: &Statement, session: &mut Session) -> Result<bool> {
        Ok(match &self.origin {
            Origin::Query(_) => session.describe(statement, &[]).await?.columns.is_some(),
            Origin::Bind(prepared) => prepared.columns.is_some(),
        })
    }

    fn send_header(&self, columns: &[Field], out: &mut Output) -> Result<()> {
        match (self.command().copy, &self.origin) {
            (Some(format), _) => {
                out.send(CopyOutResponse::new(0, columns.len() as i16, vec![0; columns.len()]));
                if format.has_header {
                    let names: Vec<Datum> =
                        columns.iter().map(|it| it.name.as_str().into()).collect();
                    copy_row(&names, format, Zone::utc(), &mut String::new(), out)?;
                }
            }
            (None, Origin::Query(_)) => out.row_description(columns, &self.formats),
            // Each execution is planned again, and a topic's schema may have changed since Parse.
            (None, Origin::Bind(statement)) => {
                let described = statement.columns.as_deref().unwrap_or_default();
                let is_same =
                    |(old, new): (&Field, &Field)| old.name == new.name && old.ty == new.ty;
                if described.len() != columns.len() || !described.iter().zip(columns).all(is_same) {
                    return Err(Output::stale_statement());
                }
            }
        }
        if self.command().is_subscription() {
            out.request_flush();
        }
        Ok(())
    }
}

impl Cursor {
    /// Sends rows of the batch until the output is full, and returns their number.
    fn send(
        &mut self,
        max_rows: u64,
        copy: Option<CopyFormat>,
        formats: &Formats,
        out: &mut Output,
    ) -> Result<u64> {
        let Self { rows, batch, zone, scratch, .. } = self;
        let mut sent = 0;
        while sent < max_rows
            && !out.is_full()
            && let Some(row) = batch.next()
        {
            match copy {
                Some(format) => copy_row(&row, format, zone, scratch, out)?,
                None => out.data_row(&row, rows.columns(), formats, zone, scratch)?,
            }
            sent += 1;
        }
        Ok(sent)
    }

    /// Sends what follows the last row, and returns the command tag.
    fn finish(&self, copy: Option<CopyFormat>, out: &mut Output) -> &'static str {
        for warning in self.rows.warnings() {
            out.warning(&warning);
        }
        if copy.is_none() {
            return self.rows.tag();
        }
        out.send(CopyDone::new());
        "COPY"
    }
}

fn copy_row(
    row: &[Datum],
    format: CopyFormat,
    zone: &Zone,
    scratch: &mut String,
    out: &mut Output,
) -> Result<()> {
    out.send_with(b'd', |body| {
        let start = body.len();
        for (index, value) in row.iter().enumerate() {
            scratch.clear();
            if !value.is_null() {
                text::write(value, zone, scratch)?;
            }
            format.write_field(index, (!value.is_null()).then_some(scratch.as_str()), body);
            values::check_row_size(body.len() - start)?;
        }
        body.put_u8(b'\n');
        Ok(())
    })
}
