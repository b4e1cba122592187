//! Reads one store's changelog: which rows may be applied, and which are held back or passed over.

use super::header::Header;
use super::{CommitId, Ending, Row};
use crate::store::checkpoint::Resume;
use crate::store::meta::Progress;
use bytes::Bytes;
use std::collections::BTreeSet;

/// A commit, or a compensation, whose records are held back until it is known whether it was finished.
#[derive(Debug, Clone, Default)]
pub(super) struct Group {
    commit: u64,
    incarnation: u64,
    rows: Vec<Row>,
    ending: Option<Ending>,
    /// From where a reader must read to hold these rows again, and the group's last record: each an offset with the latest claim there.
    from: (i64, i64),
    last: (i64, i64),
}

impl Group {
    fn id(&self) -> CommitId {
        (self.commit, self.incarnation)
    }

    fn push(&mut self, row: Row, header: Header) {
        (self.commit, self.incarnation) = (header.commit, header.incarnation);
        self.rows.push(row);
        self.ending = header.ending.or(self.ending.take());
    }
}

/// How the last commit in a changelog ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    /// With all its records, as far as they are for this changelog; also if there is no commit.
    Complete,
    /// Some of its records are missing, here or in another changelog.
    Unfinished,
    /// It was unfinished, and has been taken back.
    Compensated,
}

/// Reads one store's changelog from the beginning, or from where the local state ends.
#[derive(Debug)]
pub(crate) struct ChangelogReader {
    pub(super) tail: Option<Group>,
    /// A compensation of the tail.
    compensation: Option<Group>,
    /// What the rows that were given out include.
    pub(super) included: Option<Progress>,
    /// The highest commit number seen.
    pub(super) highest: u64,
    /// Records whose header could not be read.
    pub(crate) unreadable: u64,
    /// Offset of the latest claim known, -1 for none. Records that were written under an earlier one do not count.
    claim: i64,
    /// The commit that was read last, and the offset of its first record.
    run: Option<(CommitId, i64)>,
    /// Keys whose latest record does not count.
    pub(super) stale: BTreeSet<Bytes>,
}

impl ChangelogReader {
    /// `claim` is the offset of the latest claim that the local state knows, -1 for none.
    pub(crate) fn new(claim: i64) -> ChangelogReader {
        ChangelogReader {
            tail: None,
            compensation: None,
            included: None,
            highest: 0,
            unreadable: 0,
            claim,
            run: None,
            stale: BTreeSet::new(),
        }
    }

    /// A reader that goes on from a checkpoint.
    pub(crate) fn resumed(resume: &Resume) -> ChangelogReader {
        let (highest, included) = (resume.highest, resume.included.clone());
        ChangelogReader { highest, included, ..ChangelogReader::new(resume.claim) }
    }

    /// Where another reader goes on if all rows are applied that this one has given out; `next` is the offset behind what was read. `None`
    /// while there are stale keys, which it would not know of.
    pub(crate) fn resume(&self, next: i64) -> Option<Resume> {
        let (offset, claim) = self.tail.as_ref().map_or((next, self.claim), |tail| tail.from);
        let (highest, included) = (self.highest, self.included.clone());
        self.stale.is_empty().then_some(Resume { offset, claim, highest, included })
    }

    /// Offset of the latest claim, -1 for none.
    pub(crate) fn claim(&self) -> i64 {
        self.claim
    }

    /// The highest commit number seen.
    pub(crate) fn highest(&self) -> u64 {
        self.highest
    }

    /// Takes the record at `offset`; adds the rows that may be applied now to `out`, in order.
    pub(crate) fn read(
        &mut self,
        offset: i64,
        row: Row,
        header: Option<Bytes>,
        out: &mut Vec<Row>,
    ) {
        let header = match header.map(Header::decode) {
            Some(Ok(header)) => header,
            // Written by something else (Kafka Streams itself, a tool): a commit of its own.
            found => {
                if found.is_some() {
                    self.unreadable += 1;
                    tracing::warn!(
                        offset,
                        "a changelog record has a header that cannot be read; its value is still applied"
                    );
                }
                self.release(out);
                out.push(row);
                return;
            }
        };
        if header.is_claim {
            self.claim = self.claim.max(offset);
            return;
        }
        // A claim is written before all that counts under it. A later one was made in another log, which this one has replaced.
        let begin = self.begin_of((header.commit, header.incarnation), offset);
        if header.claim.is_some_and(|claim| claim < self.claim || claim >= begin) {
            self.stale.insert(row.0);
            return;
        }
        // Compaction may have removed the claim itself.
        self.claim = self.claim.max(header.claim.unwrap_or(-1));
        self.stale.remove(&row.0);
        self.highest = self.highest.max(header.commit);
        self.read_commit((offset, self.claim), row, header, out);
    }

    /// Where the commit begins that has a record at `offset`.
    fn begin_of(&mut self, commit: CommitId, offset: i64) -> i64 {
        let known = self.run.filter(|(known, _)| *known == commit);
        let (_, begin) = *self.run.insert(known.unwrap_or((commit, offset)));
        begin
    }

    fn read_commit(&mut self, at: (i64, i64), row: Row, header: Header, out: &mut Vec<Row>) {
        let id = (header.commit, header.incarnation);
        let is_tail = |id: CommitId| self.tail.as_ref().is_some_and(|tail| tail.id() == id);
        match header.compensates {
            Some(incarnation) if is_tail((header.commit, incarnation)) => {
                self.hold_compensation(row, header);
            }
            Some(_) => self.pass_compensation(row, header, out),
            None if is_tail(id) && self.compensation.is_none() => self.hold(at, row, header),
            // The first record of the next commit: the one before it is complete.
            None => {
                self.release(out);
                self.hold(at, row, header);
            }
        }
    }

    /// The tail is taken back by this record, among others.
    fn hold_compensation(&mut self, row: Row, header: Header) {
        let id = (header.commit, header.incarnation);
        if let Some(earlier) = self.compensation.take_if(|earlier| earlier.id() != id)
            && let Some(tail) = &mut self.tail
        {
            // An earlier attempt at compensation was cut short: this one covers its keys as well.
            tail.rows.extend(earlier.rows);
        }
        self.compensation.get_or_insert_default().push(row, header);
    }

    /// Compaction has removed what this record takes back; the value from before is right in any case.
    fn pass_compensation(&mut self, row: Row, header: Header, out: &mut Vec<Row>) {
        self.release(out);
        out.push(row);
        if let Some(ending) = header.ending {
            self.included = Some(ending.progress);
        }
    }

    /// A record of the tail.
    fn hold(&mut self, at: (i64, i64), row: Row, header: Header) {
        let tail = self.tail.get_or_insert_with(|| Group { from: at, ..Group::default() });
        tail.last = at;
        tail.push(row, header);
    }

    /// Adds everything that was held back to `out`, in order.
    pub(super) fn release(&mut self, out: &mut Vec<Row>) {
        for mut group in [self.tail.take(), self.compensation.take()].into_iter().flatten() {
            out.append(&mut group.rows);
            if let Some(ending) = group.ending {
                self.included = Some(ending.progress);
            }
        }
    }

    /// The rows of the last commit, unless that is `unfinished` or is being taken back. It stays the tail, and a reader that goes on from here
    /// reads its last record again: the ends of the other changelogs are judged by it.
    pub(super) fn take_finished(&mut self, unfinished: Option<CommitId>) -> Vec<Row> {
        let is_finished = self.compensation.is_none() && self.end(unfinished) == End::Complete;
        let Some(tail) = self.tail.as_mut().filter(|_| is_finished) else { return Vec::new() };
        let Some(ending) = &tail.ending else { return Vec::new() };
        self.included = Some(ending.progress.clone());
        tail.from = tail.last;
        std::mem::take(&mut tail.rows)
    }

    pub(crate) fn held_rows(&self) -> usize {
        [&self.tail, &self.compensation].into_iter().flatten().map(|group| group.rows.len()).sum()
    }

    /// How the last commit ended; `unfinished` is the commit that some changelog of the task lacks records of.
    pub(super) fn end(&self, unfinished: Option<CommitId>) -> End {
        match self.open_commit() {
            None if self.compensation.is_some() => End::Compensated,
            Some(id) if unfinished == Some(id) => End::Unfinished,
            _ => End::Complete,
        }
    }

    /// The keys of everything that is held back.
    pub(super) fn held_keys(&self) -> impl Iterator<Item = Bytes> {
        let groups = [&self.tail, &self.compensation].into_iter().flatten();
        groups.flat_map(|group| group.rows.iter().map(|(key, _, _)| key.clone()))
    }

    /// The commit at the end whose records are held back, unless it was compensated.
    pub(super) fn open_commit(&self) -> Option<CommitId> {
        if self.compensation.as_ref().is_some_and(|c| c.ending.is_some()) {
            return None;
        }
        self.tail.as_ref().map(Group::id)
    }

    pub(super) fn ending(&self, id: CommitId) -> Option<&Ending> {
        if self.open_commit() != Some(id) || self.compensation.is_some() {
            return None;
        }
        self.tail.as_ref().and_then(|tail| tail.ending.as_ref())
    }

    /// Whether all records of the commit are here, if it has any: a later one begins only after that.
    pub(super) fn has_all_of(&self, id: CommitId) -> bool {
        self.ending(id).is_some() || self.highest > id.0
    }
}
