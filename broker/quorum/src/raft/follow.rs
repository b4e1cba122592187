//! The follower's side of fetching: frames, divergence, snapshots.
//!
//! Whom to ask, and what others say of the leader.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use protocol::Uuid;

use super::effect::Effect;
use super::message::{Answer, Call, Fetched, Request};
use super::state::Role;
use super::voters::{Voter, VoterSet};
use super::{MAX_SNAPSHOT_BYTES, MAX_SNAPSHOT_CHUNK_BYTES, Raft};
use crate::log::{Frame, SnapshotId};

/// What a follower has asked for; one request at a time.
#[derive(Debug, Clone, Default)]
pub(super) struct Fetcher {
    pub(super) outstanding: Option<Outstanding>,
    /// Not before this.
    pub(super) next_at: u64,
    pub(super) download: Option<Download>,
    /// What the leader said to be committed.
    pub(super) leader_high_watermark: u64,
    /// Attempts in a row that found nobody listening.
    pub(super) refused: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Outstanding {
    pub(super) to: i32,
    pub(super) id: u64,
    pub(super) until: u64,
}

/// Why a request has no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoAnswer {
    /// Nothing was heard: the request or its answer may be lost, or late.
    Silence,
    /// The connection was refused: nobody listens where the node is said to be.
    Refused,
}

/// A process that restarts may be refused for a moment although it goes on: so many refusals in a row mean that it has
/// ended.
const REFUSALS: u32 = 2;
/// A follower that sees the leader's process end waits for a random part of this part of the election timeout: all
/// followers see it at the same time.
const HASTE: u64 = 4;

/// A snapshot that is being fetched.
#[derive(Debug, Clone)]
pub(super) struct Download {
    pub(super) id: SnapshotId,
    pub(super) bytes: BytesMut,
}

impl Fetcher {
    pub(super) fn due_at(&self) -> u64 {
        self.outstanding.map_or(self.next_at, |outstanding| outstanding.until)
    }

    fn failed(&mut self, to: i32, id: u64, next_at: u64, why: NoAnswer) {
        if self.outstanding.is_some_and(|of| (of.to, of.id) == (to, id)) {
            self.outstanding = None;
            self.next_at = next_at;
            self.refused = match why {
                NoAnswer::Silence => 0,
                NoAnswer::Refused => self.refused.saturating_add(1),
            };
        }
    }
}

impl Raft {
    /// Sends the next fetch when there is none on its way: to the leader, or (who may not elect one) to anybody who may
    /// know it.
    pub(super) fn poll_fetch(&mut self) {
        let leader = match &self.role {
            Role::Follower { leader, .. } => Some(*leader),
            Role::Unattached { .. } if !self.can_campaign() => None,
            _ => return,
        };
        if let Some(outstanding) = self.fetcher.outstanding {
            if self.now < outstanding.until {
                return;
            }
            self.fetcher.outstanding = None;
            self.fetcher.next_at = self.now;
        }
        // A fetch says what is durable.
        if self.now < self.fetcher.next_at || self.durable_end != self.log.end() {
            return;
        }
        let Some(to) = leader.or_else(|| self.any_contact()) else {
            self.fetcher.next_at = self.now + self.timing.fetch_timeout_ms;
            return;
        };
        let call = self.next_fetch();
        let id = self.ask(to, self.hard.epoch, call);
        let wait = self.timing.request_timeout_ms + self.timing.fetch_max_wait_ms;
        self.fetcher.outstanding = Some(Outstanding { to, id, until: self.now + wait.max(1) });
    }

    /// A request of this replica will have no answer.
    pub fn request_failed(&mut self, now: u64, to: i32, id: u64, why: NoAnswer) {
        self.at(now);
        self.fetcher.failed(to, id, self.now + self.timing.retry_backoff_ms, why);
        if self.fetcher.refused >= REFUSALS && self.leader() == Some(to) {
            self.bury_leader();
        }
        self.poll_fetch();
    }

    /// The leader's process has ended: it need not be waited for. If it lives after all, the other voters follow it still
    /// and the pre-vote fails.
    fn bury_leader(&mut self) {
        self.lost_epoch = Some(self.hard.epoch);
        let wait = self.random.below(self.timing.election_timeout_ms / HASTE + 1);
        self.become_unattached(self.hard.epoch);
        if let Role::Unattached { election_at } = &mut self.role {
            *election_at = self.now + wait;
        }
    }

    fn next_fetch(&self) -> Call {
        match &self.fetcher.download {
            Some(download) => Call::FetchSnapshot {
                offset: download.id.offset,
                snapshot_epoch: download.id.epoch,
                position: download.bytes.len() as u64,
                max_bytes: MAX_SNAPSHOT_CHUNK_BYTES as u32,
            },
            None => Call::Fetch {
                offset: self.log.end(),
                last_epoch: self.log.last_epoch(),
                max_bytes: self.max_fetch_bytes,
                max_wait_ms: self.timing.fetch_max_wait_ms.min(u64::from(u32::MAX)) as u32,
                high_watermark: self.high_watermark,
            },
        }
    }

    /// Takes the answer to a fetch (or what came in its place).
    pub(super) fn on_fetch_answer(&mut self, from: i32, id: u64, epoch: i32, answer: Answer) {
        if self.fetcher.outstanding.is_none_or(|of| (of.to, of.id) != (from, id)) {
            return;
        }
        self.fetcher.outstanding = None;
        self.fetcher.refused = 0;
        let (now, backoff) = (self.now, self.timing.retry_backoff_ms.max(1));
        // Answers that bring nothing on must not be asked for again at once.
        self.fetcher.next_at = now + backoff;
        let timeout = self.timing.fetch_timeout_ms;
        let from_leader = epoch == self.hard.epoch;
        match &mut self.role {
            Role::Follower { leader, gone_at } if *leader == from && from_leader => {
                if matches!(answer, Answer::Fetch { .. } | Answer::Snapshot { .. }) {
                    *gone_at = now + timeout;
                }
            }
            _ => return,
        }
        match answer {
            Answer::Fetch { offset, last_epoch, high_watermark, fetched } => {
                if (offset, last_epoch) != (self.log.end(), self.log.last_epoch()) {
                    return;
                }
                self.fetcher.next_at = now;
                match fetched {
                    Fetched::Frames(frames) => self.take_frames(frames, high_watermark),
                    Fetched::Diverging { epoch, end_offset } => self.part(epoch, end_offset),
                    Fetched::Snapshot { offset, epoch } => {
                        self.begin_download(SnapshotId { offset, epoch });
                    }
                }
            }
            Answer::Snapshot { offset, snapshot_epoch, position, total_bytes, bytes } => {
                let id = SnapshotId { offset, epoch: snapshot_epoch };
                self.take_chunk(id, position, total_bytes, &bytes);
            }
            Answer::Refused(super::Refusal::NotLeader) => {
                // It led this epoch and does not any more.
                self.lost_epoch = Some(self.hard.epoch);
                self.become_unattached(self.hard.epoch);
                self.fetcher.next_at = now + backoff;
            }
            _ => self.fetcher.download = None,
        }
    }

    fn take_frames(&mut self, frames: Vec<Frame>, high_watermark: u64) {
        for frame in frames {
            let epochs = self.log.last_epoch()..=self.hard.epoch;
            if frame.first_offset() != self.log.end() || !epochs.contains(&frame.epoch()) {
                self.fetcher.next_at = self.now + self.timing.retry_backoff_ms;
                break;
            }
            self.take_frame(&frame);
            self.push(Effect::Append(frame));
        }
        self.fetcher.leader_high_watermark = high_watermark;
        self.follow_high_watermark();
    }

    /// What the leader said to be committed, as far as it is on this disk.
    pub(super) fn follow_high_watermark(&mut self) {
        let committed = self.fetcher.leader_high_watermark.min(self.durable_end);
        if committed > self.high_watermark {
            self.high_watermark = committed;
            self.push(Effect::Committed(committed));
        }
    }

    /// The leader's log parts from this one: cuts off what the leader cannot have.
    fn part(&mut self, epoch: i32, end_offset: u64) {
        let to = self.log.common_end(epoch, end_offset);
        #[cfg(feature = "planted")]
        let to = self.cut_committed(to);
        if to < self.high_watermark {
            let committed = self.high_watermark;
            return self.push(Effect::Diverged { end_offset: to, committed });
        }
        if to >= self.log.end() {
            // Nothing to cut: the answer makes no sense, and neither does the same question at once.
            self.fetcher.next_at = self.now + self.timing.retry_backoff_ms.max(1);
            return;
        }
        self.truncate(to);
    }

    pub(super) fn truncate(&mut self, to: u64) {
        self.log.truncate(to);
        self.voters.truncate(to);
        self.durable_end = self.durable_end.min(to);
        self.push(Effect::Truncate(to));
    }

    fn begin_download(&mut self, id: SnapshotId) {
        if id.offset > 0 && id.offset < self.high_watermark {
            let committed = self.high_watermark;
            return self.push(Effect::Diverged { end_offset: id.offset, committed });
        }
        if id.offset == 0 {
            self.fetcher.next_at = self.now + self.timing.retry_backoff_ms.max(1);
            return;
        }
        self.fetcher.download = Some(Download { id, bytes: BytesMut::new() });
    }

    fn take_chunk(&mut self, id: SnapshotId, position: u64, total_bytes: u64, bytes: &Bytes) {
        let Some(download) = &mut self.fetcher.download else { return };
        if download.id != id || download.bytes.len() as u64 != position {
            return;
        }
        self.fetcher.next_at = self.now;
        download.bytes.extend_from_slice(bytes);
        let have = download.bytes.len() as u64;
        if have > MAX_SNAPSHOT_BYTES
            || have > total_bytes
            || (bytes.is_empty() && have < total_bytes)
        {
            self.fetcher.download = None;
            self.fetcher.next_at = self.now + self.timing.retry_backoff_ms.max(1);
        } else if have == total_bytes {
            let bytes = std::mem::take(&mut download.bytes).freeze();
            self.fetcher.download = None;
            self.push(Effect::Install { id, bytes });
        }
    }

    /// The snapshot of an [`Effect::Install`] is in place of the log (`Some`, with the voters that it names), or is damaged
    /// and nothing has changed (`None`).
    pub fn installed(&mut self, now: u64, snapshot: Option<(SnapshotId, Option<VoterSet>)>) {
        self.now = self.now.max(now);
        match snapshot {
            None => self.fetcher.next_at = self.now + self.timing.fetch_timeout_ms,
            Some((id, voters)) => {
                self.log.reset(id);
                self.voters.reset(voters);
                self.durable_end = id.offset;
                if id.offset > self.high_watermark {
                    self.high_watermark = id.offset;
                    self.push(Effect::Committed(id.offset));
                }
            }
        }
        self.poll_fetch();
    }

    /// Sends a request; gives its id. A vote is asked of a voter's disk, everything else of whatever disk the node has.
    pub(super) fn ask(&mut self, to: i32, epoch: i32, call: Call) -> u64 {
        let votes = matches!(call, Call::Vote { .. });
        let directory = self.voters.current().directory(to).filter(|_| votes);
        self.ask_replica(Voter { id: to, directory_id: directory.unwrap_or_default() }, epoch, call)
    }

    /// As [`Raft::ask`], of one disk only, unless its id is zero.
    pub(super) fn ask_replica(&mut self, to: Voter, epoch: i32, call: Call) -> u64 {
        let id = self.next_id;
        self.next_id = self.next_id.wrapping_add(1);
        let request = Request {
            cluster_id: Arc::clone(&self.cluster_id),
            from: self.me,
            to_directory: to.directory_id,
            epoch,
            call,
        };
        self.push(Effect::Request { to: to.id, id, request });
        id
    }

    /// Other voters' node ids.
    pub(super) fn peers(&self) -> Vec<i32> {
        let voters = self.voters.current().iter().map(|voter| voter.id);
        voters.filter(|id| *id != self.me.id).collect()
    }

    /// Anybody who may know the leader.
    pub(super) fn any_contact(&mut self) -> Option<i32> {
        let mut all: BTreeSet<i32> = self.peers().into_iter().collect();
        all.extend(self.contacts.iter().copied().filter(|id| *id != self.me.id));
        self.any_of(&all)
    }

    /// A contact that is no voter as far as this replica knows. Its own voters may all have been replaced while it was away:
    /// then only others can say who leads.
    pub(super) fn any_contact_beside_voters(&mut self) -> Option<i32> {
        let voters = self.voters.current();
        let others = self.contacts.iter().copied().filter(|id| voters.directory(*id).is_none());
        let others: BTreeSet<i32> = others.filter(|id| *id != self.me.id).collect();
        self.any_of(&others)
    }

    fn any_of(&mut self, ids: &BTreeSet<i32>) -> Option<i32> {
        if ids.is_empty() {
            return None;
        }
        let index = self.random.below(ids.len() as u64) as usize;
        ids.iter().nth(index).copied()
    }

    /// Takes what another replica knows of the leader. Two voters that have both lost the leader must not keep saying to
    /// each other that there is one: of a lost leader only its own word counts.
    pub(super) fn learn_leader(&mut self, from: i32, epoch: i32, leader: Option<i32>) {
        let lost = self.lost_epoch == Some(epoch) && self.can_campaign();
        let leader = leader.filter(|of| *of != self.me.id);
        match leader {
            Some(leader)
                if epoch > self.hard.epoch
                    || (epoch == self.hard.epoch && self.leader().is_none()) =>
            {
                if !lost || leader == from {
                    self.become_follower(epoch, leader);
                } else {
                    self.ask_lost_leader(leader);
                }
            }
            None if epoch > self.hard.epoch => self.become_unattached(epoch),
            _ => {}
        }
    }

    /// Others still follow a leader that this replica has lost. When it is one of the voters that this replica knows, the
    /// campaign asks it anyway. Who was removed while it was away may not know the leader as a voter.
    fn ask_lost_leader(&mut self, leader: i32) {
        let asks = matches!(self.role, Role::Campaign { pre_vote: true, .. });
        if asks && self.voters.current().directory(leader).is_none() {
            let to = Voter { id: leader, directory_id: Uuid::ZERO };
            self.ask_replica(to, self.hard.epoch, self.vote_call(true));
        }
    }

    /// The question for a vote, or whether it would be given.
    pub(super) fn vote_call(&self, pre_vote: bool) -> Call {
        Call::Vote { pre_vote, last_epoch: self.log.last_epoch(), end_offset: self.log.end() }
    }
}
