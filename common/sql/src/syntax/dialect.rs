//! Configures `sqlparser`, and connects it to our grammar of expressions.

use std::any::TypeId;
use std::cell::{Cell, RefCell};

use sql_types::{Error, Location};
use sqlparser::ast;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::limits::{self, MAX_QUERY_DEPTH, PARSER_RECURSION_LIMIT};
use super::reader::Reader;
use super::syntax_error;
use super::tokens::is_any_word;

/// PostgreSQL's reserved words, which are names only if they are quoted.
#[rustfmt::skip]
pub(super) const RESERVED: &[&str] = &[
    "all", "analyse", "analyze", "and", "any", "array", "as", "asc", "asymmetric", "both", "case",
    "cast", "check", "collate", "column", "constraint", "create", "current_catalog", "current_date",
    "current_role", "current_time", "current_timestamp", "current_user", "default", "deferrable",
    "desc", "distinct", "do", "else", "end", "except", "false", "fetch", "for", "foreign", "from",
    "grant", "group", "having", "in", "initially", "intersect", "into", "lateral", "leading",
    "limit", "localtime", "localtimestamp", "not", "null", "offset", "on", "only", "or", "order",
    "placing", "primary", "references", "returning", "select", "session_user", "some", "symmetric",
    "table", "then", "to", "trailing", "true", "union", "unique", "user", "using", "variadic",
    "when", "where", "window", "with",
];

/// Words that continue a `FROM` clause. Those of other systems are included, so that
/// `a SEMI JOIN b` does not become an inner join of a relation with the alias `semi`.
#[rustfmt::skip]
const AFTER_RELATION: &[&str] = &[
    "anti", "asof", "cross", "full", "inner", "join", "left", "minus", "natural", "outer",
    "qualify", "right", "semi", "tablesample",
];

/// The dialect, and the state of one statement's parse that must outlive calls into `sqlparser`.
#[derive(Debug, Default)]
pub(super) struct Dialect {
    /// The first error of our grammar. A `ParserError` has no code, hint or location.
    failure: RefCell<Option<Error>>,
    /// The level of the tree at which the current expression starts.
    pub(super) level: Cell<usize>,
    /// The deepest level within the current expression so far.
    pub(super) deepest: Cell<usize>,
}

impl Dialect {
    pub(super) fn parser(&self, tokens: Vec<TokenWithSpan>) -> Parser<'_> {
        Parser::new(self)
            .with_recursion_limit(PARSER_RECURSION_LIMIT)
            .with_tokens_with_locations(tokens)
    }

    /// Converts an error that `sqlparser` returned.
    pub(super) fn translate(&self, error: ParserError) -> Error {
        if let Some(failure) = self.failure.take() {
            return failure;
        }
        let (ParserError::ParserError(text) | ParserError::TokenizerError(text)) = error else {
            return limits::too_complex(MAX_QUERY_DEPTH, "levels of subqueries");
        };
        let (message, location) = split_location(&text).unwrap_or((text.as_str(), None));
        let message = message
            .replacen("Expected: ", "expected ", 1)
            .replacen("found: EOF", "found the end of the statement", 1)
            .replacen("found: ", "found ", 1);
        syntax_error(format!("syntax error: {message}")).at(location)
    }

    /// Records `error`, and returns the only `ParserError` after which `sqlparser` does not
    /// backtrack.
    fn abort(&self, error: Error) -> ParserError {
        self.failure.borrow_mut().get_or_insert(error);
        ParserError::RecursionLimitExceeded
    }
}

fn split_location(text: &str) -> Option<(&str, Option<Location>)> {
    let (message, position) = text.rsplit_once(" at Line: ")?;
    let (line, column) = position.split_once(", Column: ")?;
    Some((message, Some(Location { line: line.parse().ok()?, column: column.parse().ok()? })))
}

/// Returns whether a word processor or an input method is the likely source of a character.
fn is_typographic(character: char) -> bool {
    character.is_whitespace()
        || matches!(character,
            '\u{ab}' | '\u{ad}' | '\u{b4}' | '\u{bb}' | '\u{2000}'..='\u{206f}' | '\u{2212}'
            | '\u{feff}' | '\u{ff01}'..='\u{ff0f}' | '\u{ff1a}'..='\u{ff1f}')
}

impl sqlparser::dialect::Dialect for Dialect {
    fn dialect(&self) -> TypeId {
        TypeId::of::<PostgreSqlDialect>()
    }

    fn is_delimited_identifier_start(&self, character: char) -> bool {
        character == '"'
    }

    fn is_identifier_start(&self, character: char) -> bool {
        if character.is_ascii() {
            character.is_ascii_alphabetic() || character == '_'
        } else {
            !is_typographic(character)
        }
    }

    fn is_identifier_part(&self, character: char) -> bool {
        self.is_identifier_start(character) || character.is_ascii_digit() || character == '$'
    }

    /// Parses a whole expression, which leaves no operator for `sqlparser`.
    fn parse_prefix(&self, parser: &mut Parser<'_>) -> Option<Result<ast::Expr, ParserError>> {
        Some(Reader::new(parser, self).expression().map_err(|error| self.abort(error)))
    }

    fn get_next_precedence(&self, _: &Parser<'_>) -> Option<Result<u8, ParserError>> {
        Some(Ok(0))
    }

    fn is_column_alias(&self, _: &Keyword, parser: &mut Parser<'_>) -> bool {
        !is_any_word(&parser.get_current_token().token, RESERVED)
    }

    fn is_table_alias(&self, _: &Keyword, parser: &mut Parser<'_>) -> bool {
        let token = &parser.get_current_token().token;
        !is_any_word(token, RESERVED) && !is_any_word(token, AFTER_RELATION)
    }

    fn is_table_factor(&self, keyword: &Keyword, parser: &mut Parser<'_>) -> bool {
        // `sqlparser` discards the error of a subquery in FROM, and retries it as a join. Parsing
        // the subquery again recovers that error.
        let is_query = matches!(keyword, Keyword::SELECT | Keyword::WITH | Keyword::VALUES);
        if is_query && self.failure.borrow().is_none() {
            parser.prev_token();
            let mut reader = Reader::new(parser, self);
            if let Err(error) = reader.query().and_then(|_| reader.expect_token(&Token::RParen)) {
                self.abort(error);
            }
            return false;
        }
        !is_query && !is_any_word(&parser.get_current_token().token, RESERVED)
    }

    fn supports_cte_materialization(&self) -> bool {
        true
    }

    fn supports_empty_projections(&self) -> bool {
        true
    }

    fn supports_group_by_expr(&self) -> bool {
        true
    }

    fn supports_left_associative_joins_without_parens(&self) -> bool {
        false
    }

    fn supports_nested_comments(&self) -> bool {
        true
    }

    fn supports_string_escape_constant(&self) -> bool {
        true
    }

    fn supports_string_literal_column_alias(&self, _: bool) -> bool {
        false
    }

    fn supports_string_literal_table_alias(&self, _: bool) -> bool {
        false
    }

    fn supports_table_versioning(&self) -> bool {
        true
    }

    fn supports_unicode_string_literal(&self) -> bool {
        true
    }
}
