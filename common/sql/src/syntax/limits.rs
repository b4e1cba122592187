//! Limits on SQL text.
//!
//! They bound the depth of the syntax tree, so that code which recurses over it, including `Drop`,
//! fits in a stack of 2 MiB without optimization. A chain such as `a + b + c` counts as well as
//! nesting does, because it becomes a tree of the same depth.

use std::cell::Cell;
use std::{panic, thread};

use sql_types::{Error, Result, SqlState};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::start;

/// The size of all statements together.
pub(crate) const MAX_TEXT_BYTES: usize = 512 << 10;

/// The tokens of all statements together.
pub(crate) const MAX_TOKENS: usize = 100_000;

/// PostgreSQL truncates names to 63 bytes, but the name of a topic can be longer.
pub(crate) const MAX_NAME_BYTES: usize = 255;

/// The levels of operators, calls and parentheses in an expression, including those of its
/// subqueries, and the levels of a type. A chain of `AND` or of `OR` counts as its logarithm.
pub(crate) const MAX_EXPRESSION_DEPTH: usize = 128;

/// The levels of subqueries.
pub(crate) const MAX_QUERY_DEPTH: usize = 24;

/// The joins and set operations between the result of a statement and any one of its relations.
pub(crate) const MAX_QUERY_CHAIN: usize = 128;

/// `sqlparser` counts a query, and the relation or expression that contains the next one.
pub(super) const PARSER_RECURSION_LIMIT: usize = 2 * (MAX_QUERY_DEPTH + 1);

/// The stack that parsing needs. Without optimization, the frames of `sqlparser` are so large that a
/// few levels of subqueries can overflow the stack of an ordinary thread.
pub const STACK_BYTES: usize = 32 << 20;

thread_local! {
    static HAS_LARGE_STACK: Cell<bool> = const { Cell::new(false) };
}

/// Declares that the current thread has a stack of [`STACK_BYTES`], so that it can parse statements
/// without starting another thread.
pub fn assume_large_stack() {
    HAS_LARGE_STACK.set(true);
}

/// Returns whether a statement is a `SELECT` that nests so little that an ordinary stack suffices to
/// parse it.
pub fn is_shallow<'a>(mut tokens: impl Iterator<Item = &'a Token>) -> bool {
    use Keyword::{AND, CASE, IN, INTERVAL, JOIN, NOT, OR, SELECT, TABLE, VALUES, WHERE, WITH};
    const MAX_NESTING: usize = 2;
    const MAX_OPERATORS: usize = 32;

    let keyword = |token: &Token| match token {
        Token::Word(word) => Some(word.keyword),
        _ => None,
    };
    let mut previous = tokens.next().and_then(keyword);
    if previous != Some(SELECT) {
        return false;
    }
    let mut nesting = 0;
    let mut operators = 0;
    for token in tokens {
        match token {
            Token::Word(word) => match word.keyword {
                SELECT | TABLE | VALUES | WITH | JOIN => return false,
                NOT | CASE | INTERVAL => nesting += 1,
                Keyword::NoKeyword if !word.value.eq_ignore_ascii_case("isnull") => {}
                _ => operators += 1,
            },
            // Elsewhere, the parser tries to read a subquery at each bracket.
            Token::LParen if !matches!(previous, Some(WHERE | AND | OR | IN)) => return false,
            Token::Number(..) | Token::SingleQuotedString(_) | Token::Placeholder(_) => {}
            Token::Comma | Token::RParen | Token::EOF => {}
            Token::Eq | Token::Period | Token::DoubleColon | Token::Mul => operators += 1,
            _ => nesting += 1,
        }
        previous = keyword(token);
    }
    nesting <= MAX_NESTING && operators <= MAX_OPERATORS
}

/// Runs `parse` on a thread with a stack of [`STACK_BYTES`].
pub(super) fn with_parser_stack<T: Send>(parse: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    if HAS_LARGE_STACK.get() {
        return parse();
    }
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("sql-parser".to_owned());
        match builder.stack_size(STACK_BYTES).spawn_scoped(scope, parse) {
            Ok(thread) => thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload)),
            Err(error) => {
                let message = format!("cannot start the thread of the SQL parser: {error}");
                Err(Error::new(SqlState::OutOfMemory, message))
            }
        }
    })
}

/// Reports that there are more than `limit` of `what`.
pub(super) fn too_complex(limit: usize, what: &str) -> Error {
    Error::new(SqlState::StatementTooComplex, format!("statement has more than {limit} {what}"))
        .with_hint("compute a part of it in a separate view")
}

/// The joins and set operations within one pair of parentheses.
#[derive(Default)]
struct Chain {
    set_operations: usize,
    /// The joins of the current `SELECT`.
    joins: usize,
    most_joins: usize,
    longest_inner: usize,
    is_in_from: bool,
}

impl Chain {
    fn length(&self) -> usize {
        self.set_operations + self.most_joins + self.longest_inner
    }

    fn add_join(&mut self) {
        self.joins += 1;
        self.most_joins = self.most_joins.max(self.joins);
    }
}

/// Enforces [`MAX_QUERY_CHAIN`] on the tokens of a statement, before they become a tree.
pub(super) fn check_chains(tokens: &[TokenWithSpan]) -> Result<()> {
    let mut enclosing = Vec::new();
    let mut chain = Chain::default();
    let mut previous = Keyword::NoKeyword;
    for token in tokens {
        let keyword = match &token.token {
            Token::Word(word) => word.keyword,
            _ => Keyword::NoKeyword,
        };
        match (&token.token, keyword) {
            (Token::LParen | Token::LBracket, _) => enclosing.push(std::mem::take(&mut chain)),
            (Token::RParen | Token::RBracket, _) => {
                let inner = chain.length();
                chain = enclosing.pop().unwrap_or_default();
                chain.longest_inner = chain.longest_inner.max(inner);
            }
            (Token::Comma, _) if chain.is_in_from => chain.add_join(),
            (_, Keyword::JOIN | Keyword::APPLY) => chain.add_join(),
            (_, Keyword::UNION | Keyword::INTERSECT | Keyword::EXCEPT | Keyword::MINUS) => {
                chain.set_operations += 1;
                chain.joins = 0;
                chain.is_in_from = false;
            }
            (_, Keyword::FROM) if previous != Keyword::DISTINCT => chain.is_in_from = true,
            (_, Keyword::BY | Keyword::WINDOW) => chain.is_in_from = false,
            _ => {}
        }
        if chain.length() > MAX_QUERY_CHAIN {
            let error = too_complex(MAX_QUERY_CHAIN, "consecutive joins and set operations");
            return Err(error.at(start(token.span)));
        }
        previous = keyword;
    }
    Ok(())
}
