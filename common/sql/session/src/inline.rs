//! Selects the queries that a session first tries to run in its caller's task.
//!
//! Passing a key lookup to another thread costs more than running it. So a query that can only be
//! cheap is tried inline, where it must not wait and has small limits. If that fails for any reason,
//! the query runs again on a thread of the engine. It has returned nothing yet, and changes nothing.

use sql::Parameter;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

use crate::command::Lexeme;

/// The limit of the rows that the operators of an inline query produce.
pub(crate) const MAX_STEPS: u64 = 1_000;
/// The limit of its memory.
pub(crate) const MAX_MEMORY_BYTES: usize = 64 << 10;
/// The limit of its text, and of its parameters.
const MAX_INPUT_BYTES: usize = 1 << 10;

/// Returns whether planning a query takes little time. It calls no function, has no subquery, and
/// uses no operator whose cost its operands decide.
pub(crate) fn is_cheap(text: &str, lexemes: &[Lexeme]) -> bool {
    let is_select = lexemes.first().is_some_and(|first| keyword(first) == Some(Keyword::SELECT));
    is_select && text.len() <= MAX_INPUT_BYTES && lexemes.array_windows().all(is_cheap_after)
}

pub(crate) fn are_small(parameters: &[Parameter]) -> bool {
    let bytes = parameters.iter().map(|parameter| match parameter {
        Parameter::Value(value, _) => value.heap_size(),
        Parameter::Text(text) => text.len(),
        Parameter::Null => 0,
    });
    bytes.sum::<usize>() <= MAX_INPUT_BYTES
}

fn is_cheap_after([previous, lexeme]: &[Lexeme; 2]) -> bool {
    use Keyword::{AND, ILIKE, IN, JOIN, LIKE, OR, SELECT, SIMILAR, WHERE};

    match &lexeme.token {
        Token::Word(word) => !matches!(word.keyword, SELECT | JOIN | LIKE | ILIKE | SIMILAR),
        Token::Number(..) | Token::SingleQuotedString(_) | Token::Placeholder(_) => true,
        Token::Eq | Token::Minus | Token::DoubleColon => true,
        Token::Comma | Token::Period | Token::RParen => true,
        Token::LParen => matches!(keyword(previous), Some(WHERE | AND | OR | IN)),
        Token::Mul => keyword(previous) == Some(SELECT) || previous.token == Token::Period,
        _ => false,
    }
}

fn keyword(lexeme: &Lexeme) -> Option<Keyword> {
    if let Token::Word(word) = &lexeme.token { Some(word.keyword) } else { None }
}

#[cfg(test)]
mod tests {
    fn is_cheap(text: &str) -> bool {
        crate::split(text).unwrap()[0].is_cheap()
    }

    #[test]
    fn lookups_of_common_clients_are_cheap() {
        for text in [
            "SELECT 1",
            "select * from accounts where aid = -42",
            "SELECT \"a\".* FROM public.a WHERE (a.id = $1::INTEGER) AND b IN ('x', 'y') LIMIT $2",
        ] {
            assert!(is_cheap(text), "{text}");
        }
    }

    #[test]
    fn calls_subqueries_and_costly_operators_are_not() {
        for text in [
            "SELECT repeat('x', 60000000)",
            "SELECT \"repeat\"('x', 60000000)",
            "SELECT 1e60000 * 1e60000",
            "SELECT 1.1 ^ 100000",
            "SELECT 'a' SIMILAR TO 'a{255}'",
            "SELECT 1 WHERE 1 IN (SELECT 1)",
            "SHOW TABLES",
        ] {
            assert!(!is_cheap(text), "{text}");
        }
    }
}
