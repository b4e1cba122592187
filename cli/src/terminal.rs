//! Sole writer of standard error. On a terminal, a live status area stays below the scrolling
//! output.

use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, PoisonError};

use crate::escape;

/// Fallback if the terminal does not report its size.
const DEFAULT_COLUMNS: usize = 100;
const DEFAULT_ROWS: usize = 24;

/// Handle to the terminal; clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Terminal {
    inner: Arc<Mutex<Inner>>,
    is_tty: bool,
}

#[derive(Debug)]
struct Inner {
    /// Lines of the live area that are on the screen.
    visible_lines: usize,
    live: Vec<String>,
}

impl Terminal {
    pub(crate) fn new() -> Self {
        let is_tty = io::stderr().is_terminal()
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        Self { inner: Arc::new(Mutex::new(Inner { visible_lines: 0, live: Vec::new() })), is_tty }
    }

    /// Returns whether standard error is a terminal.
    pub(crate) fn is_interactive(&self) -> bool {
        self.is_tty
    }

    /// Prints a permanent line.
    pub(crate) fn line(&self, text: &str) {
        self.write(&escape::lines(text));
    }

    /// Prints a log event, preserving its colours.
    pub(crate) fn log(&self, text: &str) {
        self.write(&escape::log(text));
    }

    /// Prints `error: …`, in red if colour is enabled.
    pub(crate) fn error(&self, text: &str) {
        let label = if self.is_tty { "\x1b[1;31merror:\x1b[0m" } else { "error:" };
        self.write(&format!("{label} {}", escape::lines(text)));
    }

    /// Prints `warning: …`.
    pub(crate) fn warning(&self, text: &str) {
        self.line(&format!("warning: {text}"));
    }

    /// Replaces the live area, on a terminal only. Untrusted text in `lines` must already be
    /// escaped.
    pub(crate) fn show(&self, lines: Vec<String>) {
        if !self.is_tty {
            return;
        }
        let mut inner = self.lock();
        if inner.live != lines {
            inner.live = lines;
            inner.draw("");
        }
    }

    /// Leaves the live area on the screen as ordinary lines.
    pub(crate) fn release(&self) {
        let mut inner = self.lock();
        inner.live.clear();
        inner.visible_lines = 0;
    }

    fn write(&self, text: &str) {
        self.lock().draw(&format!("{text}\n"));
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    /// Erases the live area, writes `permanent` and redraws, in one write to avoid flicker. Write
    /// errors are ignored because there is nowhere to report them.
    fn draw(&mut self, permanent: &str) {
        let mut out = String::new();
        if self.visible_lines > 0 {
            out.push_str(&format!("\x1b[{}A\r\x1b[J", self.visible_lines));
        }
        out.push_str(permanent);
        let (width, height) = size();
        let lines = fit(&self.live, height.saturating_sub(1));
        for line in &lines {
            out.push_str(&clip(line, width));
            out.push_str("\x1b[0m\n");
        }
        self.visible_lines = lines.len();
        let _ = io::stderr().lock().write_all(out.as_bytes());
    }
}

fn size() -> (usize, usize) {
    let size = rustix::termios::tcgetwinsize(io::stderr()).ok();
    let or_default = |cells: Option<u16>, default| match cells {
        Some(cells) if cells > 0 => usize::from(cells),
        _ => default,
    };
    (
        or_default(size.as_ref().map(|size| size.ws_col), DEFAULT_COLUMNS),
        or_default(size.as_ref().map(|size| size.ws_row), DEFAULT_ROWS),
    )
}

/// Limits `lines` to `rows`, because lines that scroll off the screen cannot be erased.
fn fit(lines: &[String], rows: usize) -> Vec<String> {
    if lines.len() <= rows {
        return lines.to_vec();
    }
    let visible_lines = rows.saturating_sub(1);
    let mut truncated = lines[..visible_lines].to_vec();
    truncated.push(format!("… and {} more", lines.len() - visible_lines));
    truncated
}

/// Truncates `line` to `width` visible characters. Wrapping would break the erase count.
fn clip(line: &str, width: usize) -> String {
    let mut out = String::with_capacity(line.len());
    let mut visible = 0;
    let mut in_escape = false;
    for c in line.chars() {
        if in_escape {
            in_escape = !c.is_ascii_alphabetic();
        } else if c == '\x1b' {
            in_escape = true;
        } else if visible + 1 >= width {
            out.push('…');
            break;
        } else {
            visible += 1;
        }
        out.push(c);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncates_live_area_to_screen_height() {
        let lines: Vec<String> = ["a", "b", "c"].map(str::to_owned).into();
        assert_eq!(fit(&lines, 3), lines);
        assert_eq!(fit(&lines, 2), ["a", "… and 2 more"]);
    }

    #[test]
    fn clipping_counts_only_visible_characters() {
        assert_eq!(clip("\x1b[1mabcdef\x1b[0m", 10), "\x1b[1mabcdef\x1b[0m");
        assert_eq!(clip("\x1b[1mabcdef", 4), "\x1b[1mabc…");
    }
}
