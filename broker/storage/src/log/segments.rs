//! Segment discovery and recovery when a log is opened.

use std::path::Path;
use std::sync::Arc;

use planted_bugs::planted;
use protocol::records::BatchHeader;

use super::aborted::{AbortedState, first_txn_index_base};
use super::compaction::swap;
use super::config::LogConfig;
use super::error::OpenError;
use super::offload::archived_below;
use super::open::{OpenState, RecoveryReport, open_error};
use super::read::{find, read_error};
use super::segment::{INDEX_SUFFIXES, LOG_SUFFIX, Scan, Segment, file_name};
use crate::{Disk, DiskError};

/// The facts that the names of a log's files record.
pub(super) struct Listing {
    /// The sorted base offsets.
    pub(super) bases: Vec<i64>,
    /// The base offset of the first segment with a transaction index.
    pub(super) first_txn_index_base: i64,
    pub(super) archived_below: Option<i64>,
}

impl Default for Listing {
    fn default() -> Self {
        Self { bases: Vec::new(), first_txn_index_base: i64::MAX, archived_below: None }
    }
}

/// Cleans up interrupted operations.
pub(super) fn clean_up_dir(disk: &dyn Disk, dir: &Path) -> Result<Listing, DiskError> {
    let mut names = disk.list(dir)?;
    if swap::finish(disk, dir, &names)? {
        names = disk.list(dir)?;
    }
    let base = |name: &str, suffix: &str| -> Option<i64> {
        name.strip_suffix(suffix).filter(|digits| digits.len() == 20)?.parse().ok()
    };
    let bases: Vec<i64> = names.iter().filter_map(|name| base(name, LOG_SUFFIX)).collect();
    for name in &names {
        let index = INDEX_SUFFIXES.iter().find_map(|suffix| base(name, suffix));
        let orphan = index.is_some_and(|base| !bases.contains(&base));
        if orphan || name.ends_with(".tmp") || name.ends_with(".deleted") {
            disk.remove(&dir.join(name))?;
        }
    }
    let first_txn_index_base = first_txn_index_base(&names);
    Ok(Listing { bases, first_txn_index_base, archived_below: archived_below(&names) })
}

/// Opens and recovers a log's segments.
pub(super) struct Opener<'a> {
    pub(super) disk: &'a Arc<dyn Disk>,
    pub(super) dir: &'a Path,
    pub(super) config: &'a LogConfig,
    pub(super) state: OpenState,
    /// Whether unflushed data must be rewritten.
    pub(super) is_cache_suspect: bool,
}

/// The segments that are open, and where the last one ends.
struct Opened {
    segments: Vec<Arc<Segment>>,
    end_offset: i64,
}

impl Opened {
    fn add(&mut self, segment: Segment, end_offset: i64) {
        self.segments.push(Arc::new(segment));
        self.end_offset = end_offset;
    }
}

/// Builds the error for durable records that are missing or corrupt.
fn missing(segment: &Segment, scan: Scan) -> OpenError {
    let reason =
        scan.bad.unwrap_or_else(|| "records that had been made durable are missing".into());
    OpenError::Corrupt { path: segment.path().to_owned(), position: scan.valid, reason }
}

impl Opener<'_> {
    /// Opens segments up to the first torn one and returns them with the log end. All but the last
    /// are synced.
    pub(super) fn segments(
        &self,
        bases: &[i64],
        report: &mut RecoveryReport,
    ) -> Result<(Vec<Arc<Segment>>, i64), OpenError> {
        // Those that end at or before the recovery point.
        let flushed = bases.iter().skip(1).take_while(|next| **next <= self.state.recovery_point);
        let flushed = if self.state.clean { bases.len() } else { flushed.count() };
        let mut opened = Opened { segments: Vec::with_capacity(bases.len()), end_offset: 0 };
        self.open_flushed(bases, flushed, &mut opened, report)?;
        self.recover(&bases[flushed..], &mut opened, report)?;
        Ok((opened.segments, opened.end_offset))
    }

    /// Opens the first `count` segments, in which nothing may be missing: each ends where the next
    /// one begins.
    fn open_flushed(
        &self,
        bases: &[i64],
        count: usize,
        opened: &mut Opened,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        for (i, base) in bases.iter().enumerate().take(count) {
            let (segment, scan) = self.segment(*base, false, report)?;
            let is_complete = match bases.get(i + 1) {
                Some(next) => scan.next_offset == *next,
                // After a clean shutdown, a missing end means deletion or a restored older copy.
                None => scan.next_offset >= self.state.recovery_point,
            };
            if scan.bad.is_some() || !is_complete {
                return Err(missing(&segment, scan));
            }
            if !self.state.clean && bases.get(i + 1) == Some(&self.state.recovery_point) {
                // The last flush may predate the roll, so the transaction index may be stale.
                segment.mark_txn_index_stale(self.disk);
            }
            opened.add(segment, scan.next_offset);
        }
        Ok(())
    }

    /// Recovers unflushed segments up to the first torn one, and deletes the rest.
    fn recover(
        &self,
        bases: &[i64],
        opened: &mut Opened,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        for (i, base) in bases.iter().enumerate() {
            if i > 0 && *base != opened.end_offset {
                return self.end_before(&bases[i..], opened.end_offset, report);
            }
            let (segment, scan) = self.segment(*base, true, report)?;
            let (end_offset, is_torn) = (scan.next_offset, scan.bad.is_some());
            let is_last = is_torn || i + 1 == bases.len();
            if is_last && end_offset < self.state.recovery_point {
                return Err(missing(&segment, scan));
            }
            if is_torn {
                report.truncated_bytes += segment.len() - scan.valid;
                segment.truncate(scan.valid)?;
            }
            self.sync_recovered_segment(&segment, is_last)?;
            opened.add(segment, end_offset);
            if is_torn {
                return self.drop_from(&bases[i + 1..], end_offset, report);
            }
        }
        Ok(())
    }

    /// Handles a crash that lost the end of the segment before `bases`.
    fn end_before(
        &self,
        bases: &[i64],
        end_offset: i64,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        if end_offset < self.state.recovery_point {
            return Err(OpenError::Corrupt {
                path: self.dir.join(file_name(bases[0], LOG_SUFFIX)),
                position: 0,
                reason: format!("the segment before it ends at offset {end_offset}"),
            });
        }
        self.drop_from(bases, end_offset, report)
    }

    /// Syncs a segment before the next one is opened, so that few are held open. The active one is
    /// left to the log's first flush.
    fn sync_recovered_segment(&self, segment: &Segment, is_active: bool) -> Result<(), OpenError> {
        if self.is_cache_suspect {
            let from = self.state.recovery_point;
            let found = find(segment, from, segment.len(), false).map_err(open_error)?.flatten();
            if let Some((position, _)) = found {
                segment.rewrite_from(position)?;
            }
        }
        if is_active {
            // The crashed process may have left preallocated space.
            segment.file().seal()?;
        } else {
            segment.sync()?;
            segment.seal()?;
        }
        Ok(())
    }

    /// Removes the segments of an unflushed tail, newest first, so that a crash leaves no gap.
    fn drop_from(
        &self,
        bases: &[i64],
        end_offset: i64,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        for base in bases.iter().rev() {
            let (segment, _) = Segment::open(self.disk, self.dir, *base, false)?;
            report.truncated_bytes += segment.len();
            segment.remove(&**self.disk)?;
        }
        if !bases.is_empty() {
            // A segment resurrected by a crash could line up with a later log end.
            self.disk.sync_dir(self.dir)?;
        }
        if let (None, Some(base)) = (&report.reason, bases.first()) {
            report.reason = Some(format!("segment {base} does not follow offset {end_offset}"));
        }
        Ok(())
    }

    fn segment(
        &self,
        base: i64,
        unflushed: bool,
        report: &mut RecoveryReport,
    ) -> Result<(Segment, Scan), OpenError> {
        let interval = self.config.index_interval_bytes;
        let ignore = &mut |_: &_| {};
        if !unflushed {
            let (segment, indexed) = Segment::open(self.disk, self.dir, base, true)?;
            if let Some(start) = segment.last_indexed_position().filter(|_| indexed) {
                let scan = segment.scan(start, i64::MAX, interval, ignore)?;
                if scan.bad.is_none() {
                    if start > 0 {
                        let first = segment.load_first_timestamp();
                        first.map_err(|e| open_error(read_error(&segment, 0, e)))?;
                    }
                    return Ok((segment, scan));
                }
            }
            report.indexes_rebuilt += 1;
        }
        let (segment, _) = Segment::open(self.disk, self.dir, base, false)?;
        if unflushed && segment.len() > 0 {
            segment.hold_until_synced()?;
        }
        let verify_from = if unflushed { self.state.recovery_point } else { i64::MAX };
        planted!(TailCrcUnchecked, verify_from => i64::MAX);
        // The indexed markers may have been lost in the crash.
        segment.aborted(|list| list.remove())?;
        let mut has_markers = false;
        let visit = &mut |header: &BatchHeader| has_markers |= header.is_control();
        let scan = segment.scan(0, verify_from, interval, visit)?;
        planted!(TailAbortsLost, has_markers = false);
        if has_markers {
            segment.aborted(|list| {
                list.require_file();
                list.set_state(AbortedState::Stale);
            });
        }
        if unflushed {
            report.scanned_bytes += segment.len();
            report.indexes_rebuilt += 1;
            report.reason = report.reason.take().or_else(|| scan.bad.clone());
        }
        Ok((segment, scan))
    }
}
