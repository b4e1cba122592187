//! [`Command`]: one statement of a client's text.

use std::sync::Arc;
use std::vec;

use sql_session::{Statement, split};
use sql_types::{Error, Result, SqlState};

use super::copy::{self, CopyFormat};

#[derive(Clone)]
pub(super) struct Command {
    /// The whole text, which the locations of errors refer to.
    source: Arc<str>,
    /// `None` for an empty text.
    pub(super) statement: Option<Statement>,
    /// The format of a `COPY` whose rows `statement` returns.
    pub(super) copy: Option<CopyFormat>,
}

impl Command {
    /// Returns the first command of a text, and the others.
    pub(super) fn split(source: &Arc<str>) -> Result<(Self, vec::IntoIter<Self>)> {
        let mut statements = split(source)?;
        let mut copy = None;
        if let Some(statement) = statements.iter().find(|it| copy::is_copy(it.text())) {
            if statements.len() > 1 {
                return Err(Error::unsupported("COPY with other statements", "send it separately"));
            }
            let start = source.rfind(statement.text()).unwrap_or_default();
            let (query, format) = copy::parse(&source[..start], statement.text())?;
            statements = split(&query)?;
            copy = Some(format);
        }
        let command = |statement| Self { source: Arc::clone(source), statement, copy };
        let commands: Vec<Self> = statements.into_iter().map(|it| command(Some(it))).collect();
        let mut commands = commands.into_iter();
        Ok((commands.next().unwrap_or_else(|| command(None)), commands))
    }

    /// Returns the command of a prepared statement.
    pub(super) fn single(source: &Arc<str>) -> Result<Self> {
        let (command, others) = Self::split(source)?;
        if others.len() > 0 {
            let message = "cannot insert multiple commands into a prepared statement";
            return Err(Error::new(SqlState::SyntaxError, message));
        }
        Ok(command)
    }

    pub(super) fn source(&self) -> &str {
        &self.source
    }

    pub(super) fn is_subscription(&self) -> bool {
        self.statement.as_ref().is_some_and(Statement::is_subscription)
    }
}
