//! Share sessions: the partitions that each member fetches from one broker.
//!
//! A request with epoch 0 opens a session, or replaces the member's previous one. Each later request
//! has the next epoch and lists only changes. Epoch -1 closes the session.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{ErrorCode, Str, Uuid};

pub const INITIAL_EPOCH: i32 = 0;
pub const FINAL_EPOCH: i32 = -1;
/// The maximum number of partitions in all sessions of a broker.
const MAX_PARTITIONS: usize = 1_000_000;
const MAX_SESSION_PARTITIONS: usize = 20_000;

/// A topic id and partition index.
pub type PartitionId = (Uuid, i32);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Member {
    pub group_id: Str,
    pub member_id: Str,
}

/// Identifies one of a member's successive sessions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionId {
    pub member: Member,
    number: u64,
}

/// A partition of a session, as one fetch sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionPartition {
    pub id: PartitionId,
    /// Whether this fetch has added it.
    pub is_new: bool,
}

#[derive(Debug)]
struct Session<G> {
    id: SessionId,
    next_epoch: i32,
    fetches: usize,
    partitions: BTreeSet<PartitionId>,
    _guard: G,
}

/// A broker's sessions. Each holds a guard of type `G`, which is dropped when it ends.
#[derive(Debug)]
pub struct Sessions<G> {
    by_member: BTreeMap<Member, Session<G>>,
    max_sessions: usize,
    partitions: usize,
    opened: u64,
}

impl<G> Sessions<G> {
    pub fn new(max_sessions: usize) -> Self {
        Self { by_member: BTreeMap::new(), max_sessions, partitions: 0, opened: 0 }
    }

    pub fn count(&self) -> usize {
        self.by_member.len()
    }

    /// Opens a session without partitions.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED.
    pub fn open(&mut self, member: &Member, guard: G) -> Result<SessionId, ErrorCode> {
        self.remove(member);
        if self.count() >= self.max_sessions {
            return Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED);
        }
        // The request's strings would keep its whole buffer in memory.
        let member = Member {
            group_id: Str::copy(&member.group_id),
            member_id: Str::copy(&member.member_id),
        };
        self.opened += 1;
        let id = SessionId { member: member.clone(), number: self.opened };
        let session = Session {
            id: id.clone(),
            next_epoch: 1,
            fetches: 0,
            partitions: BTreeSet::new(),
            _guard: guard,
        };
        self.by_member.insert(member, session);
        Ok(id)
    }

    /// Accepts the next request of an open session.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND or INVALID_SHARE_SESSION_EPOCH.
    pub fn resume(&mut self, member: &Member, epoch: i32) -> Result<SessionId, ErrorCode> {
        if epoch == INITIAL_EPOCH {
            return Err(ErrorCode::INVALID_SHARE_SESSION_EPOCH);
        }
        let session = self.by_member.get_mut(member).ok_or(ErrorCode::SHARE_SESSION_NOT_FOUND)?;
        if epoch == session.next_epoch {
            session.next_epoch = epoch.checked_add(1).unwrap_or(1);
        } else if epoch != FINAL_EPOCH {
            return Err(ErrorCode::INVALID_SHARE_SESSION_EPOCH);
        }
        Ok(session.id.clone())
    }

    /// Applies a fetch's changes and returns the session's partitions. Each fetch starts with another
    /// one, so that a backlog in one partition does not starve the others.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND or SHARE_SESSION_LIMIT_REACHED.
    pub fn update(
        &mut self,
        id: &SessionId,
        listed: impl Iterator<Item = PartitionId>,
        forgotten: impl Iterator<Item = PartitionId>,
    ) -> Result<Vec<SessionPartition>, ErrorCode> {
        let session = self.by_member.get_mut(&id.member).filter(|session| session.id == *id);
        let session = session.ok_or(ErrorCode::SHARE_SESSION_NOT_FOUND)?;
        let added: BTreeSet<_> = listed.filter(|id| !session.partitions.contains(id)).collect();
        if self.partitions + added.len() > MAX_PARTITIONS
            || session.partitions.len() + added.len() > MAX_SESSION_PARTITIONS
        {
            return Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED);
        }
        session.partitions.extend(&added);
        self.partitions += added.len();
        self.partitions -= forgotten.filter(|id| session.partitions.remove(id)).count();
        let partitions = session.partitions.iter();
        let mut partitions: Vec<_> =
            partitions.map(|&id| SessionPartition { id, is_new: added.contains(&id) }).collect();
        partitions.rotate_left(session.fetches % session.partitions.len().max(1));
        session.fetches += 1;
        Ok(partitions)
    }

    pub fn is_open(&self, id: &SessionId) -> bool {
        self.by_member.get(&id.member).is_some_and(|session| session.id == *id)
    }

    /// Closes a session. Returns `false` if it has already ended or was replaced.
    pub fn close(&mut self, id: &SessionId) -> bool {
        let is_open = self.is_open(id);
        if is_open {
            self.remove(&id.member);
        }
        is_open
    }

    fn remove(&mut self, member: &Member) {
        if let Some(session) = self.by_member.remove(member) {
            self.partitions -= session.partitions.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: &'static str) -> Member {
        Member { group_id: "g".into(), member_id: id.into() }
    }

    /// KAFKA-19950.
    #[test]
    fn closing_a_replaced_session_keeps_its_successor() {
        let mut sessions = Sessions::new(1);
        let replaced = sessions.open(&member("a"), ()).unwrap();
        let current = sessions.open(&member("a"), ()).unwrap();
        assert!(!sessions.close(&replaced));
        assert_eq!(sessions.resume(&member("a"), 1).as_ref(), Ok(&current));
        assert_eq!(sessions.open(&member("b"), ()), Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED));
        assert!(sessions.close(&current));
        assert!(sessions.open(&member("b"), ()).is_ok());
    }

    #[test]
    fn fetches_rotate_through_the_partitions() {
        let mut sessions = Sessions::new(1);
        let id = sessions.open(&member("a"), ()).unwrap();
        let mut update = |listed: &[i32], forgotten: &[i32]| {
            let with_topic = |index: &i32| (Uuid::ZERO, *index);
            let partitions = sessions.update(
                &id,
                listed.iter().map(with_topic),
                forgotten.iter().map(with_topic),
            );
            Vec::from_iter(partitions.unwrap().iter().map(|it| (it.id.1, it.is_new)))
        };
        assert_eq!(update(&[0, 1], &[]), [(0, true), (1, true)]);
        assert_eq!(update(&[1], &[]), [(1, false), (0, false)]);
        assert_eq!(update(&[0, 2], &[0, 7]), [(1, false), (2, true)]);
        sessions.close(&id);
        assert_eq!(sessions.partitions, 0);
    }
}
