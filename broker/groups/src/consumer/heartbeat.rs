//! ConsumerGroupHeartbeat of a member that joins or stays.

use protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use protocol::{ErrorCode, Str};

use super::admit::UNKNOWN_STATE;
use super::change::Change;
use super::edit::{Edit, Refusal};
use super::member::{Member, MemberState, Owned, Profile};
use super::memory::session_timeout_ms;
use super::reconcile::Step;
use crate::assignors::Partitions;
use crate::timers::Timer;

/// A ConsumerGroupHeartbeat request with what the connection says about its sender.
#[derive(Debug, Clone, Default)]
pub struct ConsumerHeartbeat {
    pub request: ConsumerGroupHeartbeatRequest,
    /// Of the request.
    pub version: i16,
    /// The id that a member gets which brings none (version 0).
    pub fresh_member_id: Str,
    pub client_id: Str,
    pub client_host: Str,
}

impl Edit<'_> {
    /// A member joins, or says that it lives.
    ///
    /// # Errors
    /// Whatever has changed until then must be undone.
    pub(crate) fn heartbeat(
        &mut self,
        beat: &ConsumerHeartbeat,
    ) -> Result<ConsumerGroupHeartbeatResponse, Refusal> {
        let request = &beat.request;
        let id = self.admit(beat)?;
        let epoch = |this: &Self| this.group.members.get(&id).map(|member| member.progress.epoch);
        // The answer with the member's epoch was lost, or it has forgotten everything.
        let knows_less = epoch(self).is_none_or(|epoch| epoch != request.member_epoch);
        let has_new_subscription = self.update_profile(&id, beat);
        self.look_for_matches();
        self.update_target();
        let owned = request.topic_partitions.as_ref().map(|topics| {
            let partitions =
                topics.iter().map(|t| (t.topic_id, t.partitions.iter().copied().collect()));
            partitions.collect::<Partitions>()
        });
        let has_new_assignment = self.reconcile(&id, owned.as_ref(), has_new_subscription)?;
        self.touch(&id);
        let member = self.group.members.get(&id);
        let progress = member.map(|member| &member.progress);
        // A member that does not know everything any more says everything.
        let is_full = request.rebalance_timeout_ms != -1
            && (request.subscribed_topic_names.is_some()
                || request.subscribed_topic_regex.is_some())
            && request.topic_partitions.is_some();
        let assignment = progress
            .filter(|_| is_full || has_new_assignment || knows_less)
            .map(|progress| Assignment { topic_partitions: assignment(&progress.assigned) });
        Ok(ConsumerGroupHeartbeatResponse {
            member_epoch: progress.map_or(0, |progress| progress.epoch),
            heartbeat_interval_ms: self.world.configs.heartbeat_interval_ms(self.id),
            assignment,
            member_id: Some(id),
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    /// The member's session begins anew.
    pub(crate) fn touch(&mut self, id: &Str) {
        if let Some(member) = self.group.members.get(id) {
            let session_ms = session_timeout_ms(member, self.world.configs, self.id);
            let at_ms = self.world.now.monotonic_ms + session_ms;
            self.memory.timers.set(id, Timer::Session, at_ms);
        }
    }

    /// Takes over what a member says about itself; whether it subscribes to other topics than before.
    fn update_profile(&mut self, id: &Str, beat: &ConsumerHeartbeat) -> bool {
        let before = self.group.members.get(id);
        if before.is_some_and(|before| !says_anything(beat, before)) {
            if self.has_new_topics() {
                self.begin_epoch();
            }
            return false;
        }
        let before = before.map(|before| before.profile.clone());
        let profile = profile(beat, before.as_ref());
        self.replace_profile(id, before, profile)
    }

    /// As [`Edit::update_profile`] for a profile that is known.
    pub(super) fn replace_profile(
        &mut self,
        id: &Str,
        before: Option<Profile>,
        profile: Profile,
    ) -> bool {
        let assignor = self.assignor();
        if before.as_ref() != Some(&profile) {
            self.make(Change::Profile(id.clone(), Some(Box::new(profile.clone()))));
        }
        let before = before.unwrap_or_default();
        let has_new_names = before.topics != profile.topics;
        let has_new_regex = before.regex != profile.regex;
        if has_new_regex {
            self.forget_unused();
        }
        // What a new expression matches is not known yet: a new target is made when it is.
        let is_known =
            profile.regex.as_ref().is_none_or(|regex| self.group.matches.contains_key(regex));
        let needs_epoch = has_new_names
            || (has_new_regex && is_known)
            || assignor != self.assignor()
            || self.group.epoch == 0;
        if needs_epoch || self.has_new_topics() {
            self.begin_epoch();
        }
        has_new_names || has_new_regex
    }

    /// Takes a member one step further; whether it may read other partitions then.
    pub(super) fn reconcile(
        &mut self,
        id: &Str,
        owned: Option<&Partitions>,
        has_new_subscription: bool,
    ) -> Result<bool, Refusal> {
        let Some(member) = self.group.members.get(id) else { return Ok(false) };
        let target_epoch = self.group.assignment_epoch;
        if member.progress.has_reached(target_epoch) && !has_new_subscription {
            return Ok(false);
        }
        let (group, topics, none) = (&*self.group, self.world.topics, Partitions::new());
        let step = Step {
            progress: &member.progress,
            target_epoch,
            target: group.target.get(id).unwrap_or(&none),
            owned,
            has_new_subscription,
            is_subscribed: &|topic| {
                topics.by_id(topic).is_some_and(|topic| group.is_subscribed(member, &topic.name))
            },
            is_free: &|topic, partition| {
                group.owners.get(&(*topic, partition)).is_none_or(|owner| owner == id)
            },
        };
        let next = step.take().map_err(|error| Refusal(error, UNKNOWN_STATE.1))?;
        let Some(next) = next else { return Ok(false) };
        let has_new_assignment = next.assigned != member.progress.assigned;
        let (state, timeout_ms) = (next.state, member.profile.rebalance_timeout_ms);
        if state == MemberState::Unrevoked && !member.is_classic() {
            let timeout_ms = u64::try_from(timeout_ms).unwrap_or(0);
            let at_ms = self.world.now.monotonic_ms + timeout_ms;
            self.memory.timers.set(id, Timer::Revocation, at_ms);
        } else {
            self.memory.timers.cancel(id, Timer::Revocation);
        }
        self.make(Change::Progress(id.clone(), Some(next)));
        Ok(has_new_assignment)
    }
}

/// Whether a heartbeat may say anything about its member that is not known.
fn says_anything(beat: &ConsumerHeartbeat, known: &Member) -> bool {
    let request = &beat.request;
    request.instance_id.as_ref().is_some_and(|id| known.profile.instance_id.as_ref() != Some(id))
        || request.rack_id.is_some()
        || request.rebalance_timeout_ms != -1
        || request.subscribed_topic_names.is_some()
        || request.subscribed_topic_regex.is_some()
        || request.server_assignor.is_some()
        || beat.client_id != known.profile.client_id
        || beat.client_host != known.profile.client_host
        || known.is_classic()
}

fn profile(beat: &ConsumerHeartbeat, before: Option<&Profile>) -> Profile {
    let request = &beat.request;
    let none = Profile::default();
    let before = before.unwrap_or(&none);
    let newer = |new: &Option<Str>, old: &Option<Str>| {
        new.as_deref().map(Str::copy).or_else(|| old.clone())
    };
    let topics = request.subscribed_topic_names.as_ref();
    Profile {
        instance_id: newer(&request.instance_id, &before.instance_id),
        rack_id: newer(&request.rack_id, &before.rack_id),
        client_id: Str::copy(&beat.client_id),
        client_host: Str::copy(&beat.client_host),
        topics: topics.map_or_else(
            || before.topics.clone(),
            |topics| topics.iter().map(|topic| Str::copy(topic)).collect(),
        ),
        // An empty one ends the subscription by an expression.
        regex: newer(&request.subscribed_topic_regex, &before.regex).filter(|r| !r.is_empty()),
        rebalance_timeout_ms: match request.rebalance_timeout_ms {
            -1 => before.rebalance_timeout_ms,
            timeout_ms => timeout_ms,
        },
        assignor: newer(&request.server_assignor, &before.assignor),
        classic: None,
    }
}

fn assignment(owned: &Owned) -> Vec<TopicPartitions> {
    let topics = owned.iter();
    topics
        .map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.keys().copied().collect(),
        })
        .collect()
}

/// The answer to a client whose group this broker cannot serve now.
pub fn unserved_consumer(error: ErrorCode) -> ConsumerGroupHeartbeatResponse {
    Refusal(error, error.message()).response()
}
