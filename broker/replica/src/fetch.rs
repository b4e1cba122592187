#[cfg(doc)]
use storage::Log;
use storage::log::{OffsetPosition, Read, ReadError};

use crate::replica::Role;
use crate::{Changed, Replica, ServeError};

/// What is asked of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadRange {
    /// First offset.
    pub offset: i64,
    /// Most bytes.
    pub max_bytes: usize,
    /// One batch in any case (KIP-74).
    pub min_one: bool,
}

/// A follower's fetch, as far as it says something of the follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FollowerFetch {
    /// Its node id.
    pub id: i32,
    /// The registration under which it runs (KIP-903), -1 when it does not say.
    pub broker_epoch: i64,
    /// The leader epoch that it knows.
    pub leader_epoch: i32,
    /// It holds everything before this.
    pub offset: i64,
    /// Epoch of its last record (KIP-595), -1 without one.
    pub last_fetched_epoch: i32,
    /// Where its log starts, -1 when it does not say.
    pub log_start_offset: i64,
}

/// What the metadata says of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Registration {
    /// Epoch of its registration.
    pub epoch: i64,
    /// Neither fenced nor shutting down.
    pub in_service: bool,
}

/// Where a reader's log departs from this one (KIP-595): the largest epoch not above the reader's that is known here, and
/// where it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Divergence {
    /// Leader epoch.
    pub epoch: i32,
    /// Its end offset.
    pub end_offset: i64,
}

/// What a follower's fetch brought.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Noted {
    /// For those who wait.
    pub changed: Changed,
    /// It can join the ISR: ask for a proposal.
    pub may_join: bool,
    /// Its log starts elsewhere than before: the low watermark may have moved.
    pub start_moved: bool,
    /// It does not know yet how far records are committed: answer at once (KIP-392).
    pub has_news: bool,
}

impl Replica {
    /// Takes a follower's fetch as its state, once a fetch (not again while it is waited for records).
    ///
    /// # Errors
    /// As [`Replica::admit_fetch`].
    pub fn note_fetch(
        &mut self,
        fetch: &FollowerFetch,
        registered: Option<Registration>,
        now_ms: i64,
    ) -> Result<Noted, ServeError> {
        let registered = self.admit_fetch(fetch, registered)?;
        let (held, end) = (self.held_by(fetch), self.log.end_offset());
        #[cfg(feature = "planted")]
        let (early, keeps_end) = (
            self.has(crate::Planted::JoinBeforeCaughtUp),
            self.has(crate::Planted::ProgressOfOldDisk),
        );
        let high_watermark = self.high_watermark.offset;
        let Role::Leader(leader) = &mut self.role else { return Err(ServeError::NotLeader) };
        let epoch_start = leader.epoch_start;
        leader.now_ms = leader.now_ms.max(now_ms);
        let follower = leader.follower(fetch.id).ok_or(ServeError::NotReplica)?;
        let start_moved = follower.log_start != fetch.log_start_offset;
        #[cfg(feature = "planted")]
        let end_before = follower.end;
        follower.take(fetch, &registered, held, (end, now_ms));
        let Some(held) = held else {
            #[cfg(feature = "planted")]
            if keeps_end {
                follower.end = end_before;
            }
            return Ok(Noted { start_moved, ..Noted::default() });
        };
        let may_join = follower.eligible
            && !self.assignment.isr.contains(&fetch.id)
            && held >= high_watermark.max(epoch_start);
        #[cfg(feature = "planted")]
        let may_join = may_join || (early && follower.eligible);
        let told = follower.told;
        let committed = self.advance();
        let changed = Changed { committed, ..Changed::default() };
        let has_news = told < self.high_watermark.offset;
        Ok(Noted { changed, may_join, start_moved, has_news })
    }

    /// Up to where the follower's log is the same as this one. `None`: it has to be cut or begun anew first.
    fn held_by(&self, fetch: &FollowerFetch) -> Option<i64> {
        let in_range = (self.log.start_offset()..=self.log.end_offset()).contains(&fetch.offset);
        let same = in_range && self.divergence(fetch.last_fetched_epoch, fetch.offset).is_none();
        same.then_some(fetch.offset)
    }

    /// The follower is being told this high watermark.
    pub fn told(&mut self, follower: i32, high_watermark: i64) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.follower(follower)
        {
            follower.told = follower.told.max(high_watermark);
        }
    }

    /// Replicas other than this leader that are in sync and known to hold `offset`: node id, and the offset up to which they
    /// hold everything (KIP-392). Empty where this node does not lead.
    pub fn read_replicas(&self, offset: i64) -> Vec<(i32, i64)> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let in_sync = |id: i32| self.assignment.isr.contains(&id);
        let able = leader.followers.iter().filter(|f| f.end >= offset && in_sync(f.id));
        able.map(|follower| (follower.id, follower.end)).collect()
    }

    /// Where the log of a reader that has fetched up to `offset`, last a record of `last_fetched_epoch` (-1: it does not
    /// say), departs from this one; `None` when it does not.
    pub fn divergence(&self, last_fetched_epoch: i32, offset: i64) -> Option<Divergence> {
        if last_fetched_epoch < 0 {
            return None;
        }
        #[cfg(feature = "planted")]
        if self.has(crate::Planted::DivergenceIgnored) {
            return None;
        }
        let end = self.log.end_offset();
        let (epoch, end_offset) = self.log.epochs().end_offset_for(last_fetched_epoch, end)?;
        (epoch < last_fetched_epoch || end_offset < offset)
            .then_some(Divergence { epoch, end_offset })
    }

    /// Reads what is committed: consumers.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read_committed(&self, range: &ReadRange) -> Result<Read, ReadError> {
        self.read_up_to(range, self.high_watermark)
    }

    /// Reads what is committed and decided: consumers that leave out what was aborted. [`Log::aborted_between`] says what that is.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read_stable(&self, range: &ReadRange) -> Result<Read, ReadError> {
        self.read_up_to(range, self.last_stable())
    }

    /// Reads up to the log's end: followers, and the node's own coordinators while they load.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read_all(&self, range: &ReadRange) -> Result<Read, ReadError> {
        self.read_up_to(range, self.log.end())
    }

    fn read_up_to(&self, range: &ReadRange, upper: OffsetPosition) -> Result<Read, ReadError> {
        #[cfg(feature = "planted")]
        let range = if self.has(crate::Planted::ReadSkipsSegment) {
            &ReadRange { offset: self.skipped(range.offset), ..*range }
        } else {
            range
        };
        self.log.read(range.offset, upper, range.max_bytes, range.min_one)
    }

    /// Answers OffsetForLeaderEpoch as leader: the largest known epoch not above `epoch`, and its end.
    ///
    /// # Errors
    /// As [`Replica::serve`].
    pub fn epoch_end(
        &self,
        epoch: i32,
        known_epoch: i32,
    ) -> Result<Option<Divergence>, ServeError> {
        self.serve(known_epoch)?;
        let end = self.log.end_offset();
        if epoch == self.assignment.leader_epoch {
            return Ok(Some(Divergence { epoch, end_offset: end }));
        }
        let found = self.log.epochs().end_offset_for(epoch, end);
        Ok(found.map(|(epoch, end_offset)| Divergence { epoch, end_offset }))
    }
}
