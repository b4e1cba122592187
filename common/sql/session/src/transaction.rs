//! PostgreSQL's transaction blocks, for a session that only reads.
//!
//! A block gives no isolation. It fixes `now()`, limits the scope of settings, and rejects
//! statements after an error, which drivers rely on.

use std::sync::Arc;
use std::time::SystemTime;

use sql_types::{Error, Result, SqlState};

use crate::command::TransactionCommand;
use crate::settings::Settings;

const MAX_SAVEPOINTS: usize = 1_000;

/// The status that the protocol reports when a session is ready for a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transaction {
    Idle,
    Open,
    Failed,
}

/// The settings of a session, and the block that can revert them.
#[derive(Debug)]
pub(crate) struct State {
    scoped: Scoped,
    block: Option<Block>,
}

#[derive(Clone, Debug)]
struct Scoped {
    current: Arc<Settings>,
    /// The settings without the effect of `SET LOCAL`.
    session: Arc<Settings>,
}

#[derive(Debug)]
struct Block {
    start: SystemTime,
    has_failed: bool,
    before: Arc<Settings>,
    savepoints: Vec<(String, Scoped)>,
}

impl Scoped {
    fn new(settings: Arc<Settings>) -> Self {
        Self { current: Arc::clone(&settings), session: settings }
    }
}

impl State {
    pub(crate) fn new(settings: Settings) -> Self {
        Self { scoped: Scoped::new(Arc::new(settings)), block: None }
    }

    pub(crate) fn settings(&self) -> &Arc<Settings> {
        &self.scoped.current
    }

    pub(crate) fn status(&self) -> Transaction {
        match &self.block {
            None => Transaction::Idle,
            Some(block) if block.has_failed => Transaction::Failed,
            Some(_) => Transaction::Open,
        }
    }

    /// Returns the time at which the open block started.
    pub(crate) fn start(&self) -> Option<SystemTime> {
        self.block.as_ref().map(|block| block.start)
    }

    pub(crate) fn fail(&mut self) {
        if let Some(block) = &mut self.block {
            block.has_failed = true;
        }
    }

    /// Fails if only the end of the block or a rollback to a savepoint can run.
    pub(crate) fn check(&self) -> Result<()> {
        if self.status() == Transaction::Failed { Err(Error::transaction_failed()) } else { Ok(()) }
    }

    /// Applies `change` to the settings. A local change lasts until the end of the block.
    pub(crate) fn change(
        &mut self,
        is_local: bool,
        change: impl Fn(&mut Settings) -> Result<()>,
    ) -> Result<()> {
        if is_local && self.block.is_none() {
            return Err(outside_block("SET LOCAL"));
        }
        change(Arc::make_mut(&mut self.scoped.current))?;
        if is_local { Ok(()) } else { change(Arc::make_mut(&mut self.scoped.session)) }
    }

    /// Runs a transaction statement, and returns its command tag.
    pub(crate) fn apply(
        &mut self,
        command: &TransactionCommand,
        now: SystemTime,
    ) -> Result<&'static str> {
        match command {
            TransactionCommand::Begin => {
                self.check()?;
                let before = Arc::clone(&self.scoped.session);
                let block = Block { start: now, has_failed: false, before, savepoints: Vec::new() };
                self.block.get_or_insert(block);
                Ok("BEGIN")
            }
            TransactionCommand::Commit if self.status() != Transaction::Failed => {
                self.block = None;
                self.scoped = Scoped::new(Arc::clone(&self.scoped.session));
                Ok("COMMIT")
            }
            TransactionCommand::Commit | TransactionCommand::Rollback => {
                if let Some(block) = self.block.take() {
                    self.scoped = Scoped::new(block.before);
                }
                Ok("ROLLBACK")
            }
            TransactionCommand::Savepoint(name) => {
                self.check()?;
                let block = self.block.as_mut().ok_or_else(|| outside_block("SAVEPOINT"))?;
                if block.savepoints.len() >= MAX_SAVEPOINTS {
                    let message =
                        format!("a transaction has more than {MAX_SAVEPOINTS} savepoints");
                    return Err(Error::new(SqlState::ProgramLimitExceeded, message));
                }
                block.savepoints.push((name.clone(), self.scoped.clone()));
                Ok("SAVEPOINT")
            }
            TransactionCommand::Release(name) => {
                self.check()?;
                let block = self.block.as_mut().ok_or_else(|| outside_block("RELEASE"))?;
                block.savepoints.truncate(block.position(name)?);
                Ok("RELEASE")
            }
            TransactionCommand::RollbackTo(name) => {
                let block = self.block.as_mut().ok_or_else(|| outside_block("ROLLBACK TO"))?;
                let position = block.position(name)?;
                block.savepoints.truncate(position + 1);
                block.has_failed = false;
                self.scoped = block.savepoints[position].1.clone();
                Ok("ROLLBACK")
            }
        }
    }
}

impl Block {
    fn position(&self, savepoint: &str) -> Result<usize> {
        self.savepoints.iter().rposition(|(name, _)| name == savepoint).ok_or_else(|| {
            let message = format!("savepoint \"{savepoint}\" does not exist");
            Error::new(SqlState::InvalidSavepointSpecification, message)
        })
    }
}

fn outside_block(statement: &str) -> Error {
    let message = format!("{statement} can only be used in transaction blocks");
    Error::new(SqlState::NoActiveSqlTransaction, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::TransactionCommand::{Begin, Commit, Rollback, RollbackTo, Savepoint};

    fn apply(state: &mut State, command: TransactionCommand) -> &'static str {
        state.apply(&command, SystemTime::UNIX_EPOCH).unwrap()
    }

    fn set_zone(state: &mut State, zone: &str, is_local: bool) {
        state.change(is_local, |settings| settings.set("timezone", zone)).unwrap();
    }

    #[test]
    fn commit_keeps_only_settings_that_are_not_local() {
        let mut state = State::new(Settings::default());
        apply(&mut state, Begin);
        set_zone(&mut state, "Asia/Tokyo", false);
        set_zone(&mut state, "Europe/Prague", true);
        assert_eq!(state.settings().zone.name(), "Europe/Prague");
        apply(&mut state, Commit);
        assert_eq!(state.settings().zone.name(), "Asia/Tokyo");

        apply(&mut state, Begin);
        set_zone(&mut state, "UTC", false);
        apply(&mut state, Rollback);
        assert_eq!(state.settings().zone.name(), "Asia/Tokyo");
    }

    #[test]
    fn failed_block_continues_only_from_a_savepoint() {
        let mut state = State::new(Settings::default());
        apply(&mut state, Begin);
        apply(&mut state, Savepoint("a".into()));
        set_zone(&mut state, "Asia/Tokyo", false);
        state.fail();
        assert_eq!(state.check().unwrap_err().state(), SqlState::InFailedSqlTransaction);
        apply(&mut state, RollbackTo("a".into()));
        assert_eq!((state.status(), state.settings().zone.name()), (Transaction::Open, "UTC"));

        state.fail();
        assert_eq!(apply(&mut state, Commit), "ROLLBACK");
        assert_eq!(state.status(), Transaction::Idle);
    }
}
