//! Counts the results of cases, and groups their mismatches.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Result, ensure};

use crate::outcome::Failure;

/// The number of mismatches that are shown for each group. They are the shortest ones.
const EXAMPLES: usize = 2;
/// With fewer cases, as when one seed is repeated, the share of rejections has no meaning.
const MIN_CASES_FOR_SHARE: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct Report {
    matched: usize,
    /// The number of cases with each message.
    rejections: BTreeMap<String, usize>,
    mismatches: BTreeMap<String, Group>,
}

#[derive(Debug, Default)]
struct Group {
    count: usize,
    /// The length of the SQL text of each example, and its description.
    examples: Vec<(usize, String)>,
}

impl Report {
    pub(crate) fn add_match(&mut self) {
        self.matched += 1;
    }

    pub(crate) fn add_rejection(&mut self, failure: &Failure) {
        *self.rejections.entry(failure.to_string()).or_default() += 1;
    }

    pub(crate) fn add_mismatch(&mut self, group: &str, sql: &str, details: &str) {
        let group = self.mismatches.entry(group.to_owned()).or_default();
        group.count += 1;
        let example = (sql.len(), format!("{sql}\n{details}"));
        if !group.examples.contains(&example) {
            group.examples.push(example);
            group.examples.sort();
            group.examples.truncate(EXAMPLES);
        }
    }

    /// Prints the report, and fails if a case differs or too many are rejected.
    pub(crate) fn finish(&self, max_rejected_percent: usize) -> Result<()> {
        eprintln!("{self}");
        ensure!(self.mismatches.is_empty(), "{} cases differ from PostgreSQL", self.mismatched());
        let rejected = self.rejected();
        let total = self.matched + rejected;
        ensure!(
            total < MIN_CASES_FOR_SHARE || rejected * 100 <= total * max_rejected_percent,
            "{rejected} of {total} cases are rejected, which exceeds {max_rejected_percent}%"
        );
        Ok(())
    }

    fn rejected(&self) -> usize {
        self.rejections.values().sum()
    }

    fn mismatched(&self) -> usize {
        self.mismatches.values().map(|group| group.count).sum()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut groups: Vec<_> = self.mismatches.iter().collect();
        groups.sort_by_key(|(_, group)| Reverse(group.count));
        for (name, group) in groups {
            writeln!(f, "{name}: {} mismatched", group.count)?;
            for (_, example) in &group.examples {
                writeln!(f, "  {}", example.replace('\n', "\n    "))?;
            }
        }
        let mut rejections: Vec<_> = self.rejections.iter().collect();
        rejections.sort_by_key(|(_, count)| Reverse(**count));
        for (message, count) in rejections {
            writeln!(f, "{count:>6} rejected with {message}")?;
        }
        let Self { matched, .. } = self;
        write!(
            f,
            "{matched} matched, {} rejected, {} mismatched",
            self.rejected(),
            self.mismatched()
        )
    }
}
