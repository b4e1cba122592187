//! Members that use the classic protocol in a consumer group, see [`crate::consumer`].

use protocol::{ErrorCode, Str};

use super::decisions::Reply;
use super::writes::Purpose;
use super::{Answer, Coordinator, Output};
use crate::consumer::Refusal;
use crate::machine::{Join, JoinAnswer, Leaving, Now, State, Sync, SyncAnswer};
use crate::shard::Protocol;

impl<W> Coordinator<W> {
    /// Whether a group has members by the new protocol.
    pub(super) fn has_consumers(&self, group_id: &str) -> bool {
        let latest = self.cell(group_id).and_then(|cell| cell.latest());
        latest.is_some_and(|group| !group.members.is_empty())
    }

    /// A consumer group or streams group that nobody is in gives way to a classic one when that has a member. Whoever has only been given
    /// an id may not come back with it.
    pub(super) fn close_empty_group(&mut self, group_id: &Str) -> Vec<Output<W>> {
        let cell = self.cell(group_id).filter(|cell| cell.group.state() != State::Empty);
        let tombstones = cell.and_then(|cell| cell.tombstones_besides(Protocol::Classic).ok());
        let Some(tombstones) = tombstones.filter(|tombstones| !tombstones.is_empty()) else {
            return Vec::new();
        };
        vec![self.write(tombstones, Purpose::Expiry)]
    }

    pub(super) fn join_consumers(
        &mut self,
        group_id: &Str,
        join: &Join,
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        if !self.settings.allows_session(join.session_timeout_ms) {
            let error = ErrorCode::INVALID_SESSION_TIMEOUT;
            let answer = Answer::Joined(JoinAnswer::error(join.member_id.clone(), error));
            return vec![Output::Answer(who, answer)];
        }
        let decision = self.decide(group_id, now, |edit| edit.join_classic(join));
        match decision.result {
            Ok(answer) => {
                let member_id = answer.member_id.clone();
                let answer = Answer::Joined(answer);
                let reply = Reply { who, group_id: group_id.clone(), member_id, answer };
                self.write_decision(group_id, decision.changes, Some(reply), now, &mut out);
            }
            Err(Refusal(error, _)) => {
                let answer = JoinAnswer::error(join.member_id.clone(), error);
                out.push(Output::Answer(who, Answer::Joined(answer)));
            }
        }
        self.schedule(group_id, &mut out);
        out
    }

    pub(super) fn sync_consumers(
        &mut self,
        group_id: &Str,
        sync: &Sync,
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let decision = self.decide(group_id, now, |edit| Ok(edit.sync_classic(sync)));
        let answer = decision.result.unwrap_or_else(|Refusal(error, _)| Err(error));
        let answer = Answer::Synced(answer.unwrap_or_else(SyncAnswer::error));
        let member_id = Str::copy(&sync.member_id);
        let reply = Reply { who, group_id: group_id.clone(), member_id, answer };
        self.write_decision(group_id, decision.changes, Some(reply), now, &mut out);
        self.schedule(group_id, &mut out);
        out
    }

    pub(super) fn heartbeat_consumers(
        &mut self,
        group_id: &Str,
        member: (&str, Option<&str>),
        generation: i32,
        now: Now,
    ) -> ErrorCode {
        let decision = self.decide(group_id, now, |edit| Ok(edit.beat_classic(member, generation)));
        let result = decision.result.unwrap_or_else(|Refusal(error, _)| Err(error));
        result.err().unwrap_or(ErrorCode::NONE)
    }

    pub(super) fn leave_consumers(
        &mut self,
        group_id: &Str,
        leaving: &[Leaving],
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let decision = self.decide(group_id, now, |edit| Ok(edit.leave_classic(leaving)));
        let answer = Answer::Left(decision.result.map_err(|Refusal(error, _)| error));
        // There may be several of them, and none is in the group any more.
        let reply = Reply { who, group_id: group_id.clone(), member_id: Str::EMPTY, answer };
        self.write_decision(group_id, decision.changes, Some(reply), now, &mut out);
        self.schedule(group_id, &mut out);
        out
    }
}
