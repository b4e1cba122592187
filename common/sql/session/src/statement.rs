//! Splits text into statements.

use std::sync::Arc;

use sql_types::{Error, Location, Result, SqlState};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{self, Token, TokenWithSpan, Tokenizer};

use crate::command::{self, Command, Fragment, Lexeme};
use crate::inline;

/// The size of one text. Its tokens need about fifty times as much memory.
const MAX_TEXT_BYTES: usize = 512 << 10;
const MAX_STATEMENTS: usize = 1_000;

/// One statement of a text. A clone is cheap.
#[derive(Clone, Debug)]
pub struct Statement(Arc<Parsed>);

#[derive(Debug)]
struct Parsed {
    whole: Fragment,
    /// A statement that we do not support fails only when it runs, as one that PostgreSQL denies.
    command: Result<Command>,
    is_cheap: bool,
}

impl Statement {
    /// Returns the text of the statement, without its semicolon.
    pub fn text(&self) -> &str {
        &self.0.whole.text
    }

    /// Returns whether the statement returns rows until it is cancelled.
    pub fn is_subscription(&self) -> bool {
        matches!(self.0.command, Ok(Command::Subscribe { .. }))
    }

    /// Returns whether the statement is a query to try [`inline`] first.
    pub(crate) fn is_cheap(&self) -> bool {
        self.0.is_cheap
    }

    pub(crate) fn command(&self) -> Result<&Command> {
        self.0.command.as_ref().map_err(Error::clone)
    }
}

/// Returns the statements of a text, without the empty ones. The errors of each statement have
/// locations within the whole text.
///
/// # Errors
///
/// If the text is too long or has too many statements, or a quote or a comment is not closed.
pub fn split(text: &str) -> Result<Vec<Statement>> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let lexemes = tokenize(text)?;
    let statements = lexemes.split(|lexeme| lexeme.token == Token::SemiColon);
    let statements = statements.filter_map(|lexemes| {
        let whole = Fragment::new(text, lexemes)?;
        let command = command::parse(text, lexemes, &whole);
        let is_cheap = inline::is_cheap(&whole.text, lexemes);
        Some(Statement(Arc::new(Parsed { whole, command, is_cheap })))
    });
    let statements: Vec<_> = statements.take(MAX_STATEMENTS + 1).collect();
    if statements.len() > MAX_STATEMENTS {
        let message = format!("SQL text has more than {MAX_STATEMENTS} statements");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(statements)
}

/// Returns whether a prompt can run the text, because it ends with a semicolon or is too long.
pub fn is_complete(text: &str) -> bool {
    match tokenize(text) {
        Ok(lexemes) => lexemes.last().is_none_or(|last| last.token == Token::SemiColon),
        Err(error) => error.state() == SqlState::ProgramLimitExceeded,
    }
}

/// Returns the tokens other than white space and comments.
fn tokenize(text: &str) -> Result<Vec<Lexeme>> {
    if text.len() > MAX_TEXT_BYTES {
        let message = format!("SQL text has more than {MAX_TEXT_BYTES} bytes");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location();
    let tokens = tokens.map_err(|error| {
        let message = format!("syntax error: {}", error.message.to_lowercase());
        Error::new(SqlState::SyntaxError, message).at(Some(location(error.location)))
    })?;
    let mut offsets = Offsets { text, offset: 0, line: 1, column: 1 };
    let tokens = tokens.into_iter().filter(|token| !matches!(token.token, Token::Whitespace(_)));
    let lexemes = tokens.map(|TokenWithSpan { token, span }| Lexeme {
        token,
        location: location(span.start),
        bytes: offsets.advance_to(span.start)..offsets.advance_to(span.end),
    });
    Ok(lexemes.collect())
}

fn location(tokenizer::Location { line, column }: tokenizer::Location) -> Location {
    let narrow = |number| u32::try_from(number).unwrap_or(u32::MAX).max(1);
    Location { line: narrow(line), column: narrow(column) }
}

/// Converts ascending lines and columns to byte offsets.
struct Offsets<'a> {
    text: &'a str,
    offset: usize,
    line: u64,
    column: u64,
}

impl Offsets<'_> {
    fn advance_to(&mut self, target: tokenizer::Location) -> usize {
        for character in self.text[self.offset..].chars() {
            if (self.line, self.column) >= (target.line, target.column) {
                break;
            }
            self.offset += character.len_utf8();
            if character == '\n' {
                self.line += 1;
                self.column = 1;
            } else {
                self.column += 1;
            }
        }
        self.offset
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(text: &str) -> Vec<String> {
        split(text).unwrap().iter().map(|statement| statement.text().to_owned()).collect()
    }

    #[test]
    fn splits_at_semicolons_outside_quotes_and_comments() {
        let text = "\u{feff}select 'ž;' -- a;\r\n, \";\"; ;/* ; /* ; */ */ select $x$;$x$, E'\\';'";
        assert_eq!(texts(text), ["select 'ž;' -- a;\r\n, \";\"", "select $x$;$x$, E'\\';'"]);
        assert!(texts(" ; -- nothing").is_empty());
    }

    #[test]
    fn text_is_complete_after_its_last_semicolon() {
        for text in ["", "select 1;", "select 1; -- done"] {
            assert!(is_complete(text), "{text}");
        }
        for text in ["select 1", "select ';", "select 1; select", "select 1 /* ;"] {
            assert!(!is_complete(text), "{text}");
        }
    }

    #[test]
    fn statements_of_random_text_are_parts_of_it_that_split_no_further() {
        let pieces = "select|set|show|subscribe|begin|drop|table|to|with|local|time zone|rollback|\
                      describe|(|)|,|=|.|-|;|'|\"|$$|--|/*|*/|\n|\r| | | |ž|1|a";
        let pieces: Vec<_> = pieces.split('|').collect();
        for seed in 0..5_000 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let length = rng.usize(..12);
            let text: String = (0..length).map(|_| pieces[rng.usize(..pieces.len())]).collect();
            for statement in split(&text).unwrap_or_default() {
                assert!(text.contains(statement.text()), "seed {seed}");
                assert_eq!(texts(statement.text()), [statement.text()], "seed {seed}");
            }
        }
    }
}
