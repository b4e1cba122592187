//! A stream's read position, whose size is independent of the number of files.
//!
//! A stream is read in passes. Each reads the unread files written before a cutoff time, in rank
//! order. A file added later is thus found by its timestamp, regardless of its name.
//!
//! Stores timestamp a file with the *start* of its upload, so an old file is also unread if it
//! ranks above all files read. Large files upload slowly and have dedicated offsets instead. So do
//! late files, which `recent` detects behind the position.

use connect_api::OffsetMap;

use super::selection::Rank;

const FILE: &str = "file";
const BEFORE: &str = "modified_before";
const EARLIER_FILE: &str = "earlier_file";
const EARLIER_BEFORE: &str = "earlier_modified_before";
const RECORDS: &str = "records";
const COMPLETE: &str = "complete";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) records: u64,
    pub(super) is_complete: bool,
}

impl Progress {
    pub(super) fn parse(offset: &OffsetMap) -> Option<Progress> {
        let records = offset.get(RECORDS)?.as_u64()?;
        Some(Progress { records, is_complete: offset.get(COMPLETE)?.as_bool()? })
    }

    pub(super) fn add_to(self, offset: &mut OffsetMap) {
        offset.insert(RECORDS.to_owned(), self.records.into());
        offset.insert(COMPLETE.to_owned(), self.is_complete.into());
    }
}

/// The files that were written before a time, up to a rank.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Cutoff {
    before_ms: i64,
    rank: Rank,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Position {
    /// Files read by earlier passes.
    earlier: Option<Cutoff>,
    /// Cutoff time and current file of the current pass.
    current: Cutoff,
    progress: Progress,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileAction {
    Read,
    /// The file is in the current pass. Holds the number of records read.
    ThisPass(u64),
    LaterPass,
    /// The file appeared after its pass. Holds the number of records read.
    Late(u64),
}

impl Position {
    /// Returns the cutoff time of the current pass.
    pub(super) fn before_ms(&self) -> i64 {
        self.current.before_ms
    }

    pub(super) fn is_complete(&self) -> bool {
        self.progress.is_complete
    }

    pub(super) fn action(&self, rank: &Rank, modified_ms: i64) -> FileAction {
        let covers = |cutoff: &Cutoff| modified_ms < cutoff.before_ms && *rank <= cutoff.rank;
        if modified_ms >= self.current.before_ms {
            FileAction::LaterPass
        } else if *rank == self.current.rank && !self.progress.is_complete {
            FileAction::ThisPass(self.progress.records)
        } else if covers(&self.current) || self.earlier.as_ref().is_some_and(covers) {
            FileAction::Read
        } else {
            FileAction::ThisPass(0)
        }
    }

    /// Returns a position within a file of the given pass. A pass may start only after the previous
    /// one has finished.
    pub(super) fn at(
        last: Option<&Position>,
        before_ms: i64,
        rank: Rank,
        progress: Progress,
    ) -> Position {
        let earlier = last.and_then(|last| {
            if last.current.before_ms == before_ms {
                return last.earlier.clone();
            }
            let earlier = last.earlier.as_ref().map(|cutoff| &cutoff.rank);
            let rank =
                earlier.filter(|rank| **rank > last.current.rank).unwrap_or(&last.current.rank);
            Some(Cutoff { before_ms: last.current.before_ms, rank: rank.clone() })
        });
        Position { earlier, current: Cutoff { before_ms, rank }, progress }
    }

    /// Returns `None` if `offset` is not a stream offset.
    pub(super) fn parse(offset: &OffsetMap, rank: impl Fn(&str) -> Rank) -> Option<Position> {
        let cutoff = |file: &str, before: &str| {
            Some(Cutoff {
                before_ms: offset.get(before)?.as_i64()?,
                rank: rank(offset.get(file)?.as_str()?),
            })
        };
        let earlier = match offset.contains_key(EARLIER_FILE) {
            true => Some(cutoff(EARLIER_FILE, EARLIER_BEFORE)?),
            false => None,
        };
        Some(Position {
            earlier,
            current: cutoff(FILE, BEFORE)?,
            progress: Progress::parse(offset)?,
        })
    }

    pub(super) fn offset(&self) -> OffsetMap {
        let mut offset = OffsetMap::new();
        let cutoffs = [
            (Some(&self.current), FILE, BEFORE),
            (self.earlier.as_ref(), EARLIER_FILE, EARLIER_BEFORE),
        ];
        for (cutoff, file, before) in cutoffs {
            if let Some(cutoff) = cutoff {
                offset.insert(file.to_owned(), cutoff.rank.path.as_str().into());
                offset.insert(before.to_owned(), cutoff.before_ms.into());
            }
        }
        self.progress.add_to(&mut offset);
        offset
    }
}
