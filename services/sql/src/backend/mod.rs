//! The simple and the extended query protocol, as a state machine between messages and a session.
//!
//! [`Backend::handle`] takes the next message, and never waits. A message that needs the engine
//! leaves the backend busy. The caller then calls [`Backend::resume`] until it is not, and writes the
//! output in between. Each call adds at most one buffer of rows, so a result is never held in
//! memory. To cancel a statement, the caller drops that future and calls [`Backend::cancel`].
//!
//! As in PostgreSQL, an error ends a simple query, or discards the extended messages up to the next
//! Sync. It also fails an open transaction. Portals last until the end of their transaction, which
//! outside `BEGIN` is the next Sync.

mod command;
mod copy;
mod named;
mod observer;
mod portal;
mod prepared;

use std::sync::Arc;
use std::{mem, vec};

use pgwire::messages::extendedquery::{
    Bind, BindComplete, Close, CloseComplete, Describe, Execute, Parse, ParseComplete,
    PortalSuspended, TARGET_TYPE_BYTE_PORTAL, TARGET_TYPE_BYTE_STATEMENT,
};
use pgwire::messages::response::{EmptyQueryResponse, ReadyForQuery, TransactionStatus};
use pgwire::messages::simplequery::Query;
use pgwire::messages::startup::ParameterStatus;
use sql_session::{Session, Transaction};
use sql_types::{Error, Result};

use self::command::Command;
use self::named::Named;
pub(crate) use self::observer::Observer;
use self::portal::{Effect, Portal, Progress};
use self::prepared::Prepared;
use crate::budget::{Budget, Reservation};
use crate::wire::{Frame, Output, Severity, violation};

/// The name of the statement and the portal that the next unnamed one replaces.
const UNNAMED: &str = "";

/// Whether a connection continues after a message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    Continue,
    Terminate,
}

/// The work for a message that needs the engine.
enum Task {
    Query { portal: Portal, remaining: vec::IntoIter<Command> },
    Parse { name: String, command: Command, declared: Vec<u32> },
    Execute { name: String, portal: Portal, memory: Reservation, max_rows: Option<u64> },
}

pub(crate) struct Backend {
    session: Session,
    observer: Observer,
    budget: Budget,
    statements: Named<(Arc<Prepared>, Reservation)>,
    portals: Named<(Portal, Reservation)>,
    task: Option<Task>,
    /// Whether an error has occurred since the last Sync.
    is_discarding: bool,
    /// The settings as the client knows them.
    reported: Vec<(&'static str, String)>,
    may_have_new_settings: bool,
}

impl Backend {
    /// Reports the session's settings, and that it is ready.
    pub(crate) fn start(
        session: Session,
        budget: Budget,
        observer: Observer,
        out: &mut Output,
    ) -> Self {
        let mut backend = Self {
            session,
            observer,
            budget,
            statements: Named::new(&named::STATEMENTS),
            portals: Named::new(&named::PORTALS),
            task: None,
            is_discarding: false,
            reported: Vec::new(),
            may_have_new_settings: true,
        };
        backend.ready(out);
        backend
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.task.is_some()
    }

    /// Returns whether the backend is busy with a statement that never finishes.
    pub(crate) fn is_subscribed(&self) -> bool {
        matches!(&self.task, Some(Task::Query { portal, .. } | Task::Execute { portal, .. })
            if portal.command().is_subscription())
    }

    /// Returns whether the session has an open transaction, or portals that may hold queries.
    pub(crate) fn is_in_transaction(&self) -> bool {
        self.session.transaction() != Transaction::Idle || !self.portals.is_empty()
    }

    /// Handles a message. The backend must not be busy.
    ///
    /// # Errors
    /// If the type of the message is unknown, which is fatal.
    pub(crate) fn handle(&mut self, frame: Frame, out: &mut Output) -> Result<Flow> {
        match frame.tag {
            b'X' => return Ok(Flow::Terminate),
            b'S' => self.ready(out),
            b'Q' | b'F' | b'P' | b'B' | b'D' | b'E' | b'C' | b'H' if self.is_discarding => {}
            b'H' => out.request_flush(),
            b'Q' | b'F' => {
                if let Err((error, source)) = self.start_query(frame) {
                    self.fail(&error, &source, out);
                    self.ready(out);
                }
            }
            b'P' | b'B' | b'D' | b'E' | b'C' => {
                if let Err((error, source)) = self.handle_extended(frame, out) {
                    self.fail(&error, &source, out);
                }
            }
            // As in PostgreSQL, these are ignored: a client may send them after a failed COPY FROM.
            b'd' | b'c' | b'f' => {}
            tag => return Err(violation(format!("invalid frontend message type {tag}"))),
        }
        Ok(Flow::Continue)
    }

    /// Continues the current task, until it ends or has output to write.
    pub(crate) async fn resume(&mut self, out: &mut Output) {
        if let Err(error) = self.advance(out).await {
            self.abort(&error, out);
        }
    }

    pub(crate) fn cancel(&mut self, out: &mut Output) {
        self.abort(&Error::cancelled(), out);
    }

    fn start_query(&mut self, frame: Frame) -> Result<(), Failure> {
        if frame.tag == b'F' {
            return Err(unlocated(Error::unsupported("the function call message", "use SELECT")));
        }
        let source = Arc::from(frame.decode::<Query>().map_err(unlocated)?.query);
        self.observer.log_statement(&source);
        self.statements.remove(UNNAMED);
        self.portals.remove(UNNAMED);
        let (first, remaining) = Command::split(&source).map_err(|error| (error, source))?;
        self.task = Some(Task::Query { portal: Portal::simple(first), remaining });
        Ok(())
    }

    fn handle_extended(&mut self, frame: Frame, out: &mut Output) -> Result<(), Failure> {
        let bytes = frame.body.len();
        let result = match frame.tag {
            b'P' => return self.start_parse(frame.decode().map_err(unlocated)?),
            b'B' => frame.decode().and_then(|bind| self.bind(bind, bytes, out)),
            b'D' => frame.decode().and_then(|describe| self.describe(&describe, out)),
            b'E' => frame.decode().and_then(|execute| self.start_execute(execute)),
            _ => frame.decode().and_then(|close| self.close(&close, out)),
        };
        result.map_err(unlocated)
    }

    fn start_parse(&mut self, parse: Parse) -> Result<(), Failure> {
        let name = parse.name.unwrap_or_default();
        self.statements.vacate(&name).map_err(unlocated)?;
        let source = Arc::from(parse.query);
        let command = Command::single(&source).map_err(|error| (error, source))?;
        self.task = Some(Task::Parse { name, command, declared: parse.type_oids });
        Ok(())
    }

    fn bind(&mut self, mut bind: Bind, bytes: usize, out: &mut Output) -> Result<()> {
        let name = bind.portal_name.take().unwrap_or_default();
        self.portals.vacate(&name)?;
        let (statement, _) =
            self.statements.get(bind.statement_name.as_deref().unwrap_or(UNNAMED))?;
        let portal = Portal::bind(Arc::clone(statement), bind, bytes, &self.session.zone())?;
        let memory = self.budget.reserve(name.len() + portal.size_bytes())?;
        self.portals.insert(name, portal.size_bytes(), (portal, memory))?;
        out.send(BindComplete::new());
        Ok(())
    }

    fn describe(&self, describe: &Describe, out: &mut Output) -> Result<()> {
        let name = describe.name.as_deref().unwrap_or(UNNAMED);
        match describe.target_type {
            TARGET_TYPE_BYTE_STATEMENT => self.statements.get(name)?.0.describe(out),
            TARGET_TYPE_BYTE_PORTAL => self.portals.get(name)?.0.describe(out),
            other => return Err(violation(format!("invalid DESCRIBE message subtype {other}"))),
        }
        Ok(())
    }

    fn start_execute(&mut self, execute: Execute) -> Result<()> {
        let name = execute.name.unwrap_or_default();
        let (mut portal, memory) = self.portals.take(&name)?;
        if portal.is_new() {
            self.observer.log_statement(portal.command().source());
        }
        portal.reset_count();
        let max_rows = u64::try_from(execute.max_rows).ok().filter(|rows| *rows > 0);
        self.task = Some(Task::Execute { name, portal, memory, max_rows });
        Ok(())
    }

    fn close(&mut self, close: &Close, out: &mut Output) -> Result<()> {
        let name = close.name.as_deref().unwrap_or(UNNAMED);
        match close.target_type {
            TARGET_TYPE_BYTE_STATEMENT => drop(self.statements.remove(name)),
            TARGET_TYPE_BYTE_PORTAL => drop(self.portals.remove(name)),
            other => return Err(violation(format!("invalid CLOSE message subtype {other}"))),
        }
        out.send(CloseComplete::new());
        Ok(())
    }

    async fn advance(&mut self, out: &mut Output) -> Result<()> {
        let (portal, max_rows) = match &mut self.task {
            None => return Ok(()),
            Some(Task::Query { portal, .. }) => (portal, None),
            Some(Task::Execute { portal, max_rows, .. }) => (portal, *max_rows),
            Some(Task::Parse { name, command, declared }) => {
                let statement = Prepared::new(command.clone(), declared, &mut self.session).await?;
                let bytes = statement.size_bytes();
                let memory = self.budget.reserve(name.len() + bytes)?;
                self.statements.insert(mem::take(name), bytes, (statement.into(), memory))?;
                self.task = None;
                out.send(ParseComplete::new());
                return Ok(());
            }
        };
        let was_in_block = self.session.transaction() != Transaction::Idle;
        match portal.run(&mut self.session, max_rows, &self.observer, out).await? {
            Progress::Running => return Ok(()),
            Progress::Suspended => out.send(PortalSuspended::new()),
            Progress::Empty => out.send(EmptyQueryResponse::new()),
            Progress::Exhausted(tag @ ("SELECT" | "COPY"), count) => {
                out.command_complete(format_args!("{tag} {count}"))?;
            }
            Progress::Exhausted(tag, _) => out.command_complete(format_args!("{tag}"))?,
            Progress::Done(tag, effect) => {
                self.apply(effect)?;
                out.command_complete(format_args!("{tag}"))?;
            }
        }
        match self.task.take() {
            Some(Task::Execute { name, portal, memory, .. }) => {
                self.portals.insert(name, portal.size_bytes(), (portal, memory))?;
            }
            Some(Task::Query { mut remaining, .. }) => match remaining.next() {
                Some(next) => {
                    self.task = Some(Task::Query { portal: Portal::simple(next), remaining });
                }
                None => self.ready(out),
            },
            Some(Task::Parse { .. }) | None => {}
        }
        if was_in_block && self.session.transaction() == Transaction::Idle {
            self.portals.clear();
        }
        Ok(())
    }

    fn apply(&mut self, effect: Effect) -> Result<()> {
        match effect {
            Effect::Settings => self.may_have_new_settings = true,
            Effect::Deallocate(Some(name)) => drop(self.statements.take(&name)?),
            Effect::Deallocate(None) => self.statements.clear(),
            Effect::Discard => {
                self.may_have_new_settings = true;
                self.statements.clear();
                self.portals.clear();
            }
        }
        Ok(())
    }

    /// Ends the current task with an error. Dropping its portal cancels its query.
    fn abort(&mut self, error: &Error, out: &mut Output) {
        match self.task.take() {
            Some(Task::Query { portal, .. }) => {
                self.fail(error, portal.command().source(), out);
                self.ready(out);
            }
            Some(Task::Execute { portal, .. }) => self.fail(error, portal.command().source(), out),
            Some(Task::Parse { command, .. }) => self.fail(error, command.source(), out),
            None => self.fail(error, "", out),
        }
    }

    fn fail(&mut self, error: &Error, source: &str, out: &mut Output) {
        self.observer.metrics.record_error(error.state());
        self.session.fail_transaction();
        self.is_discarding = true;
        out.error(Severity::Error, error, source);
    }

    fn ready(&mut self, out: &mut Output) {
        self.is_discarding = false;
        self.portals.values_mut().for_each(|(portal, _)| portal.expire());
        if mem::take(&mut self.may_have_new_settings) {
            let settings = self.session.reported_settings();
            for (name, value) in settings.iter().filter(|it| !self.reported.contains(it)) {
                out.send(ParameterStatus::new((*name).to_owned(), value.clone()));
            }
            self.reported = settings;
        }
        let status = match self.session.transaction() {
            Transaction::Idle => {
                self.portals.clear();
                TransactionStatus::Idle
            }
            Transaction::Open => TransactionStatus::Transaction,
            Transaction::Failed => TransactionStatus::Error,
        };
        out.send(ReadyForQuery::new(status));
        out.request_flush();
    }
}

/// An error, and the text that its location refers to.
type Failure = (Error, Arc<str>);

fn unlocated(error: Error) -> Failure {
    (error, Arc::default())
}
