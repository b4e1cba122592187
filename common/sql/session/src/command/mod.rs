//! The kinds of statements. Those that the planner does not know are parsed here.

mod parser;
#[cfg(test)]
mod tests;

use std::ops::Range;

use sql_types::{Error, Location};
use sqlparser::tokenizer::Token;

pub(crate) use self::parser::parse;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// A query, or its `EXPLAIN`.
    Query(Fragment),
    Subscribe {
        query: Fragment,
        has_snapshot: Option<bool>,
    },
    /// `CREATE SOURCE` or `CREATE TABLE`.
    Declare(Fragment),
    Drop {
        name: String,
        ignores_missing: bool,
    },
    /// `SET` or `RESET`. Without a value, the setting gets its default.
    Set {
        name: String,
        value: Option<String>,
        is_local: bool,
    },
    ResetAll,
    Show(String),
    ShowAll,
    ShowTables,
    Describe(String),
    /// `SET TRANSACTION` with modes that every transaction has.
    SetTransaction,
    Transaction(TransactionCommand),
    /// Without a name, all prepared statements.
    Deallocate(Option<String>),
    DiscardAll,
    /// A statement with this tag that has no effect, because a session has nothing to close.
    Cleanup(&'static str),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TransactionCommand {
    Begin,
    Commit,
    Rollback,
    Savepoint(String),
    Release(String),
    RollbackTo(String),
}

/// A token and its position in the text.
#[derive(Debug)]
pub(crate) struct Lexeme {
    pub(crate) token: Token,
    pub(crate) location: Location,
    pub(crate) bytes: Range<usize>,
}

/// A part of a text that the planner compiles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fragment {
    pub(crate) text: String,
    start: Location,
    /// The length of the keywords that `text` has before the part that the user wrote.
    prefix_chars: u32,
}

impl Fragment {
    /// Returns the text from the first of `lexemes` to the last, if there are any.
    pub(crate) fn new(text: &str, lexemes: &[Lexeme]) -> Option<Self> {
        let first = lexemes.first()?;
        let last = lexemes.last()?;
        let text = text[first.bytes.start..last.bytes.end].to_owned();
        Some(Self { text, start: first.location, prefix_chars: 0 })
    }

    fn with_prefix(self, keywords: &'static str) -> Self {
        let text = format!("{keywords}{}", self.text);
        Self { text, start: self.start, prefix_chars: keywords.len() as u32 }
    }

    /// Converts the location of an error from this fragment to the whole text.
    pub(crate) fn locate(&self, error: Error) -> Error {
        error.relocated(|Location { line, column }| {
            let column = match line {
                1 => self.start.column + column.saturating_sub(self.prefix_chars + 1),
                _ => column,
            };
            Location { line: self.start.line + line - 1, column }
        })
    }
}
