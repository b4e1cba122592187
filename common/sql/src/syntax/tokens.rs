//! Splits text into the tokens of statements, by PostgreSQL's lexical rules.
//!
//! The result has no white space or comments. Each string is a `SingleQuotedString`, each operator
//! but `*` is a `CustomBinaryOperator`, and each statement ends with an `EOF` that has a location.

use sql_types::{Error, Result, SqlState};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Tokenizer};

use super::dialect::Dialect;
use super::limits::{self, MAX_NAME_BYTES, MAX_TEXT_BYTES, MAX_TOKENS};
use super::{start, syntax_error};

const OPERATOR_CHARACTERS: &str = "+-*/<>=~!@#%^&|?";

/// An operator can end with `+` or `-` only if it contains one of these.
const NONSTANDARD_OPERATOR_CHARACTERS: &str = "~!@#%^&|?";

/// Words that start syntax of other systems in `sqlparser`, and are ordinary names in our queries.
const FOREIGN_KEYWORDS: [Keyword; 12] = [
    Keyword::AT,
    Keyword::BEFORE,
    Keyword::CHANGES,
    Keyword::DELETE,
    Keyword::GLOBAL,
    Keyword::INSERT,
    Keyword::MERGE,
    Keyword::PIVOT,
    Keyword::SAMPLE,
    Keyword::TOP,
    Keyword::UNPIVOT,
    Keyword::UPDATE,
];

/// Returns the tokens of each statement that is not empty.
pub(super) fn statements(text: &str) -> Result<Vec<Vec<TokenWithSpan>>> {
    let tokens = regroup_operators(tokenize(text)?);
    if tokens.len() > MAX_TOKENS {
        return Err(too_large(MAX_TOKENS, "tokens"));
    }
    let mut statements = Vec::new();
    for statement in tokens.split(|token| token.token == Token::SemiColon) {
        let Some(last) = statement.last() else { continue };
        reject_unsupported_clauses(statement)?;
        limits::check_chains(statement)?;
        let mut statement = unwrap_time_windows(statement);
        statement.push(TokenWithSpan::new(Token::EOF, Span::new(last.span.end, last.span.end)));
        statements.push(statement);
    }
    Ok(statements)
}

/// Returns whether a token is the unquoted word `expected`, in any case.
pub(super) fn is_word(token: &Token, expected: &str) -> bool {
    matches!(token, Token::Word(word)
        if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(expected))
}

pub(super) fn is_any_word(token: &Token, expected: &[&str]) -> bool {
    expected.iter().any(|word| is_word(token, word))
}

fn too_large(limit: usize, unit: &str) -> Error {
    Error::new(SqlState::ProgramLimitExceeded, format!("SQL text has more than {limit} {unit}"))
        .with_hint("move long lists of values to a table")
}

fn tokenize(text: &str) -> Result<Vec<TokenWithSpan>> {
    if text.len() > MAX_TEXT_BYTES {
        return Err(too_large(MAX_TEXT_BYTES, "bytes"));
    }
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut raw = Vec::new();
    let outcome =
        Tokenizer::new(&Dialect::default(), text).tokenize_with_location_into_buf(&mut raw);
    // A stray character can be the cause of the tokenizer's error, so it is reported first.
    let mut tokens = Vec::new();
    for TokenWithSpan { token, span } in raw {
        if !matches!(token, Token::Whitespace(_)) {
            let pushed = normalize(token).and_then(|token| push(&mut tokens, token, span));
            pushed.map_err(|error| error.at(start(span)))?;
        }
    }
    outcome.map_err(|error| {
        let location = start(Span::new(error.location, error.location));
        syntax_error(format!("syntax error: {}", error.message.to_lowercase())).at(location)
    })?;
    Ok(tokens)
}

fn normalize(token: Token) -> Result<Token> {
    match token {
        Token::SingleQuotedString(text)
        | Token::EscapedStringLiteral(text)
        | Token::UnicodeStringLiteral(text) => string(text),
        Token::DollarQuotedString(quoted) => string(quoted.value),
        Token::HexStringLiteral(_)
        | Token::SingleQuotedByteStringLiteral(_)
        | Token::DoubleQuotedByteStringLiteral(_) => Err(Error::unsupported(
            "a bit string or hexadecimal literal",
            r"write a decimal number, or bytes as '\x1f'::bytea",
        )),
        Token::NationalStringLiteral(_) => {
            Err(Error::unsupported("a national character literal", "remove the prefix N"))
        }
        Token::Number(_, true) => Err(trailing_junk()),
        Token::Char(character) => Err(stray_character(character)),
        Token::Word(word) if word.value.is_empty() || word.value.contains('\0') => {
            Err(syntax_error("a quoted name must not be empty or contain a NUL character")
                .with_hint("text is written in single quotes"))
        }
        Token::Word(word) if word.value.len() > MAX_NAME_BYTES => {
            let message = format!("name is longer than {MAX_NAME_BYTES} bytes");
            Err(Error::new(SqlState::NameTooLong, message))
        }
        other => Ok(other),
    }
}

fn string(text: String) -> Result<Token> {
    if text.contains('\0') {
        let message = "text cannot contain a NUL character";
        return Err(Error::new(SqlState::CharacterNotInRepertoire, message));
    }
    Ok(Token::SingleQuotedString(text))
}

/// Appends a token. A string that follows another on a later line continues it.
fn push(tokens: &mut Vec<TokenWithSpan>, mut token: Token, span: Span) -> Result<()> {
    // `FOR UPDATE` keeps its keyword, so that the binder can reject the clause by name.
    if let Token::Word(word) = &mut token
        && FOREIGN_KEYWORDS.contains(&word.keyword)
        && !tokens.last().is_some_and(|last| is_word(&last.token, "for"))
    {
        word.keyword = Keyword::NoKeyword;
    }
    if let Some(last) = tokens.last_mut() {
        match (&mut last.token, &token) {
            (Token::Number(..), Token::Word(word))
                if last.span.end == span.start && word.quote_style.is_none() =>
            {
                return Err(trailing_junk());
            }
            (Token::SingleQuotedString(text), Token::SingleQuotedString(rest))
                if last.span.end.line < span.start.line =>
            {
                text.push_str(rest);
                last.span.end = span.end;
                return Ok(());
            }
            _ => {}
        }
    }
    tokens.push(TokenWithSpan::new(token, span));
    Ok(())
}

fn trailing_junk() -> Error {
    syntax_error("trailing junk after numeric literal")
}

fn stray_character(character: char) -> Error {
    let hint = match character {
        '\u{2018}'..='\u{201b}' | '\u{b4}' => "replace the typographic quote with '",
        '\u{201c}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => "replace the typographic quote with \"",
        '\u{2010}'..='\u{2015}' | '\u{2212}' => "replace the dash with -",
        '`' => "quote names with \"",
        _ => "remove or retype it",
    };
    let code = u32::from(character);
    syntax_error(format!("unexpected character {character:?} (U+{code:04X})")).with_hint(hint)
}

/// Joins adjacent operator characters, and splits them again as PostgreSQL does: `a<-1` is
/// `a < -1`, but `?|` is one operator.
fn regroup_operators(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let mut result = Vec::with_capacity(tokens.len());
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        let Some(mut run) = operator_text(&token.token) else {
            result.push(token);
            continue;
        };
        let mut span = token.span;
        while let Some(next) = tokens.peek()
            && next.span.start == span.end
            && let Some(text) = operator_text(&next.token)
        {
            run.push_str(&text);
            span.end = next.span.end;
            tokens.next();
        }
        let is_standard = !run.contains(|c: char| NONSTANDARD_OPERATOR_CHARACTERS.contains(c));
        let first = if is_standard { run.trim_end_matches(['+', '-']) } else { run.as_str() };
        let signs = run.chars().skip(first.len()).map(String::from);
        for symbol in std::iter::once(first.to_owned()).chain(signs) {
            let width = symbol.len() as u64;
            match symbol.as_str() {
                "" => {}
                "*" => result.push(TokenWithSpan::new(Token::Mul, span)),
                "=>" => result.push(TokenWithSpan::new(Token::RArrow, span)),
                _ => result.push(TokenWithSpan::new(Token::CustomBinaryOperator(symbol), span)),
            }
            span.start.column += width;
        }
    }
    result
}

fn operator_text(token: &Token) -> Option<String> {
    if matches!(token, Token::Word(_) | Token::Number(..) | Token::SingleQuotedString(_)) {
        return None;
    }
    Some(token.to_string()).filter(|text| text.chars().all(|c| OPERATOR_CHARACTERS.contains(c)))
}

/// Names the clauses for which `sqlparser` would only report a syntax error.
fn reject_unsupported_clauses(tokens: &[TokenWithSpan]) -> Result<()> {
    for [first, second] in tokens.array_windows() {
        let before = &first.token;
        let after = &second.token;
        let error = if is_word(before, "match_recognize") && *after == Token::LParen {
            Error::unsupported("MATCH_RECOGNIZE", "use lag() or a join of the relation with itself")
        } else if is_any_word(before, &["preceding", "following", "row"])
            && is_word(after, "exclude")
        {
            Error::unsupported("EXCLUDE in a window frame", "use one frame on each side of the row")
        } else {
            continue;
        };
        return Err(error.at(start(first.span)));
    }
    for [window, kind, open] in tokens.array_windows() {
        if is_word(&window.token, "window")
            && is_any_word(&kind.token, &["tumbling", "hopping", "session"])
            && open.token == Token::LParen
        {
            let alternative = "write FROM TUMBLE(relation, column, INTERVAL '1 minute'), HOP(..) \
                               or SESSION(..), and GROUP BY window_start";
            let error = Error::unsupported("ksqlDB's WINDOW clause", alternative);
            return Err(error.at(start(window.span)));
        }
    }
    Ok(())
}

/// Turns Flink's `TABLE(TUMBLE(..))` into `TUMBLE(..)`.
fn unwrap_time_windows(mut tokens: &[TokenWithSpan]) -> Vec<TokenWithSpan> {
    let mut result = Vec::with_capacity(tokens.len());
    // Whether each open parenthesis was removed.
    let mut removed = Vec::new();
    while let Some((token, rest)) = tokens.split_first() {
        tokens = rest;
        if let [open, function, arguments, ..] = rest
            && is_word(&token.token, "table")
            && open.token == Token::LParen
            && is_any_word(&function.token, &["tumble", "hop", "session"])
            && arguments.token == Token::LParen
        {
            removed.push(true);
            tokens = &rest[1..];
            continue;
        }
        if token.token == Token::LParen {
            removed.push(false);
        } else if token.token == Token::RParen && removed.pop() == Some(true) {
            continue;
        }
        result.push(token.clone());
    }
    result
}
