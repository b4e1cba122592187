//! Selects the queries that a session first tries to run in its caller's task.
//!
//! Passing a key lookup to another thread costs more than running it. So a query that can only be
//! cheap is tried inline, where it must not wait and has small limits. If that fails for any reason,
//! the query runs again on a thread of the engine. It has returned nothing yet, and changes nothing.

use sql::Parameter;
use sql_types::Datum;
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
    text.len() <= MAX_INPUT_BYTES
        && lexemes.array_windows().all(is_cheap_after)
        && sql::is_shallow(lexemes.iter().map(|lexeme| &lexeme.token))
        && !lists_relations(lexemes)
}

pub(crate) fn are_small(parameters: &[Parameter]) -> bool {
    let bytes = parameters.iter().map(|parameter| match parameter {
        Parameter::Value(Datum::Text(text), _) => is_plain(text).then_some(text.len()),
        Parameter::Value(Datum::Char(_) | Datum::Array(_) | Datum::Jsonb(_), _) => None,
        Parameter::Value(value, _) => Some(value.heap_size()),
        Parameter::Text(text) => is_plain(text).then_some(text.len()),
        Parameter::Null => Some(0),
    });
    bytes.sum::<Option<usize>>().is_some_and(|bytes| bytes <= MAX_INPUT_BYTES)
}

/// Returns whether no type reads a literal as a value that is much larger than its text. `1e99999`
/// has 100,000 digits, and an array, a record or a JSON document can contain it.
fn is_plain(literal: &str) -> bool {
    let mut letters = literal.chars().filter(char::is_ascii_alphabetic).peekable();
    let has_exponent = letters.peek().is_some() && letters.all(|it| matches!(it, 'e' | 'E'));
    !has_exponent && !literal.contains(['{', '[', '('])
}

/// Returns whether commas in the `FROM` clause join relations.
fn lists_relations(lexemes: &[Lexeme]) -> bool {
    let rest = lexemes.iter().skip_while(|lexeme| keyword(lexeme) != Some(Keyword::FROM));
    let mut clause = rest.take_while(|lexeme| keyword(lexeme) != Some(Keyword::WHERE));
    clause.any(|lexeme| lexeme.token == Token::Comma)
}

fn is_cheap_after([previous, lexeme]: &[Lexeme; 2]) -> bool {
    use Keyword::{ILIKE, LIKE, SELECT, SIMILAR};

    match &lexeme.token {
        Token::Word(word) => !matches!(word.keyword, LIKE | ILIKE | SIMILAR),
        Token::Number(literal, _) | Token::SingleQuotedString(literal) => is_plain(literal),
        Token::Placeholder(_) | Token::Eq | Token::Minus | Token::DoubleColon => true,
        Token::Comma | Token::Period | Token::LParen | Token::RParen => true,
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
            "SELECT a, b FROM t WHERE id = '550e8400-e29b-41d4-a716-446655440000'",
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
            "SELECT 2 * 3",
            "SELECT 1e131071",
            "SELECT ' -1E+131071'::numeric",
            "SELECT '[1e131071]'::jsonb",
            "SELECT * FROM a, b WHERE a.id = 1",
            "SELECT 1 UNION TABLE a",
            "SELECT 1 WHERE (a = 1) AND (b = 2) AND (c = 3)",
            "SELECT 1.1 ^ 100000",
            "SELECT 'a' SIMILAR TO 'a{255}'",
            "SELECT 1 WHERE 1 IN (SELECT 1)",
            "SHOW TABLES",
        ] {
            assert!(!is_cheap(text), "{text}");
        }
    }
}
