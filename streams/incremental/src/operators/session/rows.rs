//! The stored rows of sessions.

use std::ops::{Bound, ControlFlow};

use sql_types::{Datum, Result, Timestamp, Type};

use crate::encoding::{append_identity, read_integer, split_time, time_key, write_integer};
use crate::operators::time_datum;
use crate::state::{Counted, Groups, Key, Value};
use crate::{Batch, Direction, Progress, Row, Storage, StoreId};

/// The times of the first and the last row of a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Session {
    pub first: i64,
    pub last: i64,
}

/// The rows of each partition, in the order of time. The sum of a time and the gap is finite.
#[derive(Debug)]
pub(super) struct SessionRows {
    pub groups: Groups<Member>,
    shape: Shape,
    key: Vec<u8>,
}

#[derive(Clone, Debug)]
pub(super) struct Shape {
    pub gap: i64,
    /// The type of the bounds.
    pub ty: Type,
}

#[derive(Debug, Default)]
pub(super) struct Member {
    input: Counted,
    /// The number of copies that have been emitted, all for `session`.
    emitted: i64,
    session: Session,
}

/// An update of all rows of a session.
#[derive(Debug)]
pub(super) struct Pass {
    partition: Key,
    session: Session,
    /// Whether the rows are final, and are deleted.
    is_closing: bool,
    /// The start of the rows that are left.
    start: Bound<Key>,
}

impl Pass {
    pub(super) fn new(partition: Key, session: Session, is_closing: bool) -> Self {
        let start = Bound::Included(time_key(Timestamp(session.first))[..].into());
        Self { partition, session, is_closing, start }
    }
}

impl SessionRows {
    pub(super) fn new(shape: Shape, store: StoreId, tag: u8) -> Self {
        Self { groups: Groups::new(store, tag), shape, key: Vec::new() }
    }

    /// Adds copies of a row. Emitted copies that no longer exist are retracted immediately.
    pub(super) fn add(
        &mut self,
        partition: &[u8],
        time: Timestamp,
        row: Row<'_>,
        out: &mut Batch,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.key.clear();
        self.key.extend_from_slice(&time_key(time));
        append_identity(&mut self.key, row.values);
        let slot = self.groups.slot(partition, storage)?;
        self.groups.update(slot, &self.key, storage, |member| {
            member.input.add(row.values, row.weight);
            let copies = member.input.count.clamp(0, member.emitted);
            member.set_emitted(copies, &self.shape, out);
        })
    }

    /// Returns the session of the first row that is not before `from`.
    pub(super) fn find(
        &mut self,
        partition: &[u8],
        from: i64,
        storage: &mut dyn Storage,
    ) -> Result<Option<Session>> {
        let slot = self.groups.slot(partition, storage)?;
        let gap = self.shape.gap;
        let from = time_key(Timestamp(from));
        let mut found: Option<Session> = None;
        let later = (Bound::Included(&from[..]), Bound::Unbounded);
        let earlier = (Bound::Unbounded, Bound::Excluded(&from[..]));
        for (bounds, direction) in [(later, Direction::Ascending), (earlier, Direction::Descending)]
        {
            let _ = self.groups.scan(slot, bounds, direction, storage, &mut |entry| {
                if entry.value().input.count <= 0 {
                    return Ok(ControlFlow::Continue(()));
                }
                let (Timestamp(time), _) = split_time(entry.key())?;
                let session = found.get_or_insert(Session { first: time, last: time });
                if time > session.last + gap || time + gap < session.first {
                    return Ok(ControlFlow::Break(()));
                }
                session.first = session.first.min(time);
                session.last = session.last.max(time);
                Ok(ControlFlow::Continue(()))
            })?;
            if found.is_none() {
                break;
            }
        }
        Ok(found)
    }

    /// Moves the rows of a pass to its session, and emits the changes.
    pub(super) fn apply(
        &mut self,
        pass: &mut Pass,
        out: &mut Batch,
        storage: &mut dyn Storage,
    ) -> Result<Progress> {
        let slot = self.groups.slot(&pass.partition, storage)?;
        let start = pass.start.clone();
        let end = time_key(Timestamp(pass.session.last + 1));
        let bounds = (start.as_ref().map(|key| &key[..]), Bound::Excluded(&end[..]));
        let flow = self.groups.scan(slot, bounds, Direction::Ascending, storage, &mut |entry| {
            let copies = entry.value().input.count.max(0);
            if entry.value().session != pass.session {
                let member = entry.value_mut();
                member.set_emitted(0, &self.shape, out);
                member.session = pass.session;
            }
            if entry.value().emitted != copies {
                entry.value_mut().set_emitted(copies, &self.shape, out);
            }
            if pass.is_closing {
                *entry.value_mut() = Member::default();
            }
            if !out.is_full() {
                return Ok(ControlFlow::Continue(()));
            }
            pass.start = Bound::Excluded(entry.key().into());
            Ok(ControlFlow::Break(()))
        })?;
        Ok(if flow.is_break() { Progress::More } else { Progress::Done })
    }
}

impl Shape {
    fn bounds(&self, session: Session) -> [Datum; 2] {
        [session.first, session.last + self.gap].map(|time| time_datum(&self.ty, Timestamp(time)))
    }
}

impl Member {
    fn set_emitted(&mut self, copies: i64, shape: &Shape, out: &mut Batch) {
        let values = self.input.row.iter().cloned().chain(shape.bounds(self.session));
        out.push(values, copies - self.emitted);
        self.emitted = copies;
    }
}

impl Value for Member {
    fn is_empty(&self) -> bool {
        self.input.is_empty()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        self.input.encode(bytes);
        for value in [self.emitted, self.session.first, self.session.last] {
            write_integer(value, bytes);
        }
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let input = Counted::decode(bytes)?;
        let emitted = read_integer(bytes)?;
        let session = Session { first: read_integer(bytes)?, last: read_integer(bytes)? };
        Ok(Self { input, emitted, session })
    }

    fn heap_size(&self) -> usize {
        self.input.heap_size()
    }
}
