//! What members ask of a [`Coordinator`].

use protocol::{ErrorCode, Str};

use super::{Answer, Coordinator, Output};
use crate::machine::{Join, JoinAnswer, Leaving, Now, Sync, SyncAnswer};

impl<W> Coordinator<W> {
    /// A member joins; `who` is answered after the rebalance. The request's id is given here.
    pub fn join(&mut self, group_id: &Str, join: Join, who: W, now: Now) -> Vec<Output<W>> {
        let refuse = |member_id, error| Answer::Joined(JoinAnswer::error(member_id, error));
        if !join.member_id.is_empty() && !self.shard.cells.contains_key(group_id) {
            let answer = refuse(join.member_id, ErrorCode::UNKNOWN_MEMBER_ID);
            return vec![Output::Answer(who, answer)];
        }
        if self.has_consumers(group_id) {
            return self.join_consumers(group_id, &join, who, now);
        }
        if self.has_streams_members(group_id) {
            let answer = refuse(join.member_id, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
            return vec![Output::Answer(who, answer)];
        }
        let request = self.next_id();
        let Some(cell) = self.shard.get_or_create(group_id, now) else {
            let answer = refuse(join.member_id, ErrorCode::COORDINATOR_NOT_AVAILABLE);
            return vec![Output::Answer(who, answer)];
        };
        let mut effects = Vec::new();
        cell.group.join(Join { request, ..join }, &self.settings, now, &mut effects);
        self.shard.waiting.insert(request, who);
        let mut out = self.close_empty_group(group_id);
        self.carry_out(group_id, effects, now, &mut out);
        out
    }

    /// A member asks for its assignment; `who` is answered when the leader's is committed. The request's id is given here.
    pub fn sync(&mut self, group_id: &Str, sync: Sync, who: W, now: Now) -> Vec<Output<W>> {
        if self.has_consumers(group_id) {
            return self.sync_consumers(group_id, &sync, who, now);
        }
        let request = self.next_id();
        let Some(cell) = self.shard.cells.get_mut(group_id) else {
            let answer = Answer::Synced(SyncAnswer::error(ErrorCode::UNKNOWN_MEMBER_ID));
            return vec![Output::Answer(who, answer)];
        };
        let (mut effects, mut out) = (Vec::new(), Vec::new());
        cell.group.sync(Sync { request, ..sync }, now, &mut effects);
        self.shard.waiting.insert(request, who);
        self.carry_out(group_id, effects, now, &mut out);
        out
    }

    /// A member says that it lives.
    pub fn heartbeat(
        &mut self,
        group_id: &str,
        (member_id, instance_id): (&str, Option<&Str>),
        generation: i32,
        now: Now,
    ) -> ErrorCode {
        if self.has_consumers(group_id) {
            let member = (member_id, instance_id.map(|instance| &**instance));
            return self.heartbeat_consumers(&Str::copy(group_id), member, generation, now);
        }
        match self.shard.cells.get_mut(group_id) {
            None => ErrorCode::UNKNOWN_MEMBER_ID,
            Some(cell) => cell.group.heartbeat(member_id, instance_id, generation, now),
        }
    }

    /// Members leave; `who` is answered with one code each.
    pub fn leave(
        &mut self,
        group_id: &Str,
        leaving: &[Leaving],
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        if self.has_consumers(group_id) {
            return self.leave_consumers(group_id, leaving, who, now);
        }
        let Some(cell) = self.shard.cells.get_mut(group_id) else {
            let codes = vec![ErrorCode::UNKNOWN_MEMBER_ID; leaving.len()];
            return vec![Output::Answer(who, Answer::Left(Ok(codes)))];
        };
        let mut effects = Vec::new();
        let leave = |one| cell.group.leave(one, &self.settings, now, &mut effects);
        let codes = leaving.iter().map(leave).collect();
        let mut out = vec![Output::Answer(who, Answer::Left(Ok(codes)))];
        self.carry_out(group_id, effects, now, &mut out);
        out
    }
}

impl SyncAnswer {
    /// The answer of a broker that cannot serve the group. While it loads, the rebalance that the member took part in is lost with the
    /// coordinator that led it: join again.
    pub fn unserved(error: ErrorCode) -> Self {
        Self::error(match error {
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => ErrorCode::REBALANCE_IN_PROGRESS,
            other => other,
        })
    }
}

/// The answer to a heartbeat by a broker that cannot serve the group. Sessions begin anew when it has loaded them.
pub fn unserved_heartbeat(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => ErrorCode::NONE,
        other => other,
    }
}
