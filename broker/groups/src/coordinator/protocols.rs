//! Groups that change their protocol with a decision.

use std::sync::Arc;

use protocol::{ErrorCode, Str};

use super::writes::Purpose;
use super::{Coordinator, Output, WriteId};
use crate::consumer::{self, Change};
use crate::machine::{Group, Now};
use crate::record::{self, KeyValue};

/// What [`crate::refusal`] makes of it that a batch is too large.
pub(super) const TOO_LARGE: ErrorCode = ErrorCode::INVALID_COMMIT_OFFSET_SIZE;

/// A consumer group that becomes a classic one.
#[derive(Debug)]
pub(super) struct Reverted {
    group: Group,
    /// The decision without that.
    changes: Vec<Change>,
}

impl<W> Coordinator<W> {
    /// Ends a consumer group whose last member with the new protocol has gone: the others go on with the classic one. Gives the record of that,
    /// which belongs into the same batch as the changes.
    pub(super) fn revert(
        &mut self,
        group_id: &Str,
        changes: &mut Vec<Change>,
        now: Now,
    ) -> Option<(Box<Reverted>, KeyValue)> {
        let (allowed, max_size) =
            (self.consumers.all.migration.downgrades(), self.settings.max_size);
        let topics = Arc::clone(&self.topics);
        let consumer = self.consumer(group_id)?;
        let too_many = consumer.memory.too_many.unwrap_or(usize::MAX);
        let group = consumer.latest.as_ref().filter(|group| {
            let count = group.members.len();
            allowed && group.is_classic() && count <= max_size && count < too_many
        })?;
        // Its members go on in the epoch that they know, not in one that this decision has begun.
        let begun = changes.iter().find_map(|change| match change {
            Change::Group(Some((epoch, _))) => Some(epoch - 1),
            _ => None,
        });
        let generation = begun.unwrap_or(group.epoch);
        let reverted = consumer::revert(group, (group_id, generation), &*topics, now);
        let record = record::group_record(&reverted).ok()?;
        let decided = changes.clone();
        changes.extend(group.removal());
        for id in consumer.latest.take().iter().flat_map(|group| group.members.keys()) {
            consumer.memory.timers.forget(id);
        }
        Some((Box::new(Reverted { group: reverted, changes: decided }), record))
    }

    /// The partition does not take the batch of a decision. If the group was to become a classic one with it, it stays as it is, and the rest
    /// of the decision is written; `None`: it was not.
    pub(super) fn keep_protocol(&mut self, write: WriteId, now: Now) -> Option<Vec<Output<W>>> {
        let is_change = |of: &Purpose<W>| matches!(of, Purpose::Decision { reverted: Some(_), .. });
        let purpose = self.writes.get(&write).is_some_and(is_change);
        let purpose = purpose.then(|| self.writes.remove(&write)).flatten();
        let Some(Purpose::Decision { id, reply, reverted: Some(reverted), .. }) = purpose else {
            return None;
        };
        self.undo_to(&id, &reverted.changes, now);
        if let Some(consumer) = self.consumer(&id) {
            consumer.memory.too_many = consumer.latest.as_ref().map(|group| group.members.len());
        }
        if let Some((reply, cell)) = reply.as_ref().zip(self.shard.cells.get_mut(&id)) {
            cell.pending.answered(&reply.member_id);
        }
        let mut out = Vec::new();
        self.write_decision(&id, reverted.changes, reply, now, &mut out);
        Some(out)
    }

    /// A decision is in the log. If the group has another protocol with it, whoever waits is told to join again.
    pub(super) fn change_protocol(
        &mut self,
        group_id: &Str,
        write: WriteId,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let reverted = match self.writes.get_mut(&write) {
            Some(Purpose::Decision { reverted, .. }) => reverted.take(),
            _ => None,
        };
        let Some(cell) = self.shard.cells.get_mut(group_id) else { return };
        let mut effects = Vec::new();
        if let Some(reverted) = reverted {
            cell.group = reverted.group;
            cell.group.restart(&self.settings, now, &mut effects);
        } else if cell.group.protocol_type().is_some()
            && (cell.latest().is_some() || cell.latest_streams().is_some())
        {
            let new = Group::new(group_id.clone(), now);
            std::mem::replace(&mut cell.group, new).dissolve(&mut effects);
        }
        self.carry_out(group_id, effects, now, out);
    }
}
