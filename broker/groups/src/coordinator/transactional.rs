//! Offsets that a [`Coordinator`] is given within transactions.

use std::collections::HashSet;

use protocol::ErrorCode;

use super::decisions::Purpose;
use super::offsets::{CommitPartition, Committer, ids, records};
use super::{Answer, Coordinator, Output};
use crate::machine::Now;
use crate::record::KeyValue;
use crate::transactional::{EndedTransaction, TransactionalProducer};

/// What the offsets of all running transactions of a partition may take in memory: a producer may leave them there until its
/// transaction times out.
const MAX_RUNNING_BYTES: usize = 64 * 1024 * 1024;

impl<W> Coordinator<W> {
    /// Commits offsets within the running transaction of a producer: they count when that is committed. `who` is answered when the
    /// records are committed, or time is up.
    pub fn commit_within(
        &mut self,
        producer: TransactionalProducer,
        committer: &Committer,
        partitions: &[CommitPartition],
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let records = match self.transactional_records(committer, partitions, now) {
            Ok(records) if !records.is_empty() => records,
            result => return vec![Output::Answer(who, Answer::Written(result.map(drop)))],
        };
        let mut output = self.write(records, Purpose::Transactional(who));
        if let Output::Append(write) = &mut output {
            write.producer = Some(producer);
        }
        vec![output]
    }

    fn transactional_records(
        &mut self,
        committer: &Committer,
        partitions: &[CommitPartition],
        now: Now,
    ) -> Result<Vec<KeyValue>, ErrorCode> {
        let (group_id, generation) = (&committer.group_id, committer.generation);
        if generation >= 0 && !self.shard.cells.contains_key(group_id) {
            return Err(committer.unknown_group);
        }
        if self.shard.running.bytes() > MAX_RUNNING_BYTES {
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        let cell = self.shard.get_or_create(group_id, now);
        let cell = cell.ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        let (member_id, instance) = (&*committer.member_id, committer.instance_id.as_ref());
        // A producer need not say whose offsets they are: its own epoch keeps others away then.
        let is_anonymous = generation < 0 && member_id.is_empty() && instance.is_none();
        let checked = match (cell.latest(), cell.latest_streams()) {
            (None, None) => cell.group.check_transactional_commit(member_id, instance, generation),
            _ if is_anonymous => Ok(()),
            (Some(group), _) => {
                group.check_commit((member_id, generation), true, ids(partitions, &*self.topics))
            }
            (None, Some(group)) => group.check_commit(committer, true, partitions),
        };
        // Producers do not know of members' epochs.
        checked.map_err(|error| match error {
            ErrorCode::STALE_MEMBER_EPOCH => ErrorCode::ILLEGAL_GENERATION,
            other => other,
        })?;
        records(committer, partitions, now)
    }

    /// A marker is committed in the partition: the offsets of its transaction count now, or nobody will ever see them.
    pub fn end_transaction(&mut self, ended: &EndedTransaction, now: Now) {
        self.committed(ended.marker_offset.saturating_add(1), now);
        self.shard.end(ended);
    }

    /// The partitions for which running transactions have committed offsets of a group.
    pub fn unstable(&self, group_id: &str) -> HashSet<(&str, i32)> {
        self.shard.unstable(group_id)
    }
}

#[cfg(test)]
mod tests;
