//! The writes of a [`Coordinator`], from the decision to the answer.

use protocol::{ErrorCode, Str};

use super::decisions::Reply;
use super::protocols::{Reverted, TOO_LARGE};
use super::{Answer, Coordinator, Output};
use crate::machine::{Effect, JoinAnswer, Now, Persist};
use crate::record::{self, KeyValue};
use crate::shard::Protocol;
use crate::transactional::TransactionalProducer;

/// Names a write of one coordinator.
pub type WriteId = u64;

/// Records that belong into one batch.
#[derive(Debug)]
pub struct Write {
    pub id: WriteId,
    pub records: Vec<KeyValue>,
    /// The batch belongs to the running transaction of this producer.
    pub producer: Option<TransactionalProducer>,
}

/// Why something is written.
#[derive(Debug)]
pub(super) enum Purpose<W> {
    /// A group as it is.
    Group { id: Str, persist: Persist },
    /// Offsets that a member of a group commits.
    Commit { id: Str, member_id: Str, who: W },
    /// A decision about a consumer group or a streams group; the next batches of it are written when this one is in the log.
    Decision {
        id: Str,
        protocol: Protocol,
        reply: Option<Reply<W>>,
        rest: Vec<Vec<KeyValue>>,
        reverted: Option<Box<Reverted>>,
    },
    /// Offsets that are committed within a transaction.
    Transactional(W),
    /// Somebody deletes offsets, or a group.
    Deletion(W),
    /// Nobody waits for it.
    Expiry,
}

impl<W> Coordinator<W> {
    pub(super) fn write(&mut self, records: Vec<KeyValue>, purpose: Purpose<W>) -> Output<W> {
        let id = self.next_id();
        self.writes.insert(id, purpose);
        Output::Append(Write { id, records, producer: None })
    }

    pub(super) fn persist(
        &mut self,
        group_id: &Str,
        persist: Persist,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let Some(cell) = self.shard.cells.get(group_id) else { return };
        match record::group_record(&cell.group) {
            Ok(record) => {
                let purpose = Purpose::Group { id: group_id.clone(), persist };
                out.push(self.write(vec![record], purpose));
            }
            Err(_) => {
                let refused = Err(ErrorCode::INVALID_REQUEST);
                self.group_written(group_id, persist, refused, now, out);
            }
        }
    }

    /// The records of a write are in the log, the first of them at this offset, or the partition has refused them.
    pub fn appended(
        &mut self,
        write: &Write,
        base_offset: Result<i64, ErrorCode>,
        now: Now,
    ) -> Vec<Output<W>> {
        let decided = match self.writes.get(&write.id) {
            Some(Purpose::Decision { id, protocol, .. }) => Some((id.clone(), *protocol)),
            _ => None,
        };
        let Ok(base_offset) = base_offset else {
            if base_offset == Err(TOO_LARGE)
                && let Some(out) = self.keep_protocol(write.id, now)
            {
                return out;
            }
            if let Some((id, _)) = &decided {
                self.undo(id, now);
            }
            return self.written(write.id, base_offset.map(drop), now);
        };
        let transaction = write.producer.map(|producer| producer.id);
        let protocol = decided.as_ref().map(|(_, protocol)| *protocol);
        self.shard.note(base_offset, &write.records, transaction, protocol);
        let Some((id, _)) = decided else { return Vec::new() };
        let mut out = Vec::new();
        self.change_protocol(&id, write.id, now, &mut out);
        out.extend(self.write_rest(write.id));
        out
    }

    /// Goes on with a decision of several batches: its answer waits for the last one.
    fn write_rest(&mut self, write: WriteId) -> Option<Output<W>> {
        let Some(Purpose::Decision { id, protocol, reply, rest, .. }) = self.writes.get_mut(&write)
        else {
            return None;
        };
        if rest.is_empty() {
            return None;
        }
        let (id, reply, mut rest) = (id.clone(), reply.take(), std::mem::take(rest));
        let next = rest.remove(0);
        let purpose =
            Purpose::Decision { id: id.clone(), protocol: *protocol, reply, rest, reverted: None };
        Some(self.write_batch(next, &id, purpose))
    }

    /// Everything before this offset of the log is committed. Call it before [`Coordinator::written`].
    pub fn committed(&mut self, end_offset: i64, now: Now) {
        self.shard.committed(end_offset, now);
    }

    /// A write is committed, or was not in time; the error is in the codes that clients of groups know.
    pub fn written(
        &mut self,
        write: WriteId,
        result: Result<(), ErrorCode>,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        match self.writes.remove(&write) {
            Some(Purpose::Group { id, persist }) => {
                self.group_written(&id, persist, result, now, &mut out);
            }
            Some(Purpose::Commit { id, member_id, who }) => {
                if let Some(cell) = self.shard.cells.get_mut(&id) {
                    cell.group.commit_answered(&member_id, now);
                    cell.pending.answered(&member_id);
                }
                self.schedule(&id, &mut out);
                out.push(Output::Answer(who, Answer::Written(result)));
            }
            Some(Purpose::Decision { id, reply, .. }) => {
                self.decision_written(write, reply, result, now, &mut out);
                self.schedule(&id, &mut out);
            }
            Some(Purpose::Transactional(who) | Purpose::Deletion(who)) => {
                out.push(Output::Answer(who, Answer::Written(result)));
            }
            Some(Purpose::Expiry) | None => {}
        }
        out
    }

    fn group_written(
        &mut self,
        group_id: &Str,
        persist: Persist,
        result: Result<(), ErrorCode>,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let mut effects = Vec::new();
        match (self.shard.cells.get_mut(group_id), persist) {
            (Some(cell), persist) => {
                cell.group.persisted(persist, result, &self.settings, now, &mut effects);
            }
            // The group was deleted meanwhile: the member joins anew.
            (None, Persist::Replaced { request, answer, .. }) => {
                let refused = JoinAnswer::error(answer.member_id, ErrorCode::UNKNOWN_MEMBER_ID);
                effects.push(Effect::Joined(request, refused));
            }
            (None, _) => {}
        }
        self.carry_out(group_id, effects, now, out);
    }
}
