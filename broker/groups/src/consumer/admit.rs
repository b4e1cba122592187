//! Who sends a heartbeat, and whether it may.

use protocol::messages::ConsumerGroupHeartbeatRequest;
use protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use protocol::{ErrorCode, Str};

use super::change::Change;
use super::edit::{Edit, Refusal};
use super::heartbeat::ConsumerHeartbeat;
use super::member::{AWAY, LEAVING, Member, Owned, Progress};
use crate::assignors::Assignor;

/// From this version on consumers make their member ids themselves.
const OWN_MEMBER_IDS: i16 = 1;

pub(crate) const NO_MEMBER: Refusal =
    Refusal(ErrorCode::UNKNOWN_MEMBER_ID, "The group has no such member. It must join again.");
pub(crate) const UNKNOWN_STATE: Refusal = Refusal(
    ErrorCode::FENCED_MEMBER_EPOCH,
    "The member is in a state that is not known here. It must join again.",
);
const FENCED: Refusal = Refusal(
    ErrorCode::FENCED_MEMBER_EPOCH,
    "The member is not in this epoch. It must give up its partitions and join again.",
);

/// Whether a request says what it must.
///
/// # Errors
/// What is wrong with it.
pub(crate) fn check(beat: &ConsumerHeartbeat, assignors: &[Assignor]) -> Result<(), Refusal> {
    let request = &beat.request;
    let epoch = request.member_epoch;
    let invalid = |message| Err(Refusal(ErrorCode::INVALID_REQUEST, message));
    let is_empty = |text: &Option<Str>| text.as_ref().is_some_and(|text| text.is_empty());
    let needs_id = beat.version >= OWN_MEMBER_IDS || epoch > 0 || epoch == LEAVING;
    if needs_id && request.member_id.is_empty() {
        return invalid("MemberId can't be empty.");
    }
    if request.group_id.is_empty() {
        return invalid("GroupId can't be empty.");
    }
    if is_empty(&request.instance_id) {
        return invalid("InstanceId can't be empty.");
    }
    if is_empty(&request.rack_id) {
        return invalid("RackId can't be empty.");
    }
    if epoch < AWAY {
        return invalid("MemberEpoch can't be less than -2.");
    }
    if epoch == AWAY && request.instance_id.is_none() {
        return invalid("Only a member with an InstanceId can leave for a while.");
    }
    if epoch == 0 {
        check_join(request)?;
    }
    let assignor = request.server_assignor.as_ref();
    let is_served = |name: &Str| Assignor::named(name).is_some_and(|one| assignors.contains(&one));
    if !assignor.is_none_or(is_served) {
        let message = "The group's broker does not have this ServerAssignor.";
        return Err(Refusal(ErrorCode::UNSUPPORTED_ASSIGNOR, message));
    }
    Ok(())
}

fn check_join(request: &ConsumerGroupHeartbeatRequest) -> Result<(), Refusal> {
    let invalid = |message| Err(Refusal(ErrorCode::INVALID_REQUEST, message));
    if request.rebalance_timeout_ms == -1 {
        return invalid("A member that joins must give its RebalanceTimeoutMs.");
    }
    if request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()) {
        return invalid("A member that joins must not have any TopicPartitions.");
    }
    // Both may be empty: the member wants nothing yet.
    if request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none() {
        return invalid(
            "A member that joins must give SubscribedTopicNames or SubscribedTopicRegex.",
        );
    }
    Ok(())
}

impl Edit<'_> {
    /// Lets a member in, or finds it; gives its id. A static member that comes back takes the place of the one before it.
    pub(super) fn admit(&mut self, beat: &ConsumerHeartbeat) -> Result<Str, Refusal> {
        let request = &beat.request;
        let instance = request.instance_id.as_deref();
        self.check_size(&request.member_id, instance)?;
        if request.member_epoch > 0 {
            let (id, member) = self.find(&request.member_id, instance)?;
            check_epoch(member, request.member_epoch, request.topic_partitions.as_deref())?;
            return Ok(id.clone());
        }
        let id =
            if request.member_id.is_empty() { &beat.fresh_member_id } else { &request.member_id };
        let id = Str::copy(id);
        match instance.and_then(|instance| self.group.instance(instance)) {
            // It has not got the answer to its first heartbeat, or was told to join again.
            Some((before, _)) if *before == id => {}
            Some((before, member)) => {
                if member.progress.epoch != AWAY && !member.is_classic() {
                    return Err(Refusal(
                        ErrorCode::UNRELEASED_INSTANCE_ID,
                        "Another member has this InstanceId. It must leave first.",
                    ));
                }
                let before = before.clone();
                self.replace(&before, &id);
            }
            None => {}
        }
        Ok(id)
    }

    pub(super) fn check_size(&self, id: &str, instance: Option<&str>) -> Result<(), Refusal> {
        let is_member = self.group.members.contains_key(id)
            || instance.is_some_and(|instance| self.group.instances.contains_key(instance));
        if is_member || self.group.members.len() < self.world.configs.all.max_size {
            return Ok(());
        }
        let message = "The group has as many members as group.consumer.max.size allows.";
        Err(Refusal(ErrorCode::GROUP_MAX_SIZE_REACHED, message))
    }

    /// The member of this id, which must also be the one of this instance id, if there is one.
    pub(super) fn find(
        &self,
        id: &str,
        instance: Option<&str>,
    ) -> Result<(&Str, &Member), Refusal> {
        let Some(instance) = instance else {
            return self.group.members.get_key_value(id).ok_or(NO_MEMBER);
        };
        match self.group.instance(instance) {
            None => Err(NO_MEMBER),
            Some((present, _)) if *present != *id => Err(Refusal(
                ErrorCode::FENCED_INSTANCE_ID,
                "Another member has taken over this InstanceId.",
            )),
            Some(found) => Ok(found),
        }
    }

    /// Gives a static member's place, with its partitions, to the one that comes back under another id.
    pub(super) fn replace(&mut self, before: &Str, id: &Str) {
        let Some(member) = self.group.members.get(before).cloned() else { return };
        let target = self.group.target.get(before).cloned().unwrap_or_default();
        self.remove_records(before);
        self.memory.timers.forget(before);
        self.make(Change::Profile(id.clone(), Some(Box::new(member.profile))));
        self.make(Change::Target(id.clone(), Some(target)));
        let progress = Progress { epoch: 0, previous_epoch: 0, ..member.progress };
        self.make(Change::Progress(id.clone(), Some(progress)));
    }

    /// A member leaves, for good or for a while.
    ///
    /// # Errors
    /// Nothing has changed.
    pub(crate) fn leave(&mut self, request: &ConsumerGroupHeartbeatRequest) -> Result<(), Refusal> {
        let (id, member) = self.find(&request.member_id, request.instance_id.as_deref())?;
        let id = id.clone();
        if request.member_epoch != AWAY {
            self.remove(&[id]);
            return Ok(());
        }
        // Its partitions wait for it until its session is over. It may commit them in whichever epoch it comes back.
        let mut assigned: Owned = member.progress.assigned.clone();
        assigned.values_mut().flat_map(|topic| topic.values_mut()).for_each(|epoch| *epoch = 0);
        let progress =
            Progress { epoch: AWAY, assigned, revoking: Owned::new(), ..member.progress.clone() };
        if progress != member.progress {
            self.memory.timers.cancel(&id, crate::timers::Timer::Revocation);
            self.make(Change::Progress(id, Some(progress)));
        }
        Ok(())
    }
}

/// A member that has not got the answer with its new epoch comes once more with the one before. It has nothing then that the answer would
/// have taken from it.
fn check_epoch(
    member: &Member,
    epoch: i32,
    owned: Option<&[TopicPartitions]>,
) -> Result<(), Refusal> {
    let progress = &member.progress;
    if epoch == progress.epoch {
        return Ok(());
    }
    let has = |topic: &TopicPartitions| {
        let assigned = progress.assigned.get(&topic.topic_id);
        topic.partitions.iter().all(|p| assigned.is_some_and(|assigned| assigned.contains_key(p)))
    };
    let is_retry = epoch < progress.epoch
        && epoch == progress.previous_epoch
        && owned.is_some_and(|owned| owned.iter().all(has));
    if is_retry { Ok(()) } else { Err(FENCED) }
}
