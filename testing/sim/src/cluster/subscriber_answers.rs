//! What a [`super::subscriber::Subscriber`] asks, and what it does with the answers.

use protocol::ErrorCode;

use super::client::{ANSWER_MS, Kind};
use super::fault::Fault;
use super::group_configs::SHORTEST_SESSION_MS;
use super::message::{GroupAnswer, Message};
use super::subscriber::Wanted;
use super::subscriber_classic::{Classic, JOIN_MS, is_new_id};
use super::world::World;

impl World {
    pub(super) fn subscriber_acts(&mut self, client: usize) {
        let (now, may_leave) = (self.now(), !self.healed);
        let draw = self.random.usize(..10_000);
        let of = &mut self.clients[client];
        let Some((coordinator, leader, _)) = of.coordinator() else { return };
        let id = of.id();
        let key = |lane| Some((lane, (of.topic_of(&self.plan, lane)?, self.plan.lane(lane).1)));
        let lanes: Vec<_> = (0..self.plan.lanes()).filter_map(key).collect();
        let Kind::Subscriber(member) = &mut of.kind else { return };
        if let Some((_, until, wanted)) = member.asked {
            if now < until {
                return;
            }
            member.asked = None;
            match wanted {
                Wanted::Leave | Wanted::Pause => member.die(),
                Wanted::Join | Wanted::Sync => member.rejoin(),
                _ => member.is_unsure = true,
            }
        }
        let Some((wanted, ask)) = member.next(now, (may_leave, draw), &lanes) else { return };
        let patience = if wanted == Wanted::Join { JOIN_MS } else { ANSWER_MS };
        member.asked = Some((id, now + patience, wanted));
        let group = member.group;
        if member.epoch == 0 {
            self.checker.groups.owners.is_back(client);
        }
        if let Wanted::Commit(key, offset) = wanted {
            self.checker.groups.asks_to_commit((group, key, offset));
        }
        self.client_sends(client, leader, Message::Group { id, key: coordinator, group, ask });
        if may_leave && draw.is_multiple_of(307) {
            self.change_group(group);
        }
    }

    pub(super) fn subscriber_is_told(
        &mut self,
        client: usize,
        id: u64,
        told: GroupAnswer,
    ) -> Result<(), String> {
        let (now, healed) = (self.now(), self.healed);
        let coordinator = self.clients[client].coordinator().map(|(key, ..)| key);
        let topic_id = self.clients[client].topic_of(&self.plan, 0);
        let has_jumps = self.plan.scenario.has(&[Fault::Clock]);
        let Kind::Subscriber(member) = &mut self.clients[client].kind else { return Ok(()) };
        let Some((_, until, wanted)) = member.asked.take_if(|(asked, ..)| *asked == id) else {
            return Ok(());
        };
        let (group, name) = (member.group, member.id());
        let migrates = self.plan.migrates(group);
        self.say(|| format!("{name} of group {group}, on {wanted:?}: {told:?}"));
        let Kind::Subscriber(member) = &mut self.clients[client].kind else { return Ok(()) };
        let code = match &told {
            GroupAnswer::Beat(answer) => ErrorCode(answer.error_code),
            GroupAnswer::Code(code) => *code,
            GroupAnswer::Offsets(offsets) => {
                offsets.as_ref().err().copied().unwrap_or(ErrorCode::NONE)
            }
            GroupAnswer::Joined(answer) => answer.error,
            GroupAnswer::Synced(answer) => answer.error,
        };
        match (wanted, told) {
            (Wanted::Leave, _) => member.die(),
            (Wanted::Pause, _) => {
                let kept = std::mem::take(&mut member.owned);
                let is_kept = code == ErrorCode::NONE && !member.is_unsure && !has_jumps;
                member.die();
                if is_kept {
                    let until = until.saturating_sub(ANSWER_MS) + SHORTEST_SESSION_MS / 2;
                    self.checker.groups.owners.keep(until, group, client, &kept);
                }
            }
            (Wanted::Join, GroupAnswer::Joined(answer)) if is_new_id(&answer) => {
                member.classic = Some(Classic::known(answer.member_id));
            }
            (Wanted::Beat, _) if member.epoch > 0 && code == ErrorCode::GROUP_ID_NOT_FOUND => {
                return Err(format!(
                    "{name} is in no group any more, and Kafka's consumer would end"
                ));
            }
            _ if code != ErrorCode::NONE => {
                // What was refused may be done yet.
                member.is_unsure = true;
                if member.refused(code) {
                    self.ask_metadata(client);
                }
            }
            (Wanted::Beat, GroupAnswer::Beat(answer)) => {
                let gained = member.take(&answer);
                member.after_healing =
                    if healed && !member.has_news { member.after_healing + 1 } else { 0 };
                let owners = &mut self.checker.groups.owners;
                owners.got(now, group, client, &gained)?;
                // A group that has changed its protocol while it was empty counts its epochs anew.
                if !migrates {
                    let who = member.instance().unwrap_or(name);
                    return owners.has((group, member.epoch), &who, &member.owned);
                }
            }
            (Wanted::Beat, _) => member.after_healing += u32::from(healed),
            (Wanted::Join, GroupAnswer::Joined(answer)) => {
                member.joined(answer, self.plan.data_partitions);
            }
            (Wanted::Sync, GroupAnswer::Synced(answer)) => {
                let Some(topic_id) = topic_id else { return Ok(()) };
                let gained = member.synced(&answer.assignment, topic_id);
                return self.checker.groups.owners.got(now, group, client, &gained);
            }
            (Wanted::Offsets, GroupAnswer::Offsets(Ok(offsets))) => {
                for (lane, topic_id, offset) in &offsets {
                    let key = (*topic_id, self.plan.lane(*lane).1);
                    if member.owned.contains(&key) {
                        member.positions.insert(key, *offset);
                    }
                }
                return self.offsets_are_told(coordinator, group, offsets);
            }
            (Wanted::Commit(key, offset), _) => {
                if let Some(position) = member.positions.get_mut(&key) {
                    *position = offset;
                }
                self.checker.count_acknowledged();
                self.offset_is_known(coordinator, (group, key, offset));
            }
            _ => {}
        }
        Ok(())
    }
}
