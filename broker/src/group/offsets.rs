//! Offset commits, fetches and deletions, including transactional commits.

use std::collections::HashSet;

use groups::coordinator::{Answer, CommitPartition, Committer, Output};
use groups::{CommittedOffset, EndedTransaction, TransactionalProducer, refusal};
use planted_bugs::planted;
use protocol::{ErrorCode, Str};
use tokio::sync::oneshot;

use super::coordinator::{Coordinator, GroupCoordinator, SlotState};
use crate::partition::Verification;

/// A committed offset, or offset -1 where nothing is committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FetchedOffset {
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) leader_epoch: i32,
    pub(crate) metadata: Str,
    pub(crate) error: ErrorCode,
}

impl FetchedOffset {
    /// Creates a result with an error code and no offset.
    pub(crate) fn none(partition: i32, error: ErrorCode) -> Self {
        Self { partition, offset: -1, leader_epoch: -1, metadata: Str::EMPTY, error }
    }

    fn new(partition: i32, committed: Option<&CommittedOffset>) -> Self {
        match committed {
            None => Self::none(partition, ErrorCode::NONE),
            Some(committed) => Self {
                partition,
                offset: committed.offset,
                leader_epoch: committed.leader_epoch,
                metadata: committed.metadata.clone(),
                error: ErrorCode::NONE,
            },
        }
    }
}

/// Starts verifying a transaction. Returns `None` if it is already open in the partition.
pub(crate) type Begin<'a> = dyn Fn() -> Result<Option<Verification>, ErrorCode> + Send + Sync + 'a;

impl GroupCoordinator {
    /// Commits offsets and waits up to `offsets.commit.timeout.ms`. A timed-out write may still be
    /// committed.
    ///
    /// # Errors
    /// If the commit is rejected or its outcome is unknown.
    pub(crate) async fn commit(
        &self,
        committer: &Committer,
        partitions: &[CommitPartition],
    ) -> Result<(), ErrorCode> {
        let pending = self.submit(&committer.group_id, |coordinator, reply_to, now| {
            coordinator.commit(committer, partitions, reply_to, now)
        });
        written(pending.await?)
    }

    /// Validates the member id and epoch of an OffsetFetch.
    ///
    /// # Errors
    /// If the member or epoch is invalid, or this broker cannot serve the group.
    pub(crate) fn check_fetch(
        &self,
        group_id: &str,
        (member_id, epoch): (Option<&str>, i32),
    ) -> Result<(), ErrorCode> {
        self.inner.read_coordinator(group_id, |coordinator, read_only| {
            match coordinator.check_fetch(group_id, member_id, epoch) {
                // The member's join or epoch bump may be in the uncommitted tail.
                Err(_) if read_only => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
                checked => checked,
            }
        })?
    }

    /// Returns the requested offsets, or all of them. Unknown groups and recreated topics have
    /// none. With `require_stable`, an offset with a pending transactional update returns
    /// UNSTABLE_OFFSET_COMMIT.
    ///
    /// # Errors
    /// If this broker cannot serve the group.
    pub(crate) fn fetch(
        &self,
        group_id: &Str,
        topics: Option<&[(Str, Vec<i32>)]>,
        require_stable: bool,
    ) -> Result<Vec<(Str, Vec<FetchedOffset>)>, ErrorCode> {
        let image = self.inner.image();
        let id = |topic: &Str| image.topic(topic).map(|topic| topic.id);
        self.inner.read_coordinator(group_id, |coordinator, read_only| {
            let is_requested = |topic: &str, partition| {
                let mut topics = topics.into_iter().flatten();
                topics.any(|(name, partitions)| *name == *topic && partitions.contains(&partition))
            };
            let is_uncertain = || {
                coordinator
                    .is_uncertain(group_id, |topic, p| topics.is_none() || is_requested(topic, p))
            };
            planted!(OutdatedOffsetsServed, read_only => false);
            if read_only && is_uncertain() {
                return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
            }
            planted!(UnstableOffsetsServed, require_stable => false);
            let unstable =
                if require_stable { coordinator.unstable(group_id) } else { HashSet::new() };
            let fetched = |topic: &Str, partition, committed: Option<&CommittedOffset>| {
                if unstable.contains(&(&**topic, partition)) {
                    FetchedOffset::none(partition, ErrorCode::UNSTABLE_OFFSET_COMMIT)
                } else {
                    FetchedOffset::new(partition, committed)
                }
            };
            let offsets = coordinator.cell(group_id).map(|cell| &cell.offsets);
            let all = match topics {
                Some(topics) => topics
                    .iter()
                    .map(|(topic, partitions)| {
                        let id = id(topic);
                        let found = |p| coordinator.offset(group_id, (topic, id.as_ref()), p);
                        let get = |p: &i32| fetched(topic, *p, found(*p));
                        (topic.clone(), partitions.iter().map(get).collect())
                    })
                    .collect(),
                None => offsets
                    .into_iter()
                    .flat_map(|offsets| offsets.iter())
                    .map(|(topic, partitions)| {
                        let id = id(topic);
                        let current = partitions.iter().filter(|(_, c)| c.is_of(id.as_ref()));
                        let get = |(p, c): (&i32, &CommittedOffset)| fetched(topic, *p, Some(c));
                        (topic.clone(), current.map(get).collect::<Vec<_>>())
                    })
                    .filter(|(_, partitions)| !partitions.is_empty())
                    .collect(),
            };
            Ok(all)
        })?
    }

    /// Durably deletes committed offsets. Returns one error code per partition.
    ///
    /// # Errors
    /// If the deletion is rejected or its outcome is unknown.
    pub(crate) async fn delete_offsets(
        &self,
        group_id: &Str,
        partitions: &[(Str, i32)],
    ) -> Result<Vec<ErrorCode>, ErrorCode> {
        let inner = &self.inner;
        let (reply_to, response) = oneshot::channel();
        let codes = inner.with_coordinator(group_id, |slot, coordinator| {
            let (codes, outputs) = coordinator.delete_offsets(group_id, partitions, reply_to)?;
            inner.execute(slot, coordinator, outputs);
            Ok::<_, ErrorCode>(codes)
        })??;
        written(response.await.map_err(|_| ErrorCode::NOT_COORDINATOR)?)?;
        Ok(codes)
    }

    /// Deletes a group with its offsets; returns when that is durable.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP, or if this broker cannot serve the group.
    pub(crate) async fn delete(&self, group_id: &Str) -> Result<(), ErrorCode> {
        written(
            self.submit(group_id, |coordinator, reply_to, _| {
                coordinator.delete(group_id, reply_to)
            })
            .await?,
        )
    }

    /// Writes offsets in a transaction and waits up to `offsets.commit.timeout.ms`. They take
    /// effect when the transaction commits.
    ///
    /// `verify` calls the function it is given to start verification and, if needed, confirms this
    /// partition with the transaction coordinator. `supports_epoch_bump` is whether the producer's
    /// epoch is bumped per transaction.
    ///
    /// # Errors
    /// If the commit is rejected or its outcome is unknown.
    pub(crate) async fn commit_within(
        &self,
        (producer, supports_epoch_bump): (TransactionalProducer, bool),
        committer: &Committer,
        partitions: &[CommitPartition],
        verify: impl AsyncFnOnce(i32, &Begin<'_>) -> Result<Option<Verification>, ErrorCode>,
    ) -> Result<(), ErrorCode> {
        let inner = &self.inner;
        planted!(TransactionalOffsetsImmediate, return self.commit(committer, partitions).await);
        let slot = inner.with_coordinator(&committer.group_id, |slot, _| slot.clone())?;
        let begin = || {
            let now_ms = inner.clock.now_ms();
            inner.log.begin_verification(slot.leadership, producer, supports_epoch_bump, now_ms)
        };
        let verification = verify(slot.leadership.partition, &begin).await.map_err(refusal)?;
        let (reply_to, response) = oneshot::channel();
        // Use the same slot, since a verification is valid only within one leadership.
        match &mut *slot.state.lock() {
            SlotState::Ready(coordinator) => {
                let now = inner.now();
                for output in
                    coordinator.commit_within(producer, committer, partitions, reply_to, now)
                {
                    let outputs = match output {
                        Output::Append(write) => {
                            let base_offset = inner.append(&slot, &write, verification);
                            coordinator.appended(&write, base_offset, now)
                        }
                        other => vec![other],
                    };
                    inner.execute(&slot, coordinator, outputs);
                }
            }
            other => return Err(other.error_code()),
        }
        written(response.await.map_err(|_| ErrorCode::NOT_COORDINATOR)?)
    }

    /// Checks that a `__consumer_offsets` partition is ready for a transaction marker.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if it is loading or led elsewhere.
    pub(crate) fn check_ready(&self, partition: i32) -> Result<(), ErrorCode> {
        self.with_partition(partition, |_| ())
    }

    /// Applies or discards a transaction's offsets once its marker is committed.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if the partition is loading. The load may miss the marker, so it must
    /// be rewritten.
    pub(crate) fn complete_transaction(
        &self,
        partition: i32,
        ended: &EndedTransaction,
    ) -> Result<(), ErrorCode> {
        self.with_partition(partition, |coordinator| {
            coordinator.end_transaction(ended, self.inner.now());
        })
    }

    fn with_partition<R>(
        &self,
        partition: i32,
        f: impl FnOnce(&mut Coordinator) -> R,
    ) -> Result<R, ErrorCode> {
        let slot = self.inner.slots.get(partition).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        match &mut *slot.state.lock() {
            SlotState::Ready(coordinator) => Ok(f(coordinator)),
            _ => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }
}

pub(super) fn written(response: Answer) -> Result<(), ErrorCode> {
    match response {
        Answer::Written(result) => result,
        Answer::Joined(_)
        | Answer::Synced(_)
        | Answer::Left(_)
        | Answer::Heartbeat(_)
        | Answer::Streams(_) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}
