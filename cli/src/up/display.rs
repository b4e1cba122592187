//! Status display: a live table on a terminal, otherwise one line per change.

use std::collections::{BTreeMap, BTreeSet};

use super::object::ObjectKey;
use super::status::{State, Status};
use crate::escape;
use crate::terminal::Terminal;

const BOLD: &str = "\x1b[1m";
const DIM: &str = "\x1b[2m";
const GREEN: &str = "\x1b[32m";
const YELLOW: &str = "\x1b[33m";
const RED: &str = "\x1b[31m";
const RESET: &str = "\x1b[0m";
/// Number of objects from which the table is sorted by state.
const SORT_THRESHOLD: usize = 20;

/// Tracks previous output so that only changes are printed.
#[derive(Debug)]
pub(crate) struct Display {
    terminal: Terminal,
    header: String,
    displayed: BTreeMap<ObjectKey, Status>,
    printed_errors: BTreeSet<String>,
    printed_notes: BTreeSet<String>,
    all_ready: bool,
}

impl Display {
    pub(crate) fn new(terminal: Terminal) -> Self {
        Self {
            terminal,
            header: String::new(),
            displayed: BTreeMap::new(),
            printed_errors: BTreeSet::new(),
            printed_notes: BTreeSet::new(),
            all_ready: false,
        }
    }

    /// Prints the platform's addresses and data directory.
    pub(crate) fn platform(&mut self, kafka: &str, connect: &str, data: &str) {
        let header = format!("Kafka {kafka}   Connect {connect}   data in {data}");
        if header != self.header {
            self.terminal.line(&header);
            self.header = header;
        }
    }

    /// Returns the statuses of the last update.
    pub(crate) fn statuses(&self) -> &BTreeMap<ObjectKey, Status> {
        &self.displayed
    }

    /// Prints a note once.
    pub(crate) fn note(&mut self, text: &str) {
        if self.printed_notes.insert(text.to_owned()) {
            self.terminal.line(text);
        }
    }

    /// Reports the removal of an object, even if it was never displayed.
    pub(crate) fn report_removal(&mut self, key: &ObjectKey) {
        self.displayed.remove(key);
        self.terminal.line(&format!("{key} removed"));
    }

    /// Prints each error of an unidentified document once.
    pub(crate) fn report_errors(&mut self, errors: impl IntoIterator<Item = String>) {
        let current: BTreeSet<String> = errors.into_iter().collect();
        for error in current.difference(&self.printed_errors) {
            self.terminal.error(error);
        }
        self.printed_errors = current;
    }

    /// Updates the statuses. An object without one keeps its last status if a file `may_declare`
    /// it.
    pub(crate) fn update(
        &mut self,
        statuses: &BTreeMap<ObjectKey, Status>,
        may_declare: impl Fn(&ObjectKey) -> bool,
    ) {
        for (key, status) in statuses {
            let previous = self.displayed.get(key);
            match &status.state {
                State::Stalled(error) if previous.map(|b| &b.state) != Some(&status.state) => {
                    self.terminal.error(&error.to_string());
                }
                _ => {}
            }
            if !self.terminal.is_interactive() && has_changed(previous, status) {
                self.terminal.line(&status_line(key, status));
            }
        }
        for key in update_displayed(&mut self.displayed, statuses, may_declare) {
            if !self.terminal.is_interactive() {
                self.terminal.line(&format!("{key} removed"));
            }
        }
        self.terminal.show(table(&self.displayed));
        self.report_all_ready();
    }

    fn report_all_ready(&mut self) {
        let statuses = &self.displayed;
        let all_ready = !statuses.is_empty() && statuses.values().all(Status::is_ready);
        if all_ready && !self.all_ready && !self.terminal.is_interactive() {
            self.terminal.line(&format!(
                "all {} ready",
                super::status::count(statuses.len() as u64, "object")
            ));
        }
        self.all_ready = all_ready;
    }

    /// Prints the final message below the table.
    pub(crate) fn finish(&mut self, text: &str) {
        if !self.terminal.is_interactive() {
            for (key, status) in &self.displayed {
                self.terminal.line(&status_line(key, status));
            }
        }
        self.terminal.release();
        self.terminal.line(text);
    }
}

/// Updates the displayed statuses and returns the removed objects.
fn update_displayed(
    displayed: &mut BTreeMap<ObjectKey, Status>,
    statuses: &BTreeMap<ObjectKey, Status>,
    may_declare: impl Fn(&ObjectKey) -> bool,
) -> Vec<ObjectKey> {
    let is_removed = |key: &ObjectKey| !statuses.contains_key(key) && !may_declare(key);
    let removed_keys: Vec<ObjectKey> =
        displayed.keys().filter(|key| is_removed(key)).cloned().collect();
    displayed.retain(|key, _| !removed_keys.contains(key));
    displayed.extend(statuses.iter().map(|(key, status)| (key.clone(), status.clone())));
    removed_keys
}

/// Returns whether the state or activity changed. Counters change too often to log.
fn has_changed(previous: Option<&Status>, current: &Status) -> bool {
    match previous {
        None => true,
        Some(previous) if previous.state != current.state => true,
        // Notes contain no counters.
        Some(previous) if current.note.is_some() && previous.note != current.note => true,
        Some(previous) => current.state == State::Reconciling && previous.detail != current.detail,
    }
}

fn status_line(key: &ObjectKey, status: &Status) -> String {
    match &status.state {
        // The error was already printed.
        State::Stalled(error) => format!("{key} {}: see {}", status.state.as_str(), error.location),
        _ => format!("{key} {}: {}", status.state.as_str(), status.detail),
    }
}

fn table(statuses: &BTreeMap<ObjectKey, Status>) -> Vec<String> {
    let name_width = statuses.keys().map(|key| key.to_string().chars().count()).max().unwrap_or(0);
    let row = |(key, status): (&ObjectKey, &Status)| {
        let (colour, mark) = match status.state {
            State::Ready => (GREEN, "●"),
            State::Reconciling => (YELLOW, "◌"),
            State::Stalled(_) => (RED, "✗"),
        };
        let name = escape::line(&key.to_string()).into_owned();
        let word = status.state.as_str();
        let detail = escape::line(status.detail.lines().next().unwrap_or_default());
        format!(
            "{colour}{mark}{RESET} {BOLD}{name:name_width$}{RESET}  {colour}{word:11}{RESET}  {DIM}{detail}{RESET}"
        )
    };
    // If the table does not fit the screen, objects that need attention must stay visible.
    let mut rows: Vec<_> = statuses.iter().collect();
    if rows.len() > SORT_THRESHOLD {
        rows.sort_by_key(|(_, status)| match status.state {
            State::Stalled(_) => 0,
            State::Reconciling => 1,
            State::Ready => 2,
        });
    }
    rows.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::up::object::Kind;

    #[test]
    fn counter_changes_are_not_logged_without_terminal() {
        let ready = |detail: &str| Status::ready(detail);
        assert!(has_changed(None, &ready("1 record")));
        assert!(!has_changed(Some(&ready("1 record")), &ready("2 records")));
        assert!(has_changed(Some(&Status::reconciling("starting")), &ready("1 record")));
        assert!(has_changed(
            Some(&Status::reconciling("waiting for Topic/a")),
            &Status::reconciling("starting")
        ));
    }

    #[test]
    fn removes_only_objects_that_no_file_may_declare() {
        let key = |name: &str| ObjectKey::new(Kind::Topic, name);
        let status = || Status::ready("1 record");
        let mut displayed: BTreeMap<_, _> =
            ["a", "b", "c"].map(|name| (key(name), status())).into();
        let now = [(key("a"), Status::ready("2 records")), (key("d"), status())].into();
        assert_eq!(update_displayed(&mut displayed, &now, |found| *found == key("b")), [key("c")]);
        assert_eq!(displayed.into_keys().collect::<Vec<_>>(), ["a", "b", "d"].map(key));
    }

    #[test]
    fn renders_each_row_on_one_line() {
        let statuses = [
            (ObjectKey::new(Kind::Topic, "lines"), Status::ready("3 records, 1 partition")),
            (
                ObjectKey::new(Kind::StreamsApp, "word-count"),
                Status::reconciling("first\u{7}\nsecond"),
            ),
        ];
        let rows = table(&statuses.into());
        let bare: Vec<String> = rows.iter().map(|row| strip(row)).collect();
        assert_eq!(
            bare,
            [
                "● Topic/lines            Ready        3 records, 1 partition",
                "◌ StreamsApp/word-count  Reconciling  first\\u{7}"
            ]
        );
    }

    #[test]
    fn note_is_logged_once_without_terminal() {
        let with_note =
            |note: &str| Status { note: Some(note.into()), ..Status::ready("1 record") };
        assert!(has_changed(
            Some(&Status::ready("1 record")),
            &with_note("read again from its start")
        ));
        assert!(!has_changed(Some(&with_note("read again")), &with_note("read again")));
        assert!(!has_changed(Some(&with_note("read again")), &Status::ready("2 records")));
    }

    fn strip(line: &str) -> String {
        let mut out = String::new();
        let mut in_escape = false;
        for c in line.chars() {
            match c {
                '\x1b' => in_escape = true,
                _ if in_escape => in_escape = !c.is_ascii_alphabetic(),
                _ => out.push(c),
            }
        }
        out
    }
}
