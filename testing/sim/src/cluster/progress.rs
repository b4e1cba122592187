//! Heals all faults, optionally leaving one machine down, and checks liveness.

use protocol::Str;

use super::DATA_TOPIC;
use super::client::{Kind, topic_of};
use super::coordinator::group_name;
use super::event::Event;
use super::message::Key;
use super::plan::Absence;
use super::world::World;

/// A straggler's downtime after healing, long enough for a quorum election and a session timeout.
const STRAGGLER_MS: u64 = 7_000;

impl World {
    /// Describes an unmet end condition, if any.
    pub(super) fn open_ends(&self) -> Option<String> {
        self.machines_lack()
            .or_else(|| self.dirs_lack())
            .or_else(|| self.metadata_lacks())
            .or_else(|| self.partitions_lack())
            .or_else(|| self.clients_lack())
    }

    fn machines_lack(&self) -> Option<String> {
        let expected = self.machines.iter().filter(|machine| !self.is_gone(machine.id));
        expected.into_iter().find_map(|machine| {
            let Some(process) = &machine.process else {
                return Some(format!("{} is down", machine.id));
            };
            if !process.serving || process.stopping.is_some() || !process.offline.is_empty() {
                return Some(format!("{} does not serve", machine.id));
            }
            let fenced = process.applied.broker(machine.id as i32).is_none_or(|b| !b.is_active());
            fenced.then(|| format!("{} is fenced", machine.id))
        })
    }

    fn metadata_lacks(&self) -> Option<String> {
        if !self.voters_are_whole() {
            return Some("the voters are not what they should be".to_owned());
        }
        let last = self.checker.notes.acknowledged.last_key_value().map_or(0, |(last, _)| *last);
        if last < self.admin.after_healing {
            return Some("the controller acknowledges nothing".to_owned());
        }
        self.machines.iter().find_map(|machine| {
            let process = machine.process.as_ref()?;
            let epoch = process.quorum.epoch();
            let before =
                self.checker.notes.has_all_before(&process.quorum, self.admin.after_healing);
            before.err().map(|what| format!("{} in epoch {epoch}: {what}", machine.id))
        })
    }

    fn partitions_lack(&self) -> Option<String> {
        let image = self.checker.metadata.newest()?;
        for topic in self.plan.topics() {
            let Some(topic) = image.topic(topic) else {
                return Some(format!("there is no topic {topic}"));
            };
            for (index, of) in topic.iter() {
                if of.leader < 0 || of.isr.len() < of.replicas.len() || of.is_reassigning() {
                    return Some(format!("{}-{index} is {of:?}", topic.name));
                }
                if let Some(what) = self.replicas_lack((topic.id, index), &of.replicas) {
                    return Some(what);
                }
            }
        }
        None
    }

    /// Checks that all replicas have the same, fully committed log end offset.
    fn replicas_lack(&self, key: Key, replicas: &[i32]) -> Option<String> {
        let mut ends = Vec::new();
        for id in replicas {
            let process = self.machines[*id as usize].process.as_ref()?;
            let Some(hosted) = process.partitions.get(&key) else {
                return Some(format!("{id} has no replica of {}", key.1));
            };
            if hosted.coordinator.as_ref().is_some_and(|coordinator| !coordinator.loaded) {
                return Some(format!("{id} does not know its groups yet"));
            }
            let end = hosted.replica.log().end_offset();
            let stable = hosted.replica.last_stable().offset;
            if stable < hosted.replica.high_watermark().offset {
                return Some(format!(
                    "a transaction hangs at {stable} of {}-{}",
                    hosted.topic, key.1
                ));
            }
            if hosted.transactions.as_ref().is_some_and(|of| of.coordinator.is_none()) {
                return Some(format!("{id} does not know its transactional ids yet"));
            }
            ends.push((*id, end, hosted.replica.high_watermark().offset));
        }
        let first = ends.first()?.1;
        let same = ends.iter().all(|(_, end, mark)| *end == first && *mark == first);
        (!same).then(|| format!("replicas of {} end at, and know as committed: {ends:?}", key.1))
    }

    fn clients_lack(&self) -> Option<String> {
        let image = self.checker.metadata.newest()?;
        let topics = |lane| topic_of(image, &self.plan, lane);
        for (number, client) in self.clients.iter().enumerate() {
            match &client.kind {
                Kind::Producer(producer) if !producer.is_done(topics) => {
                    return Some(format!("client {number} has not produced all"));
                }
                Kind::Member(member) if member.settled().is_none() => {
                    return Some(format!("client {number} has not settled in its group"));
                }
                Kind::Transactor(transactor) if !transactor.is_done() => {
                    return Some(format!("client {number} has not committed its last transaction"));
                }
                Kind::Reader(reader) => {
                    for lane in 0..self.plan.data_partitions {
                        let (end, at) = (self.end_of(lane), reader.position(lane));
                        if end != Some(at) {
                            return Some(format!(
                                "client {number} is at {at} of {lane}, not {end:?}"
                            ));
                        }
                    }
                }
                Kind::Subscriber(member) if member.settled().is_none() => {
                    return Some(format!("client {number} may be given other partitions"));
                }
                Kind::Consumer(consumer) => {
                    for lane in (0..self.plan.lanes()).filter(|lane| topics(*lane).is_some()) {
                        let (end, at) = (self.end_of(lane), consumer.position(lane));
                        if (topics(lane), end) != (at.0, Some(at.1)) {
                            return Some(format!(
                                "client {number} is at {at:?} of {lane}, not {end:?}"
                            ));
                        }
                    }
                }
                _ => {}
            }
        }
        (0..self.plan.groups).find_map(|group| match self.plan.has_subscribers(group) {
            true => self.subscribers_lack(group),
            false => self.group_lacks(group),
        })
    }

    /// Checks that all members share a generation and together own all partitions.
    fn group_lacks(&self, group: usize) -> Option<String> {
        let settled: Vec<_> = self
            .clients
            .iter()
            .filter_map(|client| match &client.kind {
                Kind::Member(member) if member.group == group => member.settled(),
                _ => None,
            })
            .collect();
        let same = settled.windows(2).all(|two| two[0].0 == two[1].0);
        let count: usize = settled.iter().map(|(_, assigned)| assigned.len()).sum();
        let all = i32::try_from(count) == Ok(self.plan.lanes());
        (!(same && all)).then(|| format!("group {group} is not one: {settled:?}"))
    }

    /// Checks that every partition has one owner.
    fn subscribers_lack(&self, group: usize) -> Option<String> {
        let image = self.checker.metadata.newest()?;
        let key = |lane| Some((topic_of(image, &self.plan, lane)?, self.plan.lane(lane).1));
        let members: Vec<_> = self
            .clients
            .iter()
            .filter_map(|client| match &client.kind {
                Kind::Subscriber(member) if member.group == group => member.settled(),
                _ => None,
            })
            .collect();
        let owners = |key: &Key| members.iter().filter(|(_, owned)| owned.contains(key)).count();
        let lacks = (0..self.plan.lanes()).filter_map(key).find(|key| owners(key) != 1);
        lacks.map(|key| {
            format!("{} members of group {group} have {key:?}: {members:?}", owners(&key))
        })
    }

    fn end_of(&self, lane: i32) -> Option<i64> {
        let (topic, index) = self.plan.lane(lane);
        let topic = self.checker.metadata.newest()?.topic(topic)?;
        let leader = topic.partition(index)?.leader;
        let process = self.machines.get(usize::try_from(leader).ok()?)?.process.as_ref()?;
        Some(process.partitions.get(&(topic.id, index))?.replica.log().end_offset())
    }

    /// Checks that every replica has all committed records and that coordinators have each group's
    /// latest offsets.
    pub(super) fn check_logs(&self) -> Result<(), String> {
        for machine in &self.machines {
            let Some(process) = &machine.process else { continue };
            for (key, hosted) in &process.partitions {
                let id = machine.id as i32;
                let newest = self.checker.metadata.newest();
                if newest.is_none_or(|image| !image.hosts(id, &key.0, key.1)) {
                    // The broker is about to learn that it no longer hosts this replica.
                    continue;
                }
                let name = (machine.id, &hosted.topic, key.1);
                self.checker.has_all(*key, hosted).map_err(|e| format!("{name:?}: {e}"))?;
                self.checker.topics.holds_its_own(machine.id, *key, hosted)?;
                if hosted.is_offsets() {
                    let log = hosted.replica.log();
                    let batches = hosted.batches(log.start_offset(), log.end_offset())?;
                    let mut all = super::coordinator::Coordinator::new(-1, hosted.is_compacted);
                    all.load(&batches, self.group_now(machine.id), &process.applied)?;
                    self.checker.coordinator_loaded(*key, i32::MAX, &all)?;
                    all.expiries
                        .check(|id| newest.is_some_and(|image| image.topic_by_id(id).is_some()))?;
                    self.same_offsets(hosted, &all)?;
                }
            }
        }
        Ok(())
    }

    /// Checks that every transaction is atomic, including its offset commit.
    pub(super) fn check_transactions(&mut self) -> Result<(), String> {
        let next = self.checker.transactions.next();
        let data = self.checker.metadata.newest().and_then(|image| image.topic(DATA_TOPIC));
        let (data, processes) = (data.map(|topic| topic.id), self.machines.iter());
        let mut hosted = processes.flat_map(|of| &of.process).flat_map(|of| of.partitions.values());
        // A newly elected leader has not loaded its groups yet.
        let coordinator = hosted.find_map(|of| of.coordinator.as_ref().filter(|of| of.loaded));
        for number in (0..self.plan.transactions.ids).filter(|_| coordinator.is_some()) {
            let group = Str::from(format!("t{number}"));
            let topic = (DATA_TOPIC, data.as_ref());
            let offset = coordinator.and_then(|of| of.groups.offset(&group, topic, 0));
            let offset = offset.map_or(-1, |committed| committed.offset);
            self.checker.transactions.offset_read(number, next, offset)?;
        }
        let is_reader = |kind: &Kind| matches!(kind, Kind::Reader(_));
        let clients = self.clients.iter().enumerate();
        let readers = clients.filter(|(_, of)| is_reader(&of.kind)).map(|(number, _)| number);
        self.checker.transactions.are_whole(&readers.collect::<Vec<_>>())
    }

    fn same_offsets(
        &self,
        hosted: &super::hosted::Hosted,
        all: &super::coordinator::Coordinator,
    ) -> Result<(), String> {
        let Some(served) = &hosted.coordinator else { return Ok(()) };
        for group in 0..self.plan.groups {
            let name = group_name(group);
            let consumers = |of: &super::coordinator::Coordinator| {
                let cell = of.groups.cell(&name);
                let streams = cell.and_then(|cell| cell.streams_group()).cloned();
                (cell.and_then(|cell| cell.consumer_group()).cloned(), streams)
            };
            let (shown, written) = (consumers(served), consumers(all));
            if shown != written {
                return Err(format!("group {name} is {shown:?}, and its log says {written:?}"));
            }
            for lane in 0..self.plan.lanes() {
                let Some(image) = self.checker.metadata.newest() else { return Ok(()) };
                let Some(topic_id) = topic_of(image, &self.plan, lane) else { continue };
                let (topic, index) = self.plan.lane(lane);
                let told = served.offset(group, (topic, Some(&topic_id)), index);
                let written = all.offset(group, (topic, Some(&topic_id)), index);
                if told != written {
                    return Err(format!(
                        "group {group} is told {told} of {lane}, and has committed {written}"
                    ));
                }
            }
        }
        Ok(())
    }

    pub(super) fn heal(&mut self) -> Result<(), String> {
        self.say(|| "everything is healed".to_owned());
        self.healed = true;
        (self.ambush, self.heir) = (None, None);
        self.admin.healed();
        self.network.heal();
        let absent = self.who_stays_away();
        for machine in 0..self.machines.len() {
            self.machines[machine].paused_until = 0;
            self.machines[machine].behind_until = 0;
            if self.machines[machine].disk.stops() {
                // Interrupt any operation in progress.
                self.die_in_call(machine);
            }
            self.machines[machine].disk.cancel_stop();
            self.machines[machine].disk.fail_syncs(0);
            self.repaired(machine);
            if absent == Some(machine) {
                self.go_down(machine, false);
                self.absent = absent;
                if self.plan.absence == Absence::Straggler {
                    self.at(STRAGGLER_MS, Event::Straggler(machine));
                } else {
                    self.loses_permanently(machine);
                }
            } else {
                self.at(1, Event::Start(machine));
            }
        }
        Ok(())
    }

    /// Picks a machine to stay down, provided that the others have all its data.
    fn who_stays_away(&mut self) -> Option<usize> {
        let machine = self.random.usize(..self.machines.len());
        let may = match self.plan.absence {
            Absence::None => false,
            Absence::Straggler => self.voters_are_whole(),
            // An in-flight ISR change may leave the leader as the only member.
            Absence::Gone => {
                self.voters_are_whole()
                    && self.is_spare(machine)
                    && !self.leads_any(machine)
                    && self.others_serve(machine)
            }
        };
        may.then_some(machine)
    }

    /// Returns whether all other machines are up and known to the controller. A re-registering
    /// broker leaves the ISR, possibly leaving only the lost machine in it.
    fn others_serve(&self, machine: usize) -> bool {
        let Some(image) = self.checker.metadata.newest() else { return false };
        self.machines.iter().filter(|of| of.id != machine).all(|of| {
            let known = image.broker(of.id as i32);
            let serves = of.process.as_ref().zip(known).is_some_and(|(process, broker)| {
                process.stopping.is_none() && process.broker_epoch == broker.epoch && !broker.fenced
            });
            // A paused broker sends no heartbeat until its pause was due to end, and may be fenced
            // first.
            serves && !of.disk.stops() && of.paused_until <= self.now()
        })
    }

    fn leads_any(&self, machine: usize) -> bool {
        self.checker.metadata.newest().is_some_and(|image| {
            let mut topics = image.topics().iter();
            topics.any(|topic| topic.iter().any(|(_, of)| of.leader == machine as i32))
        })
    }

    pub(super) fn is_gone(&self, machine: usize) -> bool {
        self.absent == Some(machine) && self.plan.absence == Absence::Gone
    }

    /// Restarts the last machine. Its absence must have been detected, unless the quorum needed its
    /// vote because another voter lost its disk.
    pub(super) fn straggler_comes(&mut self, machine: usize) -> Result<(), String> {
        let image = self.checker.metadata.newest();
        let broker = image.and_then(|image| image.broker(machine as i32));
        if broker.is_some_and(|broker| !broker.fenced) && self.controller().is_some() {
            return Err(format!("{machine} is silent for {STRAGGLER_MS} ms, and not fenced"));
        }
        self.absent = None;
        self.at(0, Event::Start(machine));
        Ok(())
    }
}
