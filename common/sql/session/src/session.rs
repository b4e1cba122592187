//! The state that the statements of one user or connection share.

use std::sync::Arc;
use std::time::SystemTime;

use client::Client;
use sql::{Parameter, execute};
use sql_codec::Registry;
use sql_scan::{Interrupt, Mask, Reader, Timeout};
use sql_system::{RelationInfo, Server};
use sql_types::{Error, Field, Result, SqlState, Type, Zone};
use tokio::sync::oneshot;

use crate::admission::{Slot, UserSlots};
use crate::catalog::{Declarations, Seen, StatementCatalog};
use crate::command::{Command, Fragment};
use crate::job::Job;
use crate::rows::{MAX_UNREAD_BYTES, thread_failed};
use crate::settings::Settings;
use crate::topics::Topics;
use crate::transaction::State;
use crate::{Canceller, Engine, Limits, Rows, Statement, Transaction, inline, split};

const MAX_DECLARATIONS: usize = 1_000;

/// A user, and clients that have the user's credentials.
#[derive(Clone, Debug)]
pub struct Login {
    /// The verified name of the user. Sessions with the same name share their limits, and the rows
    /// that were read for key lookups.
    pub user: String,
    pub client: Client,
    pub registry: Option<Registry>,
}

/// The parameters and the result of a statement.
#[derive(Clone, Debug, Default)]
pub struct Description {
    pub parameters: Vec<Type>,
    /// `None` if the statement returns no rows.
    pub columns: Option<Arc<[Field]>>,
}

#[derive(Debug)]
pub enum Outcome {
    Rows(Rows),
    /// The statement is complete, with this command tag.
    Done(&'static str),
    /// The caller must drop the prepared statement with this name, or else all of them.
    Deallocate(Option<String>),
    /// `DISCARD ALL`: the caller must drop all prepared statements and portals.
    Discard,
}

/// Runs statements for one user. Dropping the future of a method cancels its statement.
#[derive(Debug)]
pub struct Session {
    engine: Engine,
    user: Arc<str>,
    slots: UserSlots,
    topics: Arc<Topics>,
    reader: Reader,
    canceller: Canceller,
    /// The settings that `RESET` restores.
    defaults: Settings,
    state: State,
    declarations: Arc<Declarations>,
}

impl Session {
    pub(crate) fn new(engine: Engine, Login { user, client, registry }: Login) -> Self {
        let topics = Topics::new(client.clone(), registry.clone(), engine.definitions().clone());
        let indexes = engine.indexes().clone();
        let defaults = Settings::new(&user);
        Self {
            slots: engine.admission().slots_of(&user),
            topics: Arc::new(topics),
            reader: Reader::new(&user, client, registry, indexes, engine.runtime().clone()),
            canceller: Canceller::default(),
            state: State::new(defaults.clone()),
            defaults,
            declarations: Arc::default(),
            user: user.into(),
            engine,
        }
    }

    /// Names the OAuth token of the user's client. The name in a token need not be its principal, so
    /// only sessions with the same token then share the rows that were read for key lookups.
    #[must_use]
    pub fn with_token(self, token: &str) -> Self {
        Self { reader: self.reader.with_token(token), ..self }
    }

    /// Replaces the values of records before they are decoded.
    #[must_use]
    pub fn with_mask(self, mask: Mask) -> Self {
        Self { reader: self.reader.with_mask(mask), ..self }
    }

    /// Plans a statement without running it. `declared` has the types that the client gives to the
    /// first parameters.
    ///
    /// # Errors
    ///
    /// If the statement is invalid. An open transaction then fails.
    pub async fn describe(
        &mut self,
        statement: &Statement,
        declared: &[Option<Type>],
    ) -> Result<Description> {
        let result = self.describe_command(statement, declared.to_vec()).await;
        result.inspect_err(|_| self.state.fail())
    }

    /// Runs a statement, or starts it if it returns rows.
    ///
    /// # Errors
    ///
    /// If the statement is invalid or fails. An open transaction then fails.
    pub async fn execute(
        &mut self,
        statement: &Statement,
        parameters: Vec<Parameter>,
    ) -> Result<Outcome> {
        let result = self.execute_command(statement, parameters).await;
        result.inspect_err(|_| self.state.fail())
    }

    /// Returns the session's declarations and the topics that the user may describe, by name.
    ///
    /// # Errors
    ///
    /// If the brokers or the registry are unavailable.
    pub async fn relations(&mut self) -> Result<Arc<[RelationInfo]>> {
        self.call(|job| job.catalog.relations()).await
    }

    /// Returns the `spec.sql` of an app that maintains the last query of `text` as `view`. The
    /// statements before that query run in this session, unless they return rows.
    ///
    /// # Errors
    ///
    /// If a statement fails, or a view cannot have the query.
    pub async fn app_sql(&mut self, text: &str, view: &str) -> Result<String> {
        let mut query = None;
        for statement in split(text)? {
            match statement.command()? {
                Command::Query(fragment) | Command::Subscribe { query: fragment, .. } => {
                    query = Some(fragment.clone());
                }
                command if returns_rows(command) => {}
                _ => drop(self.execute(&statement, Vec::new()).await?),
            }
        }
        let query = query.ok_or_else(|| Error::new(SqlState::SyntaxError, "there is no query"))?;
        let view = view.to_owned();
        self.call(move |job| job.app_sql(&query, &view)).await
    }

    /// Sets a setting and its default, as a parameter of the connection does.
    ///
    /// # Errors
    ///
    /// If the setting is unknown or cannot have this value.
    pub fn set(&mut self, name: &str, value: &str) -> Result<()> {
        self.defaults.set(name, value)?;
        self.state.change(false, |settings| settings.set(name, value))
    }

    /// Returns the settings that PostgreSQL reports to its client.
    pub fn reported_settings(&self) -> Vec<(&'static str, String)> {
        self.state.settings().reported()
    }

    pub fn zone(&self) -> Zone {
        self.state.settings().zone.clone()
    }

    pub fn transaction(&self) -> Transaction {
        self.state.status()
    }

    /// Marks an open transaction as failed, after an error of [`Rows`] or of the protocol.
    pub fn fail_transaction(&mut self) {
        self.state.fail();
    }

    pub fn canceller(&self) -> Canceller {
        self.canceller.clone()
    }

    async fn describe_command(
        &self,
        statement: &Statement,
        declared: Vec<Option<Type>>,
    ) -> Result<Description> {
        if !returns_rows(statement.command()?) {
            return Ok(Description::default());
        }
        self.state.check()?;
        if let Some(job) = self.inline_job(statement)
            && let Ok(description) = job.describe(statement.command()?, &declared)
        {
            return Ok(description);
        }
        let statement = statement.clone();
        self.call(move |job| job.describe(statement.command()?, &declared)).await
    }

    async fn execute_command(
        &mut self,
        statement: &Statement,
        parameters: Vec<Parameter>,
    ) -> Result<Outcome> {
        let command = statement.command()?;
        if !matches!(command, Command::Transaction(_)) {
            self.state.check()?;
        }
        Ok(match command {
            Command::Query(_)
            | Command::Subscribe { .. }
            | Command::Show(_)
            | Command::ShowAll
            | Command::ShowTables
            | Command::Describe(_) => Outcome::Rows(self.start(statement, parameters).await?),
            Command::Declare(fragment) => self.declare(fragment.clone()).await?,
            Command::Drop { name, ignores_missing } => self.undeclare(name, *ignores_missing)?,
            Command::Set { name, value: Some(value), is_local } => {
                self.state.change(*is_local, |settings| settings.set(name, value))?;
                Outcome::Done("SET")
            }
            Command::Set { name, value: None, is_local } => {
                let (name, default) = self.defaults.get(name)?;
                self.state.change(*is_local, |settings| settings.set(name, &default))?;
                Outcome::Done("RESET")
            }
            Command::ResetAll => self.reset_settings().map(|()| Outcome::Done("RESET"))?,
            Command::SetTransaction => Outcome::Done("SET"),
            Command::Transaction(command) => {
                Outcome::Done(self.state.apply(command, SystemTime::now())?)
            }
            Command::Deallocate(name) => Outcome::Deallocate(name.clone()),
            Command::DiscardAll => {
                self.reset_settings()?;
                self.declarations = Arc::default();
                Outcome::Discard
            }
            Command::Cleanup(tag) => Outcome::Done(tag),
        })
    }

    fn reset_settings(&mut self) -> Result<()> {
        self.state.change(false, |settings| {
            settings.clone_from(&self.defaults);
            Ok(())
        })
    }

    async fn declare(&mut self, fragment: Fragment) -> Result<Outcome> {
        if self.declarations.len() >= MAX_DECLARATIONS {
            let message = format!("a session can declare at most {MAX_DECLARATIONS} relations");
            return Err(Error::new(SqlState::ProgramLimitExceeded, message));
        }
        let entry = self.call(move |job| job.declare(&fragment)).await?;
        let name = entry.relation.name.clone();
        if self.declarations.contains_key(&name) {
            let message = format!("relation \"{name}\" already exists");
            return Err(Error::new(SqlState::DuplicateTable, message)
                .with_hint("remove this session's declaration with DROP SOURCE or DROP TABLE"));
        }
        Arc::make_mut(&mut self.declarations).insert(name, Arc::new(entry));
        Ok(Outcome::Done("CREATE TABLE"))
    }

    fn undeclare(&mut self, name: &str, ignores_missing: bool) -> Result<Outcome> {
        if Arc::make_mut(&mut self.declarations).remove(name).is_none() && !ignores_missing {
            let message = format!("this session has not declared \"{name}\"");
            return Err(Error::new(SqlState::UndefinedTable, message)
                .with_hint("DROP removes a declaration, and never deletes a topic"));
        }
        Ok(Outcome::Done("DROP TABLE"))
    }

    async fn start(&self, statement: &Statement, parameters: Vec<Parameter>) -> Result<Rows> {
        if let Some(rows) = self.run_inline(statement, &parameters) {
            return Ok(rows);
        }
        let statement = statement.clone();
        self.spawn(statement.is_subscription(), move |job, response| {
            // The caller is gone if it has dropped its future. Dropping the rows then ends the job.
            let respond = |result| drop(response.send(result));
            match statement.command().and_then(|command| job.prepare(command, &parameters)) {
                Ok(prepared) => {
                    job.run(prepared, |rows| respond(Ok(rows)));
                }
                Err(error) => respond(Err(error)),
            }
        })
        .await
    }

    /// Returns the complete result of a cheap query, unless it has to wait or fails.
    fn run_inline(&self, statement: &Statement, parameters: &[Parameter]) -> Option<Rows> {
        if !inline::are_small(parameters) {
            return None;
        }
        let job = self.inline_job(statement)?;
        let prepared = job.prepare(statement.command().ok()?, parameters).ok()?;
        let mut result = None;
        let is_complete = job.run(prepared, |rows| result = Some(rows));
        if is_complete { result } else { None }
    }

    fn inline_job(&self, statement: &Statement) -> Option<Job> {
        if !statement.is_cheap() {
            return None;
        }
        let mut job = self.job(self.canceller.start(self.timeout(false)).without_waiting(), None);
        job.limits.memory_bytes = job.limits.memory_bytes.min(inline::MAX_MEMORY_BYTES);
        job.limits.steps = inline::MAX_STEPS;
        job.max_result_bytes = Some(MAX_UNREAD_BYTES.min(job.max_result_bytes.unwrap_or(u64::MAX)));
        Some(job)
    }

    async fn call<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Job) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.spawn(false, |job, response| drop(response.send(work(&job)))).await
    }

    /// Runs `work` on a thread of the engine, and waits for its response. It can continue after
    /// that, and holds its slot until it ends.
    async fn spawn<T: Send + 'static>(
        &self,
        is_subscription: bool,
        work: impl FnOnce(Job, oneshot::Sender<Result<T>>) + Send + 'static,
    ) -> Result<T> {
        let interrupt = self.canceller.start(self.timeout(is_subscription));
        let cancel_on_drop = interrupt.token().clone().drop_guard();
        let slot = interrupt.run(self.slots.acquire(is_subscription)).await?;
        let job = self.job(interrupt.clone(), Some(slot));
        let (sender, response) = oneshot::channel();
        // The job needs the engine's runtime, also if its rows outlive every session.
        let engine = self.engine.clone();
        self.engine.runtime().spawn_blocking(move || {
            work(job, sender);
            drop(engine);
        });
        let response =
            interrupt.run(async { response.await.map_err(|_| thread_failed())? }).await?;
        cancel_on_drop.disarm();
        Ok(response)
    }

    fn job(&self, interrupt: Interrupt, slot: Option<Slot>) -> Job {
        let catalog = StatementCatalog {
            user: Arc::clone(&self.user),
            settings: Arc::clone(self.state.settings()),
            declarations: Arc::clone(&self.declarations),
            topics: Arc::clone(&self.topics),
            interrupt,
            runtime: self.engine.runtime().clone(),
            seen: Seen::default(),
        };
        let Limits { memory_bytes, result_bytes, .. } = *self.engine.limits();
        Job {
            catalog: Arc::new(catalog),
            reader: self.reader.clone(),
            limits: execute::Limits { memory_bytes, ..Default::default() },
            max_result_bytes: result_bytes,
            slot,
            now: self.state.start().unwrap_or_else(SystemTime::now),
        }
    }

    /// Returns the shorter of the engine's time limit and the session's.
    fn timeout(&self, is_subscription: bool) -> Option<Timeout> {
        let time_limit = if is_subscription { None } else { self.engine.limits().timeout };
        let limits = [
            (time_limit, "time limit"),
            (self.state.settings().statement_timeout, "statement_timeout"),
        ];
        let limits =
            limits.into_iter().filter_map(|(it, name)| Some(Timeout { duration: it?, name }));
        limits.min_by_key(|timeout| timeout.duration)
    }
}

fn returns_rows(command: &Command) -> bool {
    matches!(
        command,
        Command::Query(_)
            | Command::Subscribe { .. }
            | Command::Show(_)
            | Command::ShowAll
            | Command::ShowTables
            | Command::Describe(_)
    )
}
