use protocol::ErrorCode;
use protocol::records::Batch;
use storage::log::{AppendError, Appended, FlushPlan, OffsetPosition};
use storage::{DiskError, Log};
use thiserror::Error;

use crate::assignment::Eligible;
use crate::follower::LastComplete;
use crate::leader::Leader;
use crate::{Assignment, FollowerFetch, Registration, Rules};

/// What this node is to the partition.
#[derive(Debug)]
pub(crate) enum Role {
    Leader(Leader),
    Follower,
    /// The partition has no leader, or this node is none of its replicas.
    Idle,
}

/// A partition's replica: its log and what this node is to it.
#[derive(Debug)]
pub struct Replica {
    pub(crate) node_id: i32,
    pub(crate) log: Log,
    pub(crate) rules: Rules,
    pub(crate) assignment: Assignment,
    pub(crate) eligible: Eligible,
    /// How much of the log is on disk.
    pub(crate) durable: OffsetPosition,
    pub(crate) high_watermark: OffsetPosition,
    pub(crate) role: Role,
    /// Where the log ended when it was opened.
    pub(crate) opened_end: i64,
    pub(crate) last_complete: LastComplete,
    pub(crate) delete_retention_ms: i64,
    pub(crate) removed: bool,
    #[cfg(feature = "planted")]
    pub(crate) planted: Option<crate::Planted>,
}

/// What an event has changed for those who wait.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[must_use]
pub struct Changed {
    /// The high watermark moved: produces and consumers.
    pub committed: bool,
    /// The leader's log grew: followers.
    pub grown: bool,
    /// This node no longer leads: produces that wait will not be answered from here.
    pub lost: bool,
    /// Leader or leader epoch are others: whoever waits looks again.
    pub role: bool,
}

/// Why a replica does not serve a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ServeError {
    /// The topic was deleted, or the replica taken off this node.
    #[error("the partition has been removed")]
    Removed,
    /// Another node leads, or none.
    #[error("this node does not lead the partition")]
    NotLeader,
    /// The sender knows an older leader epoch.
    #[error("the leader epoch is older than this replica's")]
    FencedEpoch,
    /// The sender knows a newer leader epoch: metadata has not arrived here yet.
    #[error("the leader epoch is newer than this replica's")]
    UnknownEpoch,
    /// Fewer in-sync replicas than `min.insync.replicas`, by this replica's rules or by those of the controller.
    #[error("there are fewer in-sync replicas than min.insync.replicas")]
    NotEnoughReplicas,
    /// A new leader does not know yet how far records are committed (KIP-207).
    #[error("the new leader does not know the high watermark yet")]
    OffsetNotAvailable,
    /// The sender is not a replica of the partition, as far as is known here.
    #[error("the node is not a replica of the partition")]
    NotReplica,
    /// The sender fetches under a registration that is no longer its own (KIP-903).
    #[error("the broker epoch is stale")]
    StaleBrokerEpoch,
}

impl ServeError {
    /// Kafka's code for it.
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Removed => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            // As in Kafka (`Partition.updateFollowerFetchState`): the follower tries again.
            Self::NotLeader | Self::NotReplica | Self::StaleBrokerEpoch => {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            }
            Self::FencedEpoch => ErrorCode::FENCED_LEADER_EPOCH,
            Self::UnknownEpoch => ErrorCode::UNKNOWN_LEADER_EPOCH,
            Self::NotEnoughReplicas => ErrorCode::NOT_ENOUGH_REPLICAS,
            Self::OffsetNotAvailable => ErrorCode::OFFSET_NOT_AVAILABLE,
        }
    }
}

impl Replica {
    /// As [`Replica::new`], with the replicas that the metadata calls eligible to lead (KIP-966).
    pub fn open(
        node_id: i32,
        mut log: Log,
        rules: Rules,
        assignment: Assignment,
        eligible: &[i32],
        high_watermark: Option<i64>,
        now_ms: i64,
    ) -> Self {
        let end = log.end();
        let start = log.start_offset();
        let committed = if *assignment.replicas == [node_id] {
            end
        } else {
            log.bound(high_watermark.unwrap_or(start).clamp(start, end.offset.max(start)))
        };
        // Of no leader and before all epochs, so that what is assigned is news.
        log.producers_mut().committed(committed.offset);
        let nothing =
            Assignment { leader: -1, leader_epoch: -1, partition_epoch: -1, ..assignment.clone() };
        let last_complete = LastComplete::of_log(log.written_before_ms());
        let mut replica = Self {
            node_id,
            log,
            rules,
            assignment: nothing,
            eligible: Eligible::Nobody,
            durable: end,
            high_watermark: committed,
            role: Role::Idle,
            opened_end: end.offset,
            last_complete,
            delete_retention_ms: i64::MAX,
            removed: false,
            #[cfg(feature = "planted")]
            planted: None,
        };
        // Nobody waits yet.
        let _ = replica.assign_with_eligible(assignment, eligible, now_ms);
        replica
    }

    /// The log.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The log, for housekeeping: retention, flush plans, settings. Appending and truncating go through the replica.
    pub fn log_mut(&mut self) -> &mut Log {
        &mut self.log
    }

    /// What the metadata said last.
    pub fn assignment(&self) -> &Assignment {
        &self.assignment
    }

    /// Current rules.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Whether this node leads.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Whether this node follows a leader.
    pub fn is_follower(&self) -> bool {
        matches!(self.role, Role::Follower)
    }

    /// Whether this replica is in sync, as the metadata said last.
    pub fn is_in_sync(&self) -> bool {
        self.assignment.isr.contains(&self.node_id)
    }

    /// Takes what the metadata says now. `eligible`: replicas that may lead without being in sync (KIP-966); while there are any, a
    /// leader commits nothing, whatever its own `min.insync.replicas` says.
    ///
    /// What is older than what is known (by partition epoch) is ignored: an answer of the controller may come before the image that
    /// says the same.
    pub fn assign_with_eligible(
        &mut self,
        next: Assignment,
        eligible: &[i32],
        now_ms: i64,
    ) -> Changed {
        let somebody = eligible.iter().any(|id| !next.isr.contains(id));
        let eligible = if somebody { Eligible::Somebody } else { Eligible::Nobody };
        self.take_assignment(next, eligible, now_ms)
    }

    pub(crate) fn take_assignment(
        &mut self,
        next: Assignment,
        eligible: Eligible,
        now_ms: i64,
    ) -> Changed {
        let known = &self.assignment;
        if self.removed
            || next.partition_epoch < known.partition_epoch
            || next.leader_epoch < known.leader_epoch
        {
            return Changed::default();
        }
        let new_epoch = next.leader_epoch != known.leader_epoch || next.leader != known.leader;
        let decided = next.partition_epoch != known.partition_epoch;
        // Another may have led in an epoch that this node has not seen, and followers truncated to what that one had.
        let passed_over = next.leader_epoch > known.leader_epoch.saturating_add(1);
        #[cfg(feature = "planted")]
        let passed_over = passed_over && !self.has(crate::Planted::ProgressKept);
        let led = self.is_leader();
        self.assignment = next;
        self.eligible = eligible;
        let (leads, follows) = self.wanted_role();
        if leads {
            if passed_over {
                self.role = Role::Idle;
            }
            self.lead(new_epoch || !led, decided, now_ms);
        } else if follows {
            if !self.is_follower() || new_epoch {
                // Epochs under which this node led and wrote nothing would look like a divergence.
                self.log.drop_empty_epochs();
                #[cfg(feature = "planted")]
                if self.has(crate::Planted::TruncateToHighWatermark) {
                    self.cut_at_high_watermark();
                }
            }
            self.role = Role::Follower;
        } else {
            self.role = Role::Idle;
        }
        Changed {
            committed: self.advance(),
            lost: led && !leads,
            role: new_epoch || led != leads,
            grown: false,
        }
    }

    /// Whether this node leads, and whether it follows.
    fn wanted_role(&self) -> (bool, bool) {
        let Assignment { leader, replicas, .. } = &self.assignment;
        let leads = *leader == self.node_id;
        (leads, !leads && *leader >= 0 && replicas.contains(&self.node_id))
    }

    fn lead(&mut self, new_epoch: bool, decided: bool, now_ms: i64) {
        let end = self.log.end_offset();
        if let Role::Leader(leader) = &mut self.role {
            if new_epoch {
                leader.begin_next_epoch(end, &self.assignment, now_ms);
            } else if decided {
                leader.settle();
            }
        } else {
            self.role = Role::Leader(Leader::new(end, now_ms));
        }
        if new_epoch {
            self.log.begin_epoch(self.assignment.leader_epoch);
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.now_ms = leader.now_ms.max(now_ms);
            #[cfg(feature = "planted")]
            if self.planted == Some(crate::Planted::ProgressWiped) {
                leader.followers.clear();
            }
            leader.set_followers(self.node_id, &self.assignment, now_ms);
        }
    }

    /// Takes changed configs.
    pub fn set_rules(&mut self, rules: Rules) -> Changed {
        self.rules = rules;
        Changed { committed: self.advance(), ..Changed::default() }
    }

    /// The topic is gone, or the replica taken off this node: nothing is served or written any more.
    pub fn remove(&mut self) -> Changed {
        let lost = self.is_leader();
        self.removed = true;
        self.role = Role::Idle;
        self.log.fail();
        Changed { lost, role: true, ..Changed::default() }
    }

    /// Whether this node leads, for a sender who may say which leader epoch it knows (-1: it does not).
    ///
    /// # Errors
    /// [`ServeError`]: removed, not leader, epochs.
    pub fn serve(&self, known_epoch: i32) -> Result<(), ServeError> {
        self.serve_any(known_epoch)?;
        match self.role {
            Role::Leader(_) => Ok(()),
            Role::Follower | Role::Idle => Err(ServeError::NotLeader),
        }
    }

    /// As [`Replica::serve`], for what a follower may answer as well (KIP-392: a consumer's fetch).
    ///
    /// # Errors
    /// As [`Replica::serve`].
    pub fn serve_any(&self, known_epoch: i32) -> Result<(), ServeError> {
        if self.removed {
            return Err(ServeError::Removed);
        }
        if matches!(self.role, Role::Idle) {
            return Err(ServeError::NotLeader);
        }
        #[cfg(feature = "planted")]
        if self.has(crate::Planted::EpochsIgnored) {
            return Ok(());
        }
        match known_epoch {
            epoch if epoch < 0 => Ok(()),
            epoch if epoch < self.assignment.leader_epoch => Err(ServeError::FencedEpoch),
            epoch if epoch > self.assignment.leader_epoch => Err(ServeError::UnknownEpoch),
            _ => Ok(()),
        }
    }

    /// Whether a produce with these acks may be appended.
    ///
    /// # Errors
    /// As [`Replica::serve`]; [`ServeError::NotEnoughReplicas`] under acks=all (-1).
    pub fn admit(&self, acks: i16) -> Result<(), ServeError> {
        self.serve(-1)?;
        // The controller keeps replicas eligible only below its minimum. While that is not known the records can wait.
        let enough = self.has_enough_in_sync() && self.eligible != Eligible::Somebody;
        if acks == -1 && !enough { Err(ServeError::NotEnoughReplicas) } else { Ok(()) }
    }

    /// Whether a follower may fetch so, without taking the fetch as its state. Gives the registration that the fetch is judged by.
    ///
    /// # Errors
    /// As [`Replica::serve`]; [`ServeError::NotReplica`], [`ServeError::StaleBrokerEpoch`].
    pub fn admit_fetch(
        &self,
        fetch: &FollowerFetch,
        registered: Option<Registration>,
    ) -> Result<Registration, ServeError> {
        self.serve(fetch.leader_epoch)?;
        let Role::Leader(leader) = &self.role else { return Err(ServeError::NotLeader) };
        let follower = leader.followers.iter().find(|follower| follower.id == fetch.id);
        let follower = follower.ok_or(ServeError::NotReplica)?;
        let registered = registered.ok_or(ServeError::StaleBrokerEpoch)?;
        #[cfg(feature = "planted")]
        let registered = if self.has(crate::Planted::BrokerEpochIgnored) {
            Registration { epoch: fetch.broker_epoch, ..registered }
        } else {
            registered
        };
        let newest = registered.epoch.max(follower.broker_epoch);
        let is_stale = fetch.broker_epoch >= 0 && fetch.broker_epoch < newest;
        if is_stale { Err(ServeError::StaleBrokerEpoch) } else { Ok(registered) }
    }

    /// The end of what is committed, as ListOffsets answers it.
    ///
    /// # Errors
    /// As [`Replica::serve`]; [`ServeError::OffsetNotAvailable`] from a new leader until its high watermark has reached the
    /// start of its epoch: what it knows may be less than its predecessor has told (KIP-207).
    pub fn committed_end(&self, known_epoch: i32) -> Result<i64, ServeError> {
        self.serve(known_epoch)?;
        match &self.role {
            #[cfg(feature = "planted")]
            Role::Leader(_) if self.has(crate::Planted::EndBeforeKnown) => {
                Ok(self.high_watermark.offset)
            }
            Role::Leader(leader) if self.high_watermark.offset < leader.epoch_start => {
                Err(ServeError::OffsetNotAvailable)
            }
            _ => Ok(self.high_watermark.offset),
        }
    }

    /// Appends a batch as leader. The caller has validated it, asked [`Replica::admit`] and the producers' state.
    ///
    /// # Errors
    /// [`AppendError`]; nothing has changed then.
    pub fn append(
        &mut self,
        batch: &Batch,
        append_time_ms: Option<i64>,
        wall_ms: i64,
    ) -> Result<(Appended, Changed), AppendError> {
        let epoch = self.assignment.leader_epoch;
        let end = self.log.end_offset();
        let appended = self.log.append(batch, epoch, append_time_ms, wall_ms)?;
        self.last_complete = LastComplete::At(wall_ms);
        if let Role::Leader(leader) = &mut self.role {
            leader.outgrows(end);
        }
        let committed = self.advance();
        Ok((appended, Changed { committed, grown: true, ..Changed::default() }))
    }

    /// Notes that `plan` has run: what it covered is on disk.
    pub fn flushed(&mut self, plan: &FlushPlan) -> Changed {
        let end = plan.end();
        if self.log.flushed(plan) && end.offset > self.durable.offset {
            self.durable = end;
        }
        Changed { committed: self.advance(), ..Changed::default() }
    }

    /// Closes the log's active segment if its first record is older than this: only closed ones are compacted.
    ///
    /// # Errors
    /// As [`storage::Log::roll_after`].
    pub fn roll_after(&mut self, age_ms: i64, wall_ms: i64) -> Result<(), DiskError> {
        self.log.roll_after(age_ms, wall_ms)?;
        // What ended there ends where the new one begins. As long as nothing more is written nobody else would say so, and the segment in
        // which the high watermark lies is not compacted.
        let end = self.log.end();
        for known in [&mut self.durable, &mut self.high_watermark] {
            if known.offset == end.offset {
                *known = end;
            }
        }
        Ok(())
    }

    /// Whether something in the log is not on disk.
    pub fn needs_flush(&self) -> bool {
        self.durable.offset < self.log.end_offset()
    }

    /// Works with another log from here on, which holds the same records, all of them on disk: the replica has moved to another directory
    /// of this node. Gives the old one back, which takes no writes any more.
    pub fn move_to(&mut self, log: Log) -> (Log, Changed) {
        let mut old = std::mem::replace(&mut self.log, log);
        old.fail();
        self.durable = self.log.end();
        // The segments are others, and may begin elsewhere.
        self.high_watermark = self.log.bound(self.high_watermark.offset);
        (old, Changed { committed: self.advance(), ..Changed::default() })
    }
}
