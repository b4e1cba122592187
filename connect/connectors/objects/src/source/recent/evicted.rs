//! Counts the files that a stream has read and forgotten. If a listing shows more files of that
//! age, some were never read.

#[derive(Debug, Default)]
pub(in crate::source) struct EvictedFiles {
    /// `None` after a manual offset change, until the next listing.
    pub(super) count: Option<u64>,
    /// Files seen in the current listing, and files missing from the previous one.
    listed: u64,
    missing: u64,
}

impl EvictedFiles {
    pub(super) fn new(count: Option<u64>) -> EvictedFiles {
        EvictedFiles { count, ..EvictedFiles::default() }
    }

    pub(super) fn add(&mut self) {
        self.count = self.count.map(|count| count.saturating_add(1));
    }

    pub(in crate::source) fn begin_listing(&mut self) {
        self.listed = 0;
    }

    pub(in crate::source) fn add_listed(&mut self) {
        self.listed += 1;
    }

    /// Returns the number of files never read. A file counts as deleted once it is missing from two
    /// non-empty listings.
    pub(in crate::source) fn end_listing(&mut self) -> u64 {
        let count = self.count.get_or_insert(self.listed);
        let missing = if self.listed == 0 { 0 } else { count.saturating_sub(self.listed) };
        let deleted = missing.min(self.missing);
        *count -= deleted;
        self.missing = missing - deleted;
        self.listed.saturating_sub(*count)
    }
}
