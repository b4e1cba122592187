//! Groups lines of input into SQL and backslash commands, as psql does.

use std::mem;

use sql_session::is_complete;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// Whole lines with one or more statements. `first_line` counts from 1.
    Sql { text: String, first_line: usize },
    /// A line that starts with a backslash.
    Command(String),
}

#[derive(Debug, Default)]
pub(super) struct Splitter {
    /// The lines since the last complete statement.
    pending: String,
    /// The number of lines before `pending`.
    preceding_lines: usize,
}

impl Splitter {
    /// Adds lines, and returns the requests that they complete.
    pub(super) fn push(&mut self, lines: &str) -> Vec<Request> {
        lines.split('\n').filter_map(|line| self.push_line(line)).collect()
    }

    /// Returns the statement that has no semicolon yet.
    pub(super) fn pending(&self) -> &str {
        self.pending.trim()
    }

    /// Returns the last statement, which needs no semicolon.
    pub(super) fn finish(mut self) -> Option<Request> {
        (!self.pending().is_empty()).then(|| self.take())
    }

    fn push_line(&mut self, line: &str) -> Option<Request> {
        if line.trim_start().starts_with('\\') && !self.is_in_quotes_or_comment() {
            // The empty line keeps the numbers of the following ones.
            self.pending.push('\n');
            return Some(Request::Command(line.trim().to_owned()));
        }
        self.pending.push_str(line);
        self.pending.push('\n');
        let may_end = line.contains(';') || line.contains("*/");
        (may_end && is_complete(&self.pending)).then(|| self.take())
    }

    fn is_in_quotes_or_comment(&self) -> bool {
        !is_complete(&format!("{};", self.pending))
    }

    fn take(&mut self) -> Request {
        let text = mem::take(&mut self.pending);
        let first_line = self.preceding_lines + 1;
        self.preceding_lines += text.lines().count();
        Request::Sql { text, first_line }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sql(text: &str, first_line: usize) -> Request {
        Request::Sql { text: text.to_owned(), first_line }
    }

    fn split(text: &str) -> Vec<Request> {
        let mut splitter = Splitter::default();
        let mut requests = splitter.push(text);
        requests.extend(splitter.finish());
        requests
    }

    #[test]
    fn numbers_lines_across_statements_and_commands() {
        assert_eq!(
            split("SELECT\n1; -- one\n \\x on\nSELECT 2"),
            [
                sql("SELECT\n1; -- one\n", 1),
                Request::Command("\\x on".to_owned()),
                sql("\nSELECT 2\n", 3)
            ]
        );
    }

    #[test]
    fn ignores_backslashes_and_semicolons_in_quotes_and_comments() {
        for text in
            ["SELECT 'a;\n\\q\n';\n", "/* a;\n\\q\n*/ SELECT 1;\n", "SELECT $$;\n\\q\n$$;\n"]
        {
            assert_eq!(split(text), [sql(text, 1)]);
        }
    }

    #[test]
    fn keeps_every_line_of_random_input() {
        const PARTS: [&str; 11] = ["a", "ž", ";", "\n", "'", "\"", "--", "/*", "*/", "$$", "\\"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let text: String = (0..12).filter_map(|_| rng.choice(PARTS)).collect();
            let mut lines: Vec<&str> = text.lines().collect();
            for request in split(&text) {
                match request {
                    Request::Command(command) => {
                        *lines.iter_mut().rfind(|line| **line == command).unwrap() = "";
                    }
                    Request::Sql { text: sql, first_line } => {
                        for (index, line) in sql.lines().enumerate().filter(|it| !it.1.is_empty()) {
                            assert_eq!(text.lines().nth(first_line - 1 + index), Some(line));
                            *lines.iter_mut().find(|other| **other == line).unwrap() = "";
                        }
                    }
                }
            }
            assert_eq!(lines.concat(), "", "{text:?}");
        }
    }
}
