//! Members that use the classic protocol in a consumer group: a group changes from one protocol to the other member by member, while all
//! of them read. They join to get on, where others send heartbeats.

use bytes::Bytes;
use protocol::{ErrorCode, Str};

use super::convert::{assignment_for, by_id, profile};
use super::edit::{Edit, Refusal};
use super::member::{Classic, Member, MemberState, Profile};
use super::settings::Migration;
use crate::machine::{Join, JoinAnswer, Leaving, Sync, SyncAnswer};
use crate::subscription::{CONSUMER, subscription_of};
use crate::timers::Timer;

const NOT_SUPPORTED: Refusal = Refusal(
    ErrorCode::INCONSISTENT_GROUP_PROTOCOL,
    "The group cannot have such a member beside those that it has.",
);

impl Edit<'_> {
    /// JoinGroup: a member joins, or goes one step further.
    pub(crate) fn join_classic(&mut self, join: &Join) -> Result<JoinAnswer, Refusal> {
        let counts = &self.group.counts;
        let is_common = |(name, _): &(Str, Bytes)| {
            counts.protocols.get(name).copied().unwrap_or(0) == counts.classic
        };
        let is_allowed = self.world.configs.all.migration != Migration::Disabled
            && join.protocol_type == *CONSUMER
            && join.protocols.iter().any(is_common);
        let protocol = join.protocols.first().filter(|_| is_allowed).ok_or(NOT_SUPPORTED)?;
        let subscription = subscription_of(&protocol.1).ok_or(NOT_SUPPORTED)?;
        self.check_size(&join.member_id, join.instance_id.as_deref())?;
        let is_new = join.member_id.is_empty();
        let id = Str::copy(if is_new { &join.fresh_member_id } else { &join.member_id });
        match join.instance_id.as_deref() {
            None if is_new && join.require_known_member_id => {
                return Ok(JoinAnswer::error(id, ErrorCode::MEMBER_ID_REQUIRED));
            }
            None => {}
            Some(instance) if is_new => {
                if let Some(before) =
                    self.group.instance(instance).map(|(before, _)| before.clone())
                {
                    self.replace(&before, &id);
                }
            }
            Some(instance) => {
                self.find(&id, Some(instance))?;
            }
        }
        let before = self.group.members.get(&id).map(|member| member.profile.clone());
        let copy =
            |(name, metadata): &(Str, Bytes)| (Str::copy(name), Bytes::copy_from_slice(metadata));
        let joined = Profile {
            instance_id: join.instance_id.as_deref().map(Str::copy),
            client_id: Str::copy(&join.client_id),
            client_host: Str::copy(&join.client_host),
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            classic: Some(Classic {
                session_timeout_ms: join.session_timeout_ms,
                protocols: join.protocols.iter().map(copy).collect(),
            }),
            ..profile(&subscription)
        };
        let has_new_subscription = self.replace_profile(&id, before, joined);
        self.update_target();
        let owned = subscription.owned_partitions.iter();
        let owned = by_id(owned.map(|of| (&*of.topic, &of.partitions[..])), self.world.topics);
        self.reconcile(&id, Some(&owned), has_new_subscription)?;
        self.touch(&id);
        self.memory.timers.cancel(&id, Timer::Join);
        // It has as long again as with its first join.
        self.memory.timers.cancel(&id, Timer::Sync);
        self.wait_for(&id, Timer::Sync);
        let epoch = self.group.members.get(&id).map_or(0, |member| member.progress.epoch);
        Ok(JoinAnswer {
            error: ErrorCode::NONE,
            generation: epoch,
            protocol_type: Some(CONSUMER.into()),
            protocol_name: Some(protocol.0.clone()),
            // Nobody leads: the coordinator assigns.
            leader: Str::EMPTY,
            member_id: id,
            skip_assignment: false,
            members: Vec::new(),
        })
    }

    /// SyncGroup: a member asks what it may read.
    pub(crate) fn sync_classic(&mut self, sync: &Sync) -> Result<SyncAnswer, ErrorCode> {
        let instance = sync.instance_id.as_deref();
        let (id, member) = self.find_classic((&sync.member_id, instance), sync.generation)?;
        let classic = member.profile.classic.clone().unwrap_or_default();
        let name = classic.protocols.first().map(|(name, _)| name.clone());
        let is_other = |given: &Option<Str>, present: Option<&str>| {
            given.as_deref().is_some_and(|given| Some(given) != present)
        };
        if is_other(&sync.protocol_type, Some(CONSUMER))
            || is_other(&sync.protocol_name, name.as_deref())
        {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        let progress = &member.progress;
        if self.group.assignment_epoch > progress.epoch && progress.state != MemberState::Unrevoked
        {
            self.wait_for(&id, Timer::Join);
            return Err(ErrorCode::REBALANCE_IN_PROGRESS);
        }
        let assigned = progress.assigned.iter();
        let assigned = assigned.map(|(topic, of)| (topic, of.keys().copied().collect()));
        let assignment = assignment_for(&classic, assigned, self.world.topics);
        self.memory.timers.cancel(&id, Timer::Sync);
        self.touch(&id);
        let protocol_type = Some(CONSUMER.into());
        Ok(SyncAnswer { error: ErrorCode::NONE, protocol_type, protocol_name: name, assignment })
    }

    /// Heartbeat: a member says that it lives, and learns that it must join again to go further.
    pub(crate) fn beat_classic(
        &mut self,
        member: (&str, Option<&str>),
        generation: i32,
    ) -> Result<(), ErrorCode> {
        let (id, member) = self.find_classic(member, generation)?;
        let goes_on = match member.progress.state {
            _ if member.progress.epoch < self.group.assignment_epoch => true,
            MemberState::Unrevoked => true,
            MemberState::Unreleased => !self.waits_for_others(&id),
            MemberState::Stable | MemberState::Unknown => false,
        };
        self.touch(&id);
        if goes_on || self.needs_join() {
            self.wait_for(&id, Timer::Join);
            return Err(ErrorCode::REBALANCE_IN_PROGRESS);
        }
        Ok(())
    }

    /// Whether a new target assignment is to be made and only a member that joins again can have it made: heartbeats of the new protocol do
    /// that otherwise.
    fn needs_join(&mut self) -> bool {
        self.group.is_classic()
            && !self.waits_for_changes()
            && (self.group.assignment_epoch < self.group.epoch || self.has_new_topics())
    }

    /// LeaveGroup: members leave, or an administrator takes them out; one code each.
    pub(crate) fn leave_classic(&mut self, leaving: &[Leaving]) -> Vec<ErrorCode> {
        let mut gone = Vec::new();
        let codes = leaving.iter().map(|one| {
            let instance = one.instance_id.as_deref();
            let by_instance = instance.filter(|_| one.member_id.is_empty());
            let found = match by_instance.and_then(|instance| self.group.instance(instance)) {
                Some((id, _)) => Ok(id),
                None => self.find(&one.member_id, instance).map(|(id, _)| id),
            };
            match found {
                Ok(id) => {
                    gone.push(id.clone());
                    ErrorCode::NONE
                }
                Err(refusal) => refusal.0,
            }
        });
        let codes = codes.collect();
        self.remove_present(gone.into_iter().collect());
        codes
    }

    fn find_classic(
        &self,
        (id, instance): (&str, Option<&str>),
        generation: i32,
    ) -> Result<(Str, &Member), ErrorCode> {
        let (id, member) = self.find(id, instance).map_err(|refusal| refusal.0)?;
        if !member.is_classic() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        if member.progress.epoch != generation {
            return Err(ErrorCode::ILLEGAL_GENERATION);
        }
        Ok((id.clone(), member))
    }

    /// Whether others still have something that a member is to get.
    fn waits_for_others(&self, id: &Str) -> bool {
        let Some(member) = self.group.members.get(id) else { return false };
        let target = self.group.target.get(id).into_iter().flatten();
        let mut missing = target.flat_map(|(topic, of)| of.iter().map(|p| (*topic, *p))).filter(
            |(topic, partition)| {
                let assigned = member.progress.assigned.get(topic);
                !assigned.is_some_and(|assigned| assigned.contains_key(partition))
            },
        );
        missing.any(|partition| self.group.owners.contains_key(&partition))
    }

    /// Waits as long as a member wants to be waited for in a rebalance, unless it does already.
    fn wait_for(&mut self, id: &Str, timer: Timer) {
        if self.memory.timers.is_set(id, timer) {
            return;
        }
        let timeout_ms = self.group.members.get(id).map_or(0, |m| m.profile.rebalance_timeout_ms);
        let at_ms = self.world.now.monotonic_ms + u64::try_from(timeout_ms).unwrap_or(0);
        self.memory.timers.set(id, timer, at_ms);
    }
}
