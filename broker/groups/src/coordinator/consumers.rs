//! What members of consumer groups ask of a [`Coordinator`].

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::messages::ConsumerGroupHeartbeatResponse;
use protocol::messages::consumer_group_describe_response::DescribedGroup;
use protocol::{ErrorCode, Str};

use super::decisions::Reply;
use super::{Answer, Coordinator, Output};
use crate::consumer::{
    self, AWAY, ConsumerConfigs, ConsumerHeartbeat, Convert, LEAVING, NO_MEMBER, Refusal, Topics,
};
use crate::machine::{Now, State};
use crate::subscription::CONSUMER;

pub(super) const TOO_MANY_GROUPS: Refusal =
    Refusal(ErrorCode::COORDINATOR_NOT_AVAILABLE, "There are too many groups.");

impl<W> Coordinator<W> {
    /// Other topics exist, or have other partitions. Groups notice with their members' next heartbeats.
    pub fn set_topics(&mut self, topics: Arc<dyn Topics>) {
        self.topics = topics;
        self.topics_version += 1;
    }

    /// Consumer groups have other configs now; they count from the members' next heartbeats on.
    pub fn set_configs(&mut self, configs: Arc<ConsumerConfigs>) {
        self.consumers = configs;
    }

    /// A ConsumerGroupHeartbeat; `who` is answered when what it changes is committed. Whether a regular expression is valid is to be
    /// checked before.
    pub fn consumer_heartbeat(
        &mut self,
        beat: &ConsumerHeartbeat,
        who: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let (request, mut out) = (&beat.request, Vec::new());
        let group_id = Str::copy(&request.group_id);
        let refuse = |who, refusal: Refusal| {
            vec![Output::Answer(who, Answer::Heartbeat(refusal.response()))]
        };
        if let Err(refusal) = consumer::check(beat, &self.consumers.all.assignors) {
            return refuse(who, refusal);
        }
        let members = match self.open(&group_id, request.member_epoch, now) {
            Ok(members) => members,
            Err(refusal) => return refuse(who, refusal),
        };
        let decision = self.decide(&group_id, now, |edit| match request.member_epoch {
            0 => {
                if let Some((generation, members)) = members {
                    edit.adopt(generation, members);
                }
                edit.heartbeat(beat)
            }
            LEAVING | AWAY => edit.leave(request).map(|()| ConsumerGroupHeartbeatResponse {
                member_id: Some(Str::copy(&request.member_id)),
                member_epoch: request.member_epoch,
                ..ConsumerGroupHeartbeatResponse::default()
            }),
            _ => edit.heartbeat(beat),
        });
        let response = match decision.result {
            Ok(response) => response,
            Err(refusal) => return refuse(who, refusal),
        };
        let member_id = response.member_id.clone().unwrap_or_default();
        let answer = Answer::Heartbeat(response);
        let reply = Reply { who, group_id: group_id.clone(), member_id, answer };
        self.write_decision(&group_id, decision.changes, Some(reply), now, &mut out);
        if let Some(regexes) = decision.question
            && let Some(consumer) = self.consumer(&group_id)
        {
            consumer.memory.is_matching = true;
            out.push(Output::Match(group_id.clone(), regexes));
        }
        self.schedule(&group_id, &mut out);
        out
    }

    /// The answer to [`Output::Match`]: each expression with the names of the topics that it matches, out of all that existed at this
    /// offset of the metadata log. Without any when that cannot be found out; it is asked again then.
    pub fn matched(
        &mut self,
        group_id: &Str,
        found: Vec<(Str, BTreeSet<Str>)>,
        version: i64,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let Some(consumer) = self.consumer(group_id) else { return out };
        consumer.memory.is_matching = false;
        if consumer.latest.is_some() && !found.is_empty() {
            let decision = self.decide(group_id, now, |edit| {
                edit.matched(found, version);
                Ok(())
            });
            self.write_decision(group_id, decision.changes, None, now, &mut out);
        }
        out
    }

    /// A group for ConsumerGroupDescribe.
    pub fn describe_consumers(&self, group_id: &Str) -> DescribedGroup {
        let group = self.cell(group_id).and_then(|cell| cell.consumer_group());
        let assignor = self.consumers.all.assignors.first().map_or("", |first| first.name());
        group.map_or_else(
            || consumer::no_group(group_id),
            |group| group.describe(group_id, assignor, &*self.topics),
        )
    }

    /// Whether the sender of an OffsetFetch may have the offsets of a group. Who does not say that it is a member may.
    ///
    /// # Errors
    /// [`ErrorCode::STALE_MEMBER_EPOCH`] and others: why not.
    pub fn check_fetch(
        &self,
        group_id: &str,
        member_id: Option<&str>,
        epoch: i32,
    ) -> Result<(), ErrorCode> {
        let Some(cell) = self.cell(group_id) else { return Ok(()) };
        match (cell.consumer_group(), cell.streams_group()) {
            (Some(group), _) => group.check_fetch(member_id, epoch),
            (None, Some(group)) => group.check_fetch(member_id, epoch),
            (None, None) => Ok(()),
        }
    }

    /// Makes sure that there can be a consumer group, for a member that joins or one that is in it. Gives the members of a classic
    /// group, which it takes over, with their generation.
    fn open(
        &mut self,
        group_id: &Str,
        member_epoch: i32,
        now: Now,
    ) -> Result<Option<(i32, Vec<Convert>)>, Refusal> {
        let no_group = |message| Err(Refusal(ErrorCode::GROUP_ID_NOT_FOUND, message));
        if self.cell(group_id).is_some_and(|cell| cell.latest().is_some()) {
            return Ok(None);
        }
        if member_epoch > 0 {
            // It was taken out before the group became a classic one, or nothing was left of it. Kafka's consumer ends if there is no group.
            return Err(NO_MEMBER);
        }
        if member_epoch < 0 {
            return no_group("There is no such consumer group.");
        }
        if self.has_streams_members(group_id) {
            return no_group("The group has members that use the streams protocol.");
        }
        let cell = self.shard.get_or_create(group_id, now).ok_or(TOO_MANY_GROUPS)?;
        if cell.group.state() == State::Empty {
            return Ok(None);
        }
        let all = &self.consumers.all;
        let is_consumer = cell.group.protocol_type().is_some_and(|kind| *kind == *CONSUMER);
        if !all.migration.upgrades() || !is_consumer || cell.group.members().len() > all.max_size {
            return no_group("The group has members that use the classic protocol.");
        }
        let members = consumer::convert(&cell.group, &*self.topics)?;
        Ok(Some((cell.group.generation(), members)))
    }
}
