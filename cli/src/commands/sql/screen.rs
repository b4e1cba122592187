//! Writes a result to standard output, and a status line below it to standard error.

use std::io::{self, IsTerminal, Write};

use rustix::fs::FileType;

use crate::terminal::Terminal;
use crate::{escape, output};

/// The output of one statement. The status line is erased on drop.
#[derive(Debug)]
pub(super) struct Screen<'a> {
    terminal: &'a Terminal,
    destination: Destination,
    shows_status: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Destination {
    Terminal,
    Pipe,
    File,
}

impl<'a> Screen<'a> {
    pub(super) fn new(terminal: &'a Terminal) -> Self {
        let stdout = io::stdout();
        let file_type = rustix::fs::fstat(&stdout).map(|it| FileType::from_raw_mode(it.st_mode));
        let destination = match file_type {
            _ if stdout.is_terminal() => Destination::Terminal,
            Ok(FileType::Fifo | FileType::Socket) => Destination::Pipe,
            _ => Destination::File,
        };
        Self { terminal, destination, shows_status: terminal.is_interactive() }
    }

    pub(super) fn is_terminal(&self) -> bool {
        self.destination == Destination::Terminal
    }

    pub(super) fn show_status(&self, line: String) {
        if self.shows_status {
            self.terminal.show(vec![line]);
        }
    }

    /// Writes and clears `text`.
    ///
    /// # Errors
    /// If writing fails.
    pub(super) fn print(&mut self, text: &mut String) -> io::Result<()> {
        if text.is_empty() {
            return Ok(());
        }
        if self.destination != Destination::File {
            self.terminal.show(Vec::new());
        }
        // Erasing the status line would erase a line that the reader of the pipe has printed, or
        // the unfinished last line of a JSON array.
        if self.destination == Destination::Pipe || (self.is_terminal() && !text.ends_with('\n')) {
            self.shows_status = false;
        }
        let printable =
            if self.is_terminal() { escape::record(text) } else { text.as_str().into() };
        let mut out = output::stdout();
        out.write_all(printable.as_bytes())?;
        text.clear();
        out.flush()
    }
}

impl Drop for Screen<'_> {
    fn drop(&mut self) {
        self.terminal.show(Vec::new());
    }
}
