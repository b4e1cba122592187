//! Detects whether a partially read file has been replaced.
//!
//! A file is the same while the bytes just before the position match those read. A mismatch is
//! confirmed by a second check, because editors truncate files before writing. A shorter file with
//! the same prefix may be a copy in progress. It counts as replaced after two seconds without
//! changes, or if still shorter after 30 seconds, since a truncated log may grow the same prefix.
//!
//! Across restarts, a checksum stored with the position substitutes for those bytes.

use std::time::{Duration, Instant, SystemTime};

/// Number of bytes compared at the start of the file and before the position.
const COMPARED_BYTES: usize = 1 << 10;

/// Idle time after which a file counts as completely written.
pub(super) const QUIET_PERIOD: Duration = Duration::from_secs(2);

/// Maximum duration of an in-place copy. A slower copy is read twice.
const MAX_COPY_DURATION: Duration = Duration::from_secs(30);

/// A sample of a file's current state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Look {
    pub length: u64,
    pub modified: Option<SystemTime>,
    /// Its first bytes, at most up to the position.
    pub beginning: Vec<u8>,
    /// The [`Identity::compared`] bytes before the position.
    pub before: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Same,
    /// Inconclusive. Check again.
    Unclear,
    Other,
}

/// A fingerprint of the content read so far.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    beginning: Vec<u8>,
    /// The last bytes before the position, as far as they were read.
    before: Vec<u8>,
    /// The stored checksum, used until the bytes before the position have been read.
    stored: Option<u32>,
    suspected: Option<SuspectedReplacement>,
}

/// A suspected replacement.
#[derive(Clone, Debug)]
struct SuspectedReplacement {
    /// Time of the first mismatch.
    started_at: Instant,
    last: Look,
    /// Time of the last observed change.
    last_changed_at: Instant,
}

impl Identity {
    /// Creates an identity from an optional stored checksum.
    pub fn stored(checksum: Option<u32>) -> Identity {
        Identity { stored: checksum, ..Identity::default() }
    }

    /// Records bytes consumed at `position`.
    pub fn remember(&mut self, position: u64, bytes: &[u8]) {
        if position == self.beginning.len() as u64 {
            let missing = COMPARED_BYTES.saturating_sub(self.beginning.len());
            self.beginning.extend_from_slice(&bytes[..bytes.len().min(missing)]);
        }
        self.before.extend_from_slice(&bytes[bytes.len().saturating_sub(COMPARED_BYTES)..]);
        if self.before.len() > 8 * COMPARED_BYTES {
            let excess = self.before.len() - COMPARED_BYTES;
            self.before.drain(..excess);
        }
    }

    /// Returns the last bytes before the position.
    pub fn before(&self) -> &[u8] {
        &self.before[self.before.len().saturating_sub(COMPARED_BYTES)..]
    }

    /// Returns the number of bytes to compare before the position.
    pub fn compared(&self, position: u64) -> usize {
        if self.before.is_empty() { most(position) } else { self.before().len() }
    }

    /// Returns the checksum to store with the position, or `None` if some preceding bytes are
    /// unknown.
    pub fn checksum(&self, position: u64) -> Option<u32> {
        let before = self.before();
        (before.len() == most(position)).then(|| crc_fast::crc32_iscsi(before))
    }

    /// Whether the bytes before the position are those that were read.
    fn matches_bytes_before(&self, position: u64, sample: &Look) -> bool {
        if !self.before.is_empty() {
            return sample.before == self.before();
        }
        let is_stored = |stored| stored == crc_fast::crc32_iscsi(&sample.before);
        sample.before.len() == most(position) && self.stored.is_none_or(is_stored)
    }

    /// Returns whether the sample certainly has the content that was read up to the position.
    pub(super) fn recognizes(&self, position: u64, sample: &Look) -> bool {
        let has_fingerprint = !self.before.is_empty() || self.stored.is_some();
        position > 0 && has_fingerprint && self.matches_bytes_before(position, sample)
    }

    /// Compares a sample with the content read up to the position.
    pub fn judge(&mut self, position: u64, sample: Look, now: Instant) -> Verdict {
        if sample.length >= position && self.matches_bytes_before(position, &sample) {
            if self.before.is_empty() {
                self.before = sample.before;
            }
            self.beginning = sample.beginning;
            self.suspected = None;
            return Verdict::Same;
        }
        let expected = &self.beginning;
        let actual = &sample.beginning;
        let has_same_prefix =
            expected.iter().zip(actual).all(|(expected, actual)| expected == actual);
        let may_grow = sample.length < position && has_same_prefix;
        let Some(suspected) = self.suspected.take() else {
            self.suspected =
                Some(SuspectedReplacement { started_at: now, last: sample, last_changed_at: now });
            return Verdict::Unclear;
        };
        let last_changed_at =
            if suspected.last == sample { suspected.last_changed_at } else { now };
        let is_quiet = now.duration_since(last_changed_at) >= QUIET_PERIOD;
        if !may_grow || is_quiet || now.duration_since(suspected.started_at) >= MAX_COPY_DURATION {
            return Verdict::Other;
        }
        self.suspected = Some(SuspectedReplacement { last: sample, last_changed_at, ..suspected });
        Verdict::Unclear
    }
}

/// Returns the maximum number of bytes compared before a position.
pub fn most(position: u64) -> usize {
    usize::try_from(position).map_or(COMPARED_BYTES, |position| position.min(COMPARED_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges a previously `read` file that holds each content for the given seconds.
    fn classify_at(read: &str, contents: &[(&str, u64)]) -> Vec<Verdict> {
        let mut identity = Identity::default();
        identity.remember(0, read.as_bytes());
        classify(identity, read.len(), contents)
    }

    fn classify(mut identity: Identity, position: usize, contents: &[(&str, u64)]) -> Vec<Verdict> {
        let mut now = Instant::now();
        let judge = |(content, seconds): &(&str, u64)| {
            let part = &content.as_bytes()[..position.min(content.len())];
            let sample = Look {
                length: content.len() as u64,
                modified: None,
                beginning: part.into(),
                before: part[part.len().saturating_sub(identity.compared(position as u64))..]
                    .into(),
            };
            let outcome = identity.judge(position as u64, sample, now);
            now += Duration::from_secs(*seconds);
            outcome
        };
        contents.iter().map(judge).collect()
    }

    #[test]
    fn in_place_copy_is_same_file() {
        use Verdict::{Same, Unclear};
        let copied = [("", 1), ("one ", 9), ("one two", 1), ("one two three", 1)];
        assert_eq!(classify_at("one two ", &copied), [Unclear, Unclear, Unclear, Same]);
    }

    #[test]
    fn in_place_copy_is_same_file_after_resume() {
        use Verdict::{Same, Unclear};
        let copied = [("", 1), ("one ", 9), ("one two", 1), ("one two three", 1)];
        let classify_at = classify(Identity::default(), 8, &copied);
        assert_eq!(classify_at, [Unclear, Unclear, Unclear, Same]);
    }

    #[test]
    fn detects_replacement_while_stopped() {
        use Verdict::{Other, Same, Unclear};
        let mut read = Identity::default();
        read.remember(0, b"one two ");
        let stored = Identity::stored(read.checksum(8));
        assert_eq!(classify(stored.clone(), 8, &[("one two three", 0)]), [Same]);
        let other = [("four five six", 0), ("four five six", 0)];
        assert_eq!(classify(stored, 8, &other), [Unclear, Other]);
        assert_eq!(classify(Identity::default(), 8, &other), [Same, Same], "nothing is known");
    }

    #[test]
    fn detects_truncation_of_growing_file_with_identical_lines() {
        use Verdict::{Other, Unclear};
        let ticks: Vec<String> = (1..=4).map(|lines| "tick ".repeat(lines)).collect();
        let grown: Vec<_> = ticks.iter().map(|content| (content.as_str(), 10)).collect();
        assert_eq!(classify_at(&"tick ".repeat(20), &grown), [Unclear, Unclear, Unclear, Other]);
    }

    #[test]
    fn idle_shorter_file_is_replacement() {
        use Verdict::{Other, Unclear};
        let shorter = [("one", 1), ("one", 1), ("one", 0)];
        assert_eq!(classify_at("one two", &shorter), [Unclear, Unclear, Other]);
    }

    #[test]
    fn growing_file_with_different_prefix_is_replacement() {
        use Verdict::{Other, Unclear};
        assert_eq!(classify_at("one two", &[("", 0), ("th", 0)]), [Unclear, Other]);
        assert_eq!(
            classify_at("one two", &[("one three", 0), ("one three four", 0)]),
            [Unclear, Other]
        );
    }
}
