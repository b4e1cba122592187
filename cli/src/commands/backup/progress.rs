//! Shows what a command is waiting for.

use std::time::{Duration, Instant};

use crate::escape;
use crate::terminal::Terminal;

/// The least time between two lines in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// One live line on a terminal, which is erased on drop. Elsewhere, it logs changes.
#[derive(Debug)]
pub(super) struct Progress<'a> {
    terminal: &'a Terminal,
    last_logged: Option<(Instant, String)>,
}

impl<'a> Progress<'a> {
    pub(super) fn new(terminal: &'a Terminal) -> Self {
        Self { terminal, last_logged: None }
    }

    pub(super) fn show(&mut self, text: String) {
        if self.terminal.is_interactive() {
            return self.terminal.show(vec![escape::line(&text).into_owned()]);
        }
        let is_due =
            |(time, last): &(Instant, String)| time.elapsed() >= LOG_INTERVAL && *last != text;
        if self.last_logged.as_ref().is_none_or(is_due) {
            self.terminal.line(&text);
            self.last_logged = Some((Instant::now(), text));
        }
    }
}

impl Drop for Progress<'_> {
    fn drop(&mut self) {
        self.terminal.show(Vec::new());
    }
}
