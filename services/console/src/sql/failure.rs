//! The error of a query, as the page shows it.

use serde::Serialize;
use sql_types::{Location, SqlState};

use crate::Error;

/// The number of characters that an excerpt shows on each side of the position.
const CONTEXT_CHARS: usize = 60;

/// The view of `failure.html`. It can contain a record's data, so it must not be logged.
#[derive(Serialize)]
pub(super) struct Failure(Box<Details>);

#[derive(Default, Serialize)]
struct Details {
    title: &'static str,
    message: String,
    hint: Option<String>,
    value: Option<String>,
    excerpt: Option<Excerpt>,
    /// Whether the query would continue if it skipped undecodable records.
    is_undecodable: bool,
}

impl Failure {
    /// Describes an error whose location refers to `text`.
    pub(super) fn in_text(error: &sql_types::Error, text: &str) -> Self {
        Self(Box::new(Details {
            title: match error.state() {
                SqlState::InsufficientPrivilege => "Permission denied",
                _ => "The query failed",
            },
            message: error.message().to_owned(),
            hint: error.hint().map(str::to_owned),
            value: error.value().map(str::to_owned),
            excerpt: error.location().and_then(|location| Excerpt::new(text, location)),
            is_undecodable: error.state() == SqlState::DataCorrupted,
        }))
    }
}

impl From<Error> for Failure {
    fn from(Error { title, message, remedy, .. }: Error) -> Self {
        Self(Box::new(Details { title, message, hint: remedy, ..Details::default() }))
    }
}

/// The part of a line around an error's position.
#[derive(Serialize)]
struct Excerpt {
    line: u32,
    column: u32,
    before: String,
    /// The word or the character at the position. It is empty at the end of the line.
    token: String,
    after: String,
}

impl Excerpt {
    fn new(text: &str, Location { line, column }: Location) -> Option<Self> {
        let chars = Vec::from_iter(text.split('\n').nth(line.checked_sub(1)? as usize)?.chars());
        let start = chars.len().min(column.checked_sub(1)? as usize);
        let first = start.saturating_sub(CONTEXT_CHARS);
        let last = chars.len().min(start + CONTEXT_CHARS);
        let word = chars[start..last].iter().take_while(|it| it.is_alphanumeric() || **it == '_');
        let end = last.min(start + word.count().max(1));
        let ellipsis = |is_cut: bool| if is_cut { "…" } else { "" };
        Some(Self {
            line,
            column,
            before: format!("{}{}", ellipsis(first > 0), String::from_iter(&chars[first..start])),
            token: String::from_iter(&chars[start..end]),
            after: String::from_iter(&chars[end..last]) + ellipsis(last < chars.len()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked(text: &str, line: u32, column: u32) -> Option<String> {
        let Excerpt { before, token, after, .. } = Excerpt::new(text, Location { line, column })?;
        Some(format!("{before}[{token}]{after}"))
    }

    #[test]
    fn marks_the_token_at_the_position() {
        let text = "SELECT\n'é', čas_2 + 1";
        assert_eq!(marked(text, 2, 6).unwrap(), "'é', [čas_2] + 1");
        assert_eq!(marked(text, 2, 12).unwrap(), "'é', čas_2 [+] 1");
        assert_eq!(marked(text, 1, 99).unwrap(), "SELECT[]");
        assert_eq!(
            [marked(text, 3, 1), marked(text, 0, 1), marked(text, 1, 0)],
            [None, None, None]
        );
    }

    #[test]
    fn shortens_a_long_line() {
        let [before, after] = [CONTEXT_CHARS, CONTEXT_CHARS - 1].map(|count| "+".repeat(count));
        assert_eq!(marked(&"+".repeat(1000), 1, 500).unwrap(), format!("…{before}[+]{after}…"));
    }
}
