//! Decides which generation receives a commit and which is checkpointed next. Does no I/O.

use super::limits::JournalLimits;

/// Fewer segments count as this many, because a checkpoint also has a fixed cost.
const MIN_CHECKPOINT_SEGMENTS: usize = 8;

/// The generations with entries: the active one, and possibly its predecessor. `S` is a segment.
#[derive(Debug)]
pub(super) struct Generations<S> {
    limits: JournalLimits,
    /// The number of the active generation, from 1.
    active: u64,
    bytes: u64,
    segments: Vec<S>,
    /// The segments of the previous generation, until its checkpoint has finished.
    sealed: Option<Vec<S>>,
}

impl<S: Clone> Generations<S> {
    pub(super) fn new(limits: JournalLimits) -> Self {
        Self { limits, active: 1, bytes: 0, segments: Vec::new(), sealed: None }
    }

    pub(super) fn active(&self) -> u64 {
        self.active
    }

    pub(super) fn active_segments(&self) -> &[S] {
        &self.segments
    }

    pub(super) fn sealed(&self) -> Option<u64> {
        self.sealed.as_ref().map(|_| self.active - 1)
    }

    /// Returns the last generation that has or had entries, or 0.
    pub(super) fn last_used(&self) -> u64 {
        self.active - u64::from(self.segments.is_empty())
    }

    pub(super) fn has_entries(&self, generation: u64) -> bool {
        self.sealed() == Some(generation)
            || (generation == self.active && !self.segments.is_empty())
    }

    /// Returns whether the active generation must accept no further entry.
    pub(super) fn is_full(&self) -> bool {
        !self.segments.is_empty()
            && (self.bytes >= self.limits.generation_bytes
                || self.segments.len() >= self.limits.generation_segments)
    }

    pub(super) fn add_segment(&mut self, segment: S) {
        self.segments.push(segment);
    }

    pub(super) fn add_bytes(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Starts the next generation if the active one is worth a checkpoint and the other file is free.
    pub(super) fn rotate_if_due(&mut self) {
        let segments = self.segments.len().max(MIN_CHECKPOINT_SEGMENTS) as u64;
        if self.is_full() || self.bytes / segments >= self.limits.checkpoint_bytes_per_segment {
            self.seal();
        }
    }

    fn seal(&mut self) {
        if self.sealed.is_none() {
            self.sealed = Some(std::mem::take(&mut self.segments));
            self.active += 1;
            self.bytes = 0;
        }
    }

    /// Returns the oldest generation and its segments. It receives no further entries.
    pub(super) fn begin_checkpoint(&mut self) -> (u64, Vec<S>) {
        self.seal();
        (self.active - 1, self.sealed.clone().unwrap_or_default())
    }

    /// Frees the file of the sealed generation.
    pub(super) fn end_checkpoint(&mut self) {
        self.sealed = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generations() -> Generations<char> {
        let defaults = JournalLimits::default();
        Generations::new(JournalLimits { generation_bytes: 10, generation_segments: 3, ..defaults })
    }

    fn commit(generations: &mut Generations<char>, segment: char, bytes: u64) {
        generations.add_segment(segment);
        generations.add_bytes(bytes);
        generations.rotate_if_due();
    }

    #[test]
    fn stays_full_until_the_previous_generation_is_checkpointed() {
        let mut generations = generations();
        commit(&mut generations, 'a', 10);
        assert_eq!((generations.sealed(), generations.is_full()), (Some(1), false));
        commit(&mut generations, 'b', 10);
        assert_eq!(generations.begin_checkpoint(), (1, vec!['a']));
        generations.rotate_if_due();
        assert_eq!((generations.active(), generations.is_full()), (2, true));
        generations.end_checkpoint();
        generations.rotate_if_due();
        assert_eq!((generations.sealed(), generations.is_full()), (Some(2), false));
    }

    #[test]
    fn checkpoints_few_segments_early_without_backpressure() {
        let mut generations = Generations::new(JournalLimits::default());
        commit(&mut generations, 'a', 4 << 20);
        commit(&mut generations, 'a', 32 << 20);
        assert_eq!((generations.sealed(), generations.is_full()), (Some(1), false));

        let mut generations = Generations::new(JournalLimits::default());
        ('a'..='z').for_each(|segment| commit(&mut generations, segment, 256 << 10));
        assert_eq!(generations.sealed(), None);
    }

    #[test]
    fn rotates_at_the_segment_limit() {
        let mut generations = generations();
        "abcd".chars().for_each(|segment| commit(&mut generations, segment, 1));
        assert_eq!(generations.begin_checkpoint(), (1, vec!['a', 'b', 'c']));
    }

    #[test]
    fn checkpoint_ends_a_partial_generation() {
        let mut generations = generations();
        assert_eq!(generations.last_used(), 0);
        commit(&mut generations, 'a', 1);
        assert_eq!(generations.last_used(), 1);
        assert_eq!(generations.begin_checkpoint(), (1, vec!['a']));
        assert_eq!((generations.active(), generations.last_used()), (2, 1));
    }
}
