use std::collections::HashMap;

use bytes::Bytes;
use protocol::{ErrorCode, Str};

use super::member::timeout;
use super::{
    Effect, Group, GroupSettings, InitialDelay, JoinAnswer, Member, Now, Persist, Rebalance,
    RequestId, State, SyncPhase,
};

/// A SyncGroup request.
#[derive(Debug, Clone)]
pub struct Sync {
    pub request: RequestId,
    pub generation: i32,
    pub member_id: Str,
    pub instance_id: Option<Str>,
    pub protocol_type: Option<Str>,
    pub protocol_name: Option<Str>,
    /// From the leader: member id → assignment.
    pub assignments: HashMap<Str, Bytes>,
}

/// A SyncGroup response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncAnswer {
    pub error: ErrorCode,
    pub protocol_type: Option<Str>,
    pub protocol_name: Option<Str>,
    pub assignment: Bytes,
}

impl SyncAnswer {
    /// Creates an error response.
    pub fn error(error: ErrorCode) -> Self {
        Self { error, protocol_type: None, protocol_name: None, assignment: Bytes::new() }
    }
}

impl Group {
    /// Starts a rebalance, unless one is under way.
    pub(super) fn rebalance_if_possible(
        &mut self,
        settings: &GroupSettings,
        now: Now,
        out: &mut Vec<Effect>,
    ) {
        let rebalance = match self.state {
            State::PreparingRebalance | State::Dead => return,
            State::Empty => {
                let delay = settings.initial_rebalance_delay_ms;
                Rebalance {
                    deadline: now.monotonic_ms + delay,
                    initial: Some(InitialDelay {
                        remaining_ms: self.rebalance_timeout_ms().saturating_sub(delay),
                        new_member: false,
                    }),
                }
            }
            State::CompletingRebalance | State::Stable => {
                self.complete_syncs(ErrorCode::REBALANCE_IN_PROGRESS, now, out);
                Rebalance {
                    deadline: now.monotonic_ms + self.rebalance_timeout_ms(),
                    initial: None,
                }
            }
        };
        self.sync = None;
        self.rebalance = Some(rebalance);
        self.enter(State::PreparingRebalance, now);
    }

    /// Completes the join phase once all members have joined.
    pub(super) fn complete_join_if_ready(
        &mut self,
        settings: &GroupSettings,
        now: Now,
        out: &mut Vec<Effect>,
    ) {
        let Some(rebalance) = &mut self.rebalance else { return };
        let is_due = rebalance.deadline <= now.monotonic_ms;
        if let Some(initial) = &mut rebalance.initial {
            if !is_due {
                return;
            }
            if initial.new_member && initial.remaining_ms > 0 {
                let delay = settings.initial_rebalance_delay_ms.min(initial.remaining_ms);
                initial.remaining_ms -= delay;
                initial.new_member = false;
                rebalance.deadline = now.monotonic_ms + delay;
                if delay > 0 {
                    return;
                }
            }
            self.complete_join(now, out);
            return;
        }
        let have_all_joined =
            self.pending.is_empty() && self.members.values().all(|member| member.joining.is_some());
        if have_all_joined || is_due {
            self.complete_join(now, out);
        }
    }

    fn complete_join(&mut self, now: Now, out: &mut Vec<Effect>) {
        let is_missing = |m: &Member| m.joining.is_none() && m.instance_id.is_none();
        let missing: Vec<Str> =
            self.members.values().filter(|m| is_missing(m)).map(|m| m.id.clone()).collect();
        for id in missing {
            self.remove_member(&id, out);
        }
        if !self.members.is_empty() && !self.elect_joined_leader() {
            // Only static members remain and none has rejoined. Wait for their sessions to expire.
            let deadline = now.monotonic_ms + self.rebalance_timeout_ms().max(1);
            self.rebalance = Some(Rebalance { deadline, initial: None });
            return;
        }
        self.rebalance = None;
        self.generation = self.generation.checked_add(1).unwrap_or(1);
        if self.members.is_empty() {
            self.protocol_name = None;
            self.leader = None;
            self.enter(State::Empty, now);
            out.push(Effect::Persist(Persist::Emptied));
            return;
        }
        self.protocol_name = self.choose_protocol();
        self.enter(State::CompletingRebalance, now);
        self.sync = Some(SyncPhase {
            deadline: now.monotonic_ms + self.rebalance_timeout_ms(),
            missing: self.members.keys().cloned().collect(),
            assignment: None,
        });
        self.complete_joins(now, out);
    }

    fn complete_joins(&mut self, now: Now, out: &mut Vec<Effect>) {
        let waiting: Vec<Str> = self.members.keys().cloned().collect();
        for id in waiting {
            let response = self.join_response(&id);
            let Some(member) = self.members.get_mut(&id) else { continue };
            member.is_new = false;
            member.touch(now);
            if let Some(request) = member.joining.take() {
                out.push(Effect::Joined(request, response));
            }
        }
    }

    /// Replaces a leader that has not rejoined with a member that has.
    fn elect_joined_leader(&mut self) -> bool {
        let has_joined = |id: &Str| self.members.get(id).is_some_and(|m| m.joining.is_some());
        if self.leader.as_ref().is_some_and(has_joined) {
            return true;
        }
        match self.members.values().find(|member| member.joining.is_some()) {
            Some(member) => {
                self.leader = Some(member.id.clone());
                true
            }
            None => false,
        }
    }

    /// Selects the most preferred of the protocols that all members support.
    pub(super) fn choose_protocol(&self) -> Option<Str> {
        let is_common =
            |name: &Str| self.members.values().all(|member| member.supports(name.as_str()));
        let first = self.members.values().next()?;
        let mut votes: Vec<(Str, usize)> = first
            .protocols
            .iter()
            .filter(|(name, _)| is_common(name))
            .map(|(name, _)| (name.clone(), 0))
            .collect();
        for member in self.members.values() {
            let choice = member
                .protocols
                .iter()
                .find_map(|(name, _)| votes.iter().position(|(candidate, _)| candidate == name));
            if let Some(choice) = choice {
                votes[choice].1 += 1;
            }
        }
        let max_votes = votes.iter().map(|(_, n)| *n).max()?;
        votes.into_iter().find(|(_, n)| *n == max_votes).map(|(name, _)| name)
    }

    pub(super) fn rebalance_timeout_ms(&self) -> u64 {
        self.members.values().map(|m| timeout(m.rebalance_timeout_ms)).max().unwrap_or(0)
    }

    /// Removes a member and fails its pending requests. The caller starts a rebalance.
    pub(super) fn remove_member(&mut self, id: &str, out: &mut Vec<Effect>) {
        let Some(member) = self.members.remove(id) else { return };
        if let Some(request) = member.joining {
            let response = JoinAnswer::error(member.id.clone(), ErrorCode::UNKNOWN_MEMBER_ID);
            out.push(Effect::Joined(request, response));
        }
        if let Some(request) = member.syncing {
            let response = SyncAnswer::error(ErrorCode::UNKNOWN_MEMBER_ID);
            out.push(Effect::Synced(request, response));
        }
        if let Some(instance) = &member.instance_id
            && self.static_members.get(instance) == Some(&member.id)
        {
            self.static_members.remove(instance);
        }
        if let Some(sync) = &mut self.sync {
            sync.missing.remove(&member.id);
        }
        if self.is_leader(id) {
            self.leader = self.members.keys().next().cloned();
        }
    }

    /// Handles SyncGroup. The leader's request carries all assignments.
    pub fn sync(&mut self, sync: Sync, now: Now, out: &mut Vec<Effect>) {
        if let Err(error) = self.check_sync(&sync) {
            out.push(Effect::Synced(sync.request, SyncAnswer::error(error)));
            return;
        }
        if let Some(phase) = &mut self.sync {
            phase.missing.remove(&sync.member_id);
        }
        if self.state == State::Stable {
            self.end_sync_phase();
            if let Some(member) = self.members.get_mut(&sync.member_id) {
                member.touch(now);
            }
            let response = self.sync_response(&sync.member_id);
            out.push(Effect::Synced(sync.request, response));
            return;
        }
        let is_leader = self.is_leader(&sync.member_id);
        if let Some(member) = self.members.get_mut(&sync.member_id)
            && let Some(older) = member.syncing.replace(sync.request)
        {
            // A new request means that the client abandoned the previous one.
            let response = SyncAnswer::error(ErrorCode::REBALANCE_IN_PROGRESS);
            out.push(Effect::Synced(older, response));
        }
        if let Some(phase) = &mut self.sync
            && is_leader
            && phase.assignment.is_none()
        {
            phase.assignment = Some(sync.assignments);
            out.push(Effect::Persist(Persist::Assignment { generation: self.generation }));
        }
    }

    fn check_sync(&self, sync: &Sync) -> Result<(), ErrorCode> {
        if self.state == State::Dead {
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        self.check_member(&sync.member_id, sync.instance_id.as_ref())?;
        if sync.generation != self.generation {
            return Err(ErrorCode::ILLEGAL_GENERATION);
        }
        // The protocol may still change, or differ from the one used before a downgrade.
        if self.state == State::PreparingRebalance {
            return Err(ErrorCode::REBALANCE_IN_PROGRESS);
        }
        let differs =
            |given: &Option<Str>, current: &Option<Str>| given.is_some() && given != current;
        if differs(&sync.protocol_type, &self.protocol_type)
            || differs(&sync.protocol_name, &self.protocol_name)
        {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        match self.state {
            State::CompletingRebalance | State::Stable => Ok(()),
            _ => Err(ErrorCode::UNKNOWN_MEMBER_ID),
        }
    }

    /// Handles the result of persisting the group.
    pub fn persisted(
        &mut self,
        persist: Persist,
        result: Result<(), ErrorCode>,
        settings: &GroupSettings,
        now: Now,
        out: &mut Vec<Effect>,
    ) {
        match persist {
            Persist::Emptied => {}
            Persist::Replaced { request, answer: mut response, .. } => {
                // The group may have since rebalanced or changed protocol. The member detects that
                // by its generation.
                if let Err(error) = result {
                    response = JoinAnswer::error(response.member_id, error);
                }
                out.push(Effect::Joined(request, response));
            }
            Persist::Assignment { generation }
                if self.state == State::CompletingRebalance && generation == self.generation =>
            {
                match result {
                    Ok(()) => self.distribute_assignments(now, out),
                    Err(error) => {
                        self.complete_syncs(error, now, out);
                        self.rebalance_if_possible(settings, now, out);
                        self.complete_join_if_ready(settings, now, out);
                    }
                }
            }
            // A rebalance has since started, and all members were told to rejoin.
            Persist::Assignment { .. } => {}
        }
    }

    fn distribute_assignments(&mut self, now: Now, out: &mut Vec<Effect>) {
        let assignment = self.sync.as_mut().and_then(|sync| sync.assignment.take());
        let mut assignment = assignment.unwrap_or_default();
        for member in self.members.values_mut() {
            member.assignment = assignment.remove(&member.id).unwrap_or_default();
        }
        self.enter(State::Stable, now);
        let waiting: Vec<(Str, RequestId)> = self
            .members
            .values_mut()
            .filter_map(|member| {
                let request = member.syncing.take()?;
                member.touch(now);
                Some((member.id.clone(), request))
            })
            .collect();
        for (id, request) in waiting {
            out.push(Effect::Synced(request, self.sync_response(&id)));
        }
        self.end_sync_phase();
    }

    pub(super) fn complete_syncs(&mut self, error: ErrorCode, now: Now, out: &mut Vec<Effect>) {
        for member in self.members.values_mut() {
            if let Some(request) = member.syncing.take() {
                member.touch(now);
                out.push(Effect::Synced(request, SyncAnswer::error(error)));
            }
        }
    }

    fn sync_response(&self, member_id: &str) -> SyncAnswer {
        SyncAnswer {
            error: ErrorCode::NONE,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol_name.clone(),
            assignment: self.members.get(member_id).map_or_default(|m| m.assignment.clone()),
        }
    }

    fn end_sync_phase(&mut self) {
        if self.sync.as_ref().is_some_and(|sync| sync.missing.is_empty()) {
            self.sync = None;
        }
    }

    /// Returns when [`Group::tick`] is next due, in monotonic milliseconds.
    pub fn next_deadline(&self) -> Option<u64> {
        let members = self.members.values().filter_map(|member| member.deadline);
        let pending = self.pending.values().copied();
        let phases = [
            self.rebalance.as_ref().map(|rebalance| rebalance.deadline),
            self.sync.as_ref().map(|sync| sync.deadline),
        ];
        members.chain(pending).chain(phases.into_iter().flatten()).min()
    }

    /// Processes expired timers.
    pub fn tick(&mut self, settings: &GroupSettings, now: Now, out: &mut Vec<Effect>) {
        let at = now.monotonic_ms;
        self.pending.retain(|_, expires_at| *expires_at > at);
        for id in self.expired_members(at) {
            self.remove_and_rebalance(&id, settings, now, out);
        }
        if self.sync.as_ref().is_some_and(|sync| sync.deadline <= at) {
            self.expire_pending_sync(settings, now, out);
        }
        self.complete_join_if_ready(settings, now, out);
    }

    fn expired_members(&mut self, at: u64) -> Vec<Str> {
        let mut expired = Vec::new();
        for member in self.members.values_mut().filter(|m| m.deadline.is_some_and(|d| d <= at)) {
            if has_pending_request(member) {
                // The session restarts when the response is sent.
                member.deadline = None;
            } else {
                expired.push(member.id.clone());
            }
        }
        expired
    }

    /// Removes members that joined but did not sync in time.
    fn expire_pending_sync(&mut self, settings: &GroupSettings, now: Now, out: &mut Vec<Effect>) {
        let Some(sync) = self.sync.take() else { return };
        if sync.missing.is_empty() {
            // All members have synced, but the assignment is still being written.
            let deadline = now.monotonic_ms + self.rebalance_timeout_ms().max(1);
            self.sync = Some(SyncPhase { deadline, ..sync });
            return;
        }
        let missing: Vec<Str> = sync.missing.iter().cloned().collect();
        self.sync = Some(sync);
        for id in &missing {
            self.remove_member(id, out);
        }
        if matches!(self.state, State::Stable | State::CompletingRebalance) {
            self.rebalance_if_possible(settings, now, out);
        }
    }
}

/// Returns whether a pending request blocks the member's heartbeats. New members still time out.
fn has_pending_request(member: &Member) -> bool {
    let is_waiting = member.joining.is_some() || member.syncing.is_some() || member.committing > 0;
    !member.is_new && is_waiting
}
