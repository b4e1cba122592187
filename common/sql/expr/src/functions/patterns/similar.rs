//! Translation of `SIMILAR TO` patterns to regular expressions.

use sql_types::{Datum, Error, Result, SqlState};

use super::like::escape_unit;
use crate::functions::strings::Builder;

/// Returns the regular expression that PostgreSQL's `similar_to_escape` returns.
///
/// Up to two escaped double quotes divide the pattern. The part after the first is captured, and
/// the part before it matches as little as possible.
pub(super) fn to_regex(pattern: &str, escape: &str) -> Result<Datum> {
    let escape = escape_unit(escape.chars())?;
    let mut separators = ["){1,1}?(", "){1,1}(?:"].into_iter();
    let mut bracket = Bracket::default();
    let mut out = Builder::default();
    out.push_str("^(?:")?;
    let mut chars = pattern.chars();
    while let Some(next) = chars.next() {
        if Some(next) == escape {
            match chars.next() {
                Some('"') if bracket.depth == 0 => {
                    out.push_str(separators.next().ok_or_else(too_many_separators)?)?;
                }
                Some(escaped) => {
                    out.push('\\')?;
                    out.push(escaped)?;
                    bracket.position = Position::Inside;
                }
                None => {}
            }
            continue;
        }
        match next {
            '\\' => out.push_str(r"\\")?,
            _ if bracket.depth > 0 => out.push(next)?,
            '%' => out.push_str(".*")?,
            '_' => out.push('.')?,
            '(' => out.push_str("(?:")?,
            '.' | '^' | '$' => {
                out.push('\\')?;
                out.push(next)?;
            }
            _ => out.push(next)?,
        }
        bracket.advance(next);
    }
    out.push_str(")$")?;
    Ok(out.finish())
}

/// Tracks bracket expressions, within which wildcards are ordinary characters.
#[derive(Default)]
struct Bracket {
    depth: usize,
    position: Position,
}

/// A position in a bracket expression. `]` closes it only if it is not the first member.
#[derive(Clone, Copy, Default)]
enum Position {
    #[default]
    Start,
    AfterCaret,
    Inside,
}

impl Bracket {
    fn advance(&mut self, next: char) {
        match (self.depth, next, self.position) {
            (0, '[', _) => *self = Self { depth: 1, position: Position::Start },
            (0, ..) => {}
            (_, ']', Position::Inside) => self.depth -= 1,
            (_, '[', _) => *self = Self { depth: self.depth + 1, position: Position::Inside },
            (_, '^', Position::Start) => self.position = Position::AfterCaret,
            _ => self.position = Position::Inside,
        }
    }
}

fn too_many_separators() -> Error {
    let message = "SIMILAR pattern has more than two escape-double-quote separators";
    Error::new(SqlState::InvalidUseOfEscapeCharacter, message)
}
