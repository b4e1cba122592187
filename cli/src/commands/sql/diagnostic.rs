//! Formats an error with its line of SQL and a caret.

use sql_types::{Error, Location};
use unicode_width::UnicodeWidthStr;

use crate::escape;

/// The characters of a long line that are shown on each side of the caret.
const CONTEXT_CHARS: usize = 60;

/// The SQL that an error's location refers to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Source<'a> {
    pub(super) file: Option<&'a str>,
    pub(super) text: &'a str,
    /// The number of the first line of `text` in its file.
    pub(super) first_line: usize,
}

pub(super) fn render(error: &Error, source: Option<Source<'_>>) -> String {
    let mut text = error.message().to_owned();
    if let Some(value) = error.value() {
        text += &format!(": \"{}\"", escape::line(value));
    }
    if let Some(source) = source {
        text = source.annotate(&text, error.location());
    }
    if let Some(hint) = error.hint() {
        text += &format!("\nhint: {hint}");
    }
    text
}

impl Source<'_> {
    fn annotate(self, message: &str, location: Option<Location>) -> String {
        let index = match location {
            Some(location) => (location.line as usize).saturating_sub(1),
            None => self.text.lines().take_while(|line| is_blank_or_comment(line)).count(),
        };
        let number = self.first_line + index;
        let mut text = match self.file {
            Some(file) => format!("{file}:{number}: {message}"),
            None => message.to_owned(),
        };
        if let Some(location) = location
            && let Some(line) = self.text.lines().nth(index)
        {
            let (before, after) = excerpt(line, (location.column as usize).saturating_sub(1));
            let margin = " ".repeat(number.to_string().len());
            let indent = " ".repeat(before.width());
            text += &format!("\n{number} | {before}{after}\n{margin} | {indent}^");
        }
        text
    }
}

fn is_blank_or_comment(line: &str) -> bool {
    let line = line.trim_start();
    line.is_empty() || line.starts_with("--")
}

/// Returns the printable parts of `line` before and from the character at `index`.
fn excerpt(line: &str, index: usize) -> (String, String) {
    let printable = |start: usize, end: usize| {
        let part: String = line.chars().take(end).skip(start).collect();
        escape::line(&part.replace('\t', "    ")).into_owned()
    };
    let start = index.saturating_sub(CONTEXT_CHARS);
    let end = index + CONTEXT_CHARS;
    let mut before = printable(start, index);
    let mut after = printable(index, end);
    if start > 0 {
        before.insert_str(0, "...");
    }
    if line.chars().count() > end {
        after.push_str("...");
    }
    (before, after)
}

#[cfg(test)]
mod tests {
    use sql_types::SqlState;

    use super::*;

    fn error_at(line: u32, column: u32) -> Error {
        Error::new(SqlState::SyntaxError, "bad").at(Some(Location { line, column }))
    }

    #[test]
    fn caret_follows_tabs_and_wide_characters() {
        let source = Source { file: Some("q.sql"), text: "SELECT\n\t'日本', x\n", first_line: 9 };
        assert_eq!(
            render(&error_at(2, 8).with_hint("try y"), Some(source)),
            "q.sql:10: bad\n10 |     '日本', x\n   |             ^\nhint: try y"
        );
    }

    #[test]
    fn shortens_a_long_line_around_the_caret() {
        let text = format!("{0}x{0}", "a".repeat(500));
        let source = Source { file: None, text: &text, first_line: 1 };
        let rendered = render(&error_at(1, 501), Some(source));
        let lines: Vec<_> = rendered.lines().collect();
        assert_eq!(lines[1].len(), "1 | ......".len() + 2 * CONTEXT_CHARS);
        assert_eq!(lines[1].find('x'), lines[2].find('^'));
    }

    #[test]
    fn error_without_location_names_the_statement_and_escapes_the_value() {
        let source = Source { file: Some("q.sql"), text: "\n-- a\nSELECT 1", first_line: 3 };
        let error = Error::division_by_zero().with_value("a\nb");
        assert_eq!(render(&error, Some(source)), r#"q.sql:5: division by zero: "a\nb""#);
    }
}
