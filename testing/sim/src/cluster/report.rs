//! Statistics of a run.

use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// How often each kind of event happened.
    pub counts: BTreeMap<&'static str, u64>,
    /// A hash of every packet and its time. Two runs with the same digest were identical.
    pub digest: u64,
    pub simulated_ms: u64,
}

impl Report {
    pub fn count(&self, event: &str) -> u64 {
        self.counts.get(event).copied().unwrap_or(0)
    }

    pub fn add(&mut self, other: &Report) {
        for (event, count) in &other.counts {
            *self.counts.entry(event).or_default() += count;
        }
        self.digest ^= other.digest;
        self.simulated_ms += other.simulated_ms;
    }
}
