//! A task's read progress: committed offsets and those emitted since.
//!
//! A file is forgotten only when no upload that started at its timestamp can still be running. A
//! task that tracks too many newer files waits.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use connect_api::{ConnectError, OffsetMap, OffsetReader};

use super::listed::{Due, Listed};
use super::partitions::{self, VERSION};
use super::position::{Progress, Turn};
use super::selection::{Selection, Stream};
use super::tracked::Tracked;

/// A source partition and its offset.
pub(super) type Place = (Arc<OffsetMap>, OffsetMap);

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// Files a stream retains regardless of age, while its task has capacity.
    pub(super) kept: usize,
    /// Maximum per task.
    pub(super) most: usize,
}

pub(super) const LIMITS: Limits = Limits { kept: 10_000, most: 500_000 };

#[derive(Debug)]
pub(super) struct Offsets {
    committed: Arc<dyn OffsetReader>,
    streams: HashMap<Stream, Tracked>,
    /// The offsets of large and late files that may not be committed yet, by path.
    own: HashMap<String, OffsetMap>,
    limits: Limits,
    /// Lower bound on the remaining capacity, in files.
    room: usize,
    /// The current listing includes all files before this time. They may be forgotten after its
    /// late files, which are read first.
    old_before_ms: i64,
}

impl Offsets {
    pub(super) fn new(committed: Arc<dyn OffsetReader>, limits: Limits) -> Offsets {
        let (streams, own) = Default::default();
        Offsets { committed, streams, own, limits, room: 0, old_before_ms: i64::MIN }
    }

    pub(super) fn begin_listing(&mut self, old_before_ms: i64) {
        (self.old_before_ms, self.room) = (old_before_ms, 0);
        self.streams.values_mut().for_each(|stream| stream.recent.forgotten.begin_listing());
        let committed = |path: &str| self.committed.offset(&partitions::of_file(path));
        self.own.retain(|path, offset| committed(path).as_ref() != Some(offset));
    }

    /// Returns the action for a listed file and the cutoff of its stream's current pass.
    pub(super) fn turn(
        &mut self,
        selection: &Selection,
        file: &Listed,
    ) -> Result<(Turn, i64), ConnectError> {
        let stream = match self.streams.entry(file.stream.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert(Tracked::load(&*self.committed, selection, &file.stream)?)
            }
        };
        let own = || {
            let path = &file.rank.path;
            let committed = || self.committed.offset(&partitions::of_file(path));
            let offset = self.own.get(path).cloned().or_else(committed)?;
            Progress::parse(&offset)
                .filter(|_| offset.get(VERSION).is_some_and(|v| *v == file.version))
        };
        let before_ms = stream.before_ms();
        if !file.is_large() {
            return Ok((stream.turn(file, own), before_ms));
        }
        let turn = match own().unwrap_or_default() {
            Progress { is_complete: true, .. } => Turn::Read,
            Progress { records: 0, .. } if file.modified_ms >= before_ms => Turn::LaterPass,
            Progress { records, .. } => Turn::ThisPass(records),
        };
        Ok((turn, before_ms))
    }

    pub(super) fn end_listing(&mut self) -> Result<(), ConnectError> {
        self.streams.values_mut().try_for_each(Tracked::end_listing)
    }

    /// Reserves capacity to track a file. On `false`, this file and all later ones must wait.
    pub(super) fn reserve(&mut self, due: &Due) -> bool {
        if due.has_own_offset() {
            return true;
        }
        for kept in [self.limits.kept, 0] {
            if self.room == 0 {
                let remembered = self.streams.values_mut().map(|stream| {
                    stream.recent.forget(self.old_before_ms, kept);
                    stream.recent.len()
                });
                self.room = self.limits.most.saturating_sub(remembered.sum());
            }
        }
        self.room.checked_sub(1).map(|room| self.room = room).is_some()
    }

    pub(super) fn advance(&mut self, due: &Due, progress: Progress) -> Place {
        let Listed { stream, rank, version, .. } = &due.file;
        if let Some(stream) = self.streams.get_mut(stream).filter(|_| !due.has_own_offset()) {
            stream.advance(due, progress);
            stream.recent.forget(self.old_before_ms, self.limits.kept);
            return (Arc::clone(&stream.partition), stream.offset());
        }
        let mut offset = OffsetMap::from_iter([(VERSION.to_owned(), version.as_str().into())]);
        progress.add_to(&mut offset);
        self.own.insert(rank.path.clone(), offset.clone());
        (Arc::new(partitions::of_file(&rank.path)), offset)
    }

    /// Returns the next page to commit. It must follow the offset from [`Offsets::advance`], which
    /// marks the replaced entries as forgotten.
    pub(super) fn page(&mut self, due: &Due) -> Option<Place> {
        let stream = self.streams.get_mut(&due.file.stream).filter(|_| !due.has_own_offset())?;
        let (number, offset) = stream.recent.page()?;
        Some((Arc::new(partitions::of_page(&stream.partition, number)), offset))
    }
}
