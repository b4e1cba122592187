//! Output of a preview, for users and scripts.

use std::io::{self, Write};

use super::Outcome;
use crate::escape;

/// Outcomes of all objects.
#[derive(Debug, Default)]
pub(crate) struct Report {
    objects: Vec<(String, Outcome)>,
}

impl Report {
    pub(crate) fn add(&mut self, name: String, outcome: Outcome) {
        self.objects.push((name, outcome));
    }

    /// Adds the error of a document that does not identify an object.
    pub(crate) fn add_unidentified(&mut self, error: String) {
        self.objects.push(("a document".to_owned(), Outcome::Rejected(error)));
    }

    fn count(&self, predicate: impl Fn(&Outcome) -> bool) -> usize {
        self.objects.iter().filter(|(_, outcome)| predicate(outcome)).count()
    }

    pub(crate) fn is_rejected(&self) -> bool {
        self.count(|outcome| matches!(outcome, Outcome::Rejected(_))) > 0
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.count(|outcome| matches!(outcome, Outcome::Create(_) | Outcome::Change(_))) > 0
    }

    /// Writes the report: `+` created, `~` changed, `!` rejected, `?` not compared.
    pub(crate) fn write(&self, out: &mut impl Write) -> io::Result<()> {
        for (name, outcome) in &self.objects {
            let name = escape::line(name);
            match outcome {
                Outcome::Unchanged => {}
                Outcome::Create(lines) => block(out, '+', &name, lines)?,
                Outcome::Change(lines) => block(out, '~', &name, lines)?,
                Outcome::Rejected(reason) => block(out, '!', &name, std::slice::from_ref(reason))?,
                Outcome::NotCompared(reason) => {
                    writeln!(out, "? {name} (not compared: {})", escape::line(reason))?;
                }
            }
        }
        let create = self.count(|outcome| matches!(outcome, Outcome::Create(_)));
        let change = self.count(|outcome| matches!(outcome, Outcome::Change(_)));
        let rejected = self.count(|outcome| matches!(outcome, Outcome::Rejected(_)));
        let unchanged = self.count(|outcome| *outcome == Outcome::Unchanged);
        writeln!(
            out,
            "{create} to create, {change} to change, {unchanged} unchanged, {rejected} rejected; nothing is deleted"
        )
    }
}

fn block(out: &mut impl Write, sign: char, name: &str, lines: &[String]) -> io::Result<()> {
    writeln!(out, "{sign} {name}")?;
    let mut lines = lines.iter().flat_map(|text| text.lines());
    lines.try_for_each(|line| writeln!(out, "    {}", escape::line(line)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_lists_every_difference() {
        let mut report = Report::default();
        let topic = |name: &str| format!("Topic/{name}");
        report.add(topic("a"), Outcome::Unchanged);
        assert!(!report.has_changes() && !report.is_rejected());
        report.add(topic("b"), Outcome::Change(vec!["retention.ms: 1 -> 2".into()]));
        report.add(topic("c"), Outcome::Rejected("t.yaml:3: no\n! Topic/x\r".into()));
        report.add("Cluster/d".into(), Outcome::NotCompared("not visible".into()));
        assert!(report.has_changes() && report.is_rejected());
        let mut text = Vec::new();
        report.write(&mut text).unwrap();
        assert_eq!(
            String::from_utf8(text).unwrap(),
            "~ Topic/b\n    retention.ms: 1 -> 2\n! Topic/c\n    t.yaml:3: no\n    ! Topic/x\\r\n? Cluster/d (not compared: not visible)\n0 to create, 1 to change, 1 unchanged, 1 rejected; nothing is deleted\n"
        );
    }
}
