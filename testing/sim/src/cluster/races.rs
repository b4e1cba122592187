//! Targeted faults, which force races that random faults rarely hit.

use std::cell::Cell;
use std::rc::Rc;

use bytes::Bytes;
use protocol::messages::{
    AlterPartitionRequest, FetchRequest, QuorumMessageRequest, WriteTxnMarkersRequest,
};
use protocol::{Decoder, Message, Request, frame};
use sim_runtime::net::Packet;
use sim_runtime::time::elapsed_ms;

use super::checks::queues::STATE_TOPIC;
use super::fault::Fault;
use super::machine::{Crash, host, machine_at};
use super::world::{Phase, World};
use super::{
    BROKER_SESSION_MS, DATA_TOPIC, Key, MAX_LAG_MS, OFFSETS_TOPIC, Scenario, admin, one_in, pick,
    trace,
};

/// The request that is delayed until it is stale.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trigger {
    /// An ISR expansion, while the new member loses its disk (KIP-903).
    ExpansionOfLostDisk,
    /// A follower's fetch, while the follower loses its disk.
    FetchOfLostDisk,
    /// An ISR expansion, while the new member joins by a retry and leaves again.
    RepeatedExpansion,
}

#[derive(Debug, Default)]
pub(super) struct Races {
    trigger: Cell<Option<Trigger>>,
    /// A leader that receives no fetches from followers until this time.
    isolated: Cell<Option<(usize, u64)>>,
    /// A follower whose fetches are delayed until this time.
    slow_follower: Cell<Option<(usize, u64)>>,
    /// Producers pause until this time.
    idle_until_ms: Cell<u64>,
    power_fails_at_commit: Cell<bool>,
}

impl Races {
    pub(super) fn is_idle(&self) -> bool {
        elapsed_ms() < self.idle_until_ms.get()
    }

    pub(super) fn arm_stale_follower_request(&self) {
        self.trigger.set(Some(pick(&[Trigger::ExpansionOfLostDisk, Trigger::FetchOfLostDisk])));
    }

    pub(super) fn arm_stale_isr_change(&self) {
        self.trigger.set(Some(Trigger::RepeatedExpansion));
    }

    pub(super) fn arm_power_failure(&self) {
        self.power_fails_at_commit.set(true);
    }
}

/// Decodes the first request of a packet if it has type `R`.
fn decode<R: Request>(packet: &Packet<'_>) -> Option<R> {
    let bytes = packet.bytes.get(4..).filter(|_| packet.is_request)?;
    if !bytes.starts_with(&i16::from(R::KEY).to_be_bytes()) {
        return None;
    }
    let mut decoder = Decoder::new(Bytes::copy_from_slice(bytes));
    let header = frame::decode_request_header(&mut decoder).ok()?;
    <R as Message>::decode(&mut decoder, header.api_version).ok()
}

impl World {
    /// Reacts to a commit, at which every replica in the ISR must have synced the records.
    pub(super) fn on_commit(&self) {
        let is_due = self.phase.get() == Phase::Faults && one_in(4);
        if is_due && self.races.power_fails_at_commit.take() {
            self.cut_power();
        }
    }

    /// Returns the delay of a packet that an armed race waits for.
    pub(super) fn intercept(self: &Rc<Self>, packet: &Packet<'_>) -> Option<u64> {
        let from = machine_at(packet.from)?;
        let to = machine_at(packet.to)?;
        if let Some((leader, until_ms)) = self.races.isolated.get()
            && (leader == to && elapsed_ms() < until_ms)
            && decode::<FetchRequest>(packet).is_some()
        {
            return Some(until_ms - elapsed_ms());
        }
        if let Some((follower, until_ms)) = self.races.slow_follower.get()
            && (follower == from && elapsed_ms() < until_ms)
            && decode::<FetchRequest>(packet).is_some()
        {
            return Some(fastrand::u64(MAX_LAG_MS / 2..MAX_LAG_MS));
        }
        let trigger = self.races.trigger.get()?;
        let delay_ms = match trigger {
            Trigger::FetchOfLostDisk => {
                let fetch = decode::<FetchRequest>(packet)?;
                let mut partitions = fetch.topics.iter().flat_map(|topic| &topic.partitions);
                partitions.find(|partition| partition.fetch_offset > 0)?;
                self.replace_follower(from, to)?
            }
            Trigger::ExpansionOfLostDisk => self.replace_follower(self.joining(packet)?.1, from)?,
            Trigger::RepeatedExpansion => self.repeat_expansion(from, self.joining(packet)?),
        };
        trace!("{trigger:?} from {from} to {to} is delayed by {delay_ms} ms");
        self.count("stale requests");
        self.races.trigger.set(None);
        Some(delay_ms)
    }

    /// Returns the delay of a cut, an upload or a marker, so that clients and the brokers' background
    /// tasks act between the steps of a round.
    pub(super) fn slow_round(&self, packet: &Packet<'_>) -> Option<u64> {
        if self.plan.scenario != Scenario::RestorePoints || !one_in(4) {
            return None;
        }
        let hold_ms = self.plan.archive().commit_hold_ms;
        if decode::<WriteTxnMarkersRequest>(packet).is_some() {
            return Some(fastrand::u64(..hold_ms / 3));
        }
        let message = decode::<QuorumMessageRequest>(packet)?.message;
        let json = std::str::from_utf8(message.strip_prefix(b"A")?).ok()?;
        let is_slow = ["Positions", "Records", "Upload"].iter().any(|step| json.contains(step));
        is_slow.then(|| fastrand::u64(..hold_ms))
    }

    /// Returns the replica that a packet adds to an ISR.
    fn joining(&self, packet: &Packet<'_>) -> Option<(Key, usize)> {
        let request = decode::<AlterPartitionRequest>(packet)?;
        let image = self.image();
        request.topics.iter().find_map(|topic| {
            topic.partitions.iter().find_map(|change| {
                let index = change.partition_index;
                let isr = &image.topic_by_id(&topic.topic_id)?.partition(index)?.isr;
                let mut members = change.new_isr_with_epochs.iter().map(|state| state.broker_id);
                Some(((topic.topic_id, index), members.find(|id| !isr.contains(id))? as usize))
            })
        })
    }

    /// Restarts a follower with an empty disk, and returns a delay after which it has registered but
    /// has not fetched. The leader may die soon afterwards.
    fn replace_follower(self: &Rc<Self>, follower: usize, leader: usize) -> Option<u64> {
        if !self.is_replaceable(follower) {
            return None;
        }
        let delay_ms =
            fastrand::u64(pick(&[400, BROKER_SESSION_MS + 500])..BROKER_SESSION_MS + 1_500);
        self.machines[follower].has_lost_data.set(true);
        self.spawn(move |world| {
            world.replace_disk(follower, 60);
            let until_ms = elapsed_ms() + delay_ms + fastrand::u64(50..600);
            world.races.isolated.set(fastrand::bool().then_some((leader, until_ms)));
            if world.last(delay_ms + fastrand::u64(5..300)) && fastrand::bool() {
                world.crash(leader, Crash::Process);
            }
        });
        Some(delay_ms)
    }

    /// Returns a delay after which the follower has joined the ISR by a retry, and has left again.
    fn repeat_expansion(self: &Rc<Self>, leader: usize, (key, follower): (Key, usize)) -> u64 {
        // The leader retries once it gives up on the request, or when the controller changes.
        let retry_ms = fastrand::u64(5_100..5_400);
        let delay_ms = retry_ms + fastrand::u64(MAX_LAG_MS + 200..3 * MAX_LAG_MS);
        self.spawn(move |world| {
            let Some(topic) = world.image().topic_by_id(&key.0).cloned() else { return };
            world.last(retry_ms);
            world.disconnect(host(leader), host(follower), delay_ms - retry_ms + 100);
            if world.last(delay_ms - retry_ms + 10) {
                admin::move_leader(world, &topic.name, key.1, follower);
            }
        });
        delay_ms
    }

    pub(super) fn freeze_metadata(&self, id: usize, duration_ms: u64) {
        let Some(process) = self.machines[id].process.get() else { return };
        process.freeze_thread(Some("metadata"));
        self.last(duration_ms);
        process.freeze_thread(None);
    }

    /// Delays a broker's metadata. A leader may miss an entire epoch, and then lead again with stale
    /// follower progress.
    pub(super) fn lag_metadata(self: &Rc<Self>, id: usize) {
        let Some(leader) = self.leader(DATA_TOPIC, 0).filter(|_| fastrand::bool()) else {
            return self.freeze_metadata(id, fastrand::u64(100..4_500));
        };
        let Some(&interim) = self.followers(DATA_TOPIC).first() else { return };
        let lag_ms = fastrand::u64(600..2_000);
        self.spawn(move |world| world.freeze_metadata(leader, lag_ms));
        // The interim leader lacks some of the leader's records.
        self.disconnect(host(leader), host(interim), 400);
        self.last(fastrand::u64(20..300));
        admin::move_leader(self, DATA_TOPIC, 0, interim);
        self.last(fastrand::u64(20..250));
        admin::move_leader(self, DATA_TOPIC, 0, leader);
        if self.last(lag_ms) && fastrand::bool() {
            self.crash_if_safe(leader, Crash::Process);
        }
    }

    /// Returns the in-sync followers of a topic's first partition, in random order.
    fn followers(&self, topic: &str) -> Vec<usize> {
        let Some((_, partition)) = self.partition(topic, 0) else { return Vec::new() };
        let followers = partition.isr.iter().filter(|id| **id != partition.leader);
        let mut followers: Vec<usize> = followers.map(|id| *id as usize).collect();
        fastrand::shuffle(&mut followers);
        followers
    }

    /// Returns the leader of the first data partition, and a follower that can be replaced. Prefers
    /// one that does not vote, since it can be replaced again sooner.
    fn replaceable_follower(&self) -> Option<(usize, usize)> {
        let followers =
            self.followers(DATA_TOPIC).into_iter().filter(|id| self.is_replaceable(*id));
        self.leader(DATA_TOPIC, 0).zip(followers.min_by_key(|id| *id < self.plan.controllers))
    }

    /// Replaces the disk of a follower whose progress would still qualify it for the ISR. Its
    /// fetches are out of range, and the leader checks the ISR between them.
    pub(super) fn replace_idle_follower(&self) {
        let Some((leader, follower)) = self.replaceable_follower() else { return };
        let Some((key, _)) = self.partition(DATA_TOPIC, 0) else { return };
        let until_ms = self.heal_ms.get().min(elapsed_ms() + BROKER_SESSION_MS + 2_500);
        self.races.idle_until_ms.set(until_ms);
        if !self.last(100) || !self.is_replaceable(follower) {
            return;
        }
        self.races.slow_follower.set(Some((follower, until_ms)));
        self.replace_disk(follower, 60);
        // The leader does not record the first fetch of a session, so one deletion is not enough.
        while self.last(100) && elapsed_ms() < until_ms {
            let Some(end) = self.checker.borrow().log_end(follower, key) else { continue };
            admin::delete_records(leader, (DATA_TOPIC, 0), end + 1);
        }
    }

    /// Isolates a leader until its followers move to the ELR, and replaces one of those brokers.
    pub(super) fn replace_eligible_follower(&self) {
        let Some((leader, follower)) = self.replaceable_follower() else { return };
        self.races.isolated.set(Some((leader, elapsed_ms() + fastrand::u64(3_000..5_000))));
        if self.last(fastrand::u64(..2 * MAX_LAG_MS)) {
            self.unregister(follower, true);
        }
    }

    /// Replaces a follower's disk, and again when it joins an ISR. The replica is already marked as
    /// empty then, so the partition epoch stays, and only the broker epoch reveals the second loss.
    pub(super) fn replace_follower_twice(&self) {
        let Some((_, follower)) = self.replaceable_follower() else { return };
        self.replace_disk(follower, 60);
        self.races.trigger.set(Some(Trigger::ExpansionOfLostDisk));
    }

    /// Briefly elects a replica with unreplicated records. It must not serve them, because the next
    /// leader lacks them.
    pub(super) fn elect_interim_leader(&self) {
        let transactions = transactions::TRANSACTIONS_TOPIC;
        let groups = if self.plan.has_queue() { STATE_TOPIC } else { OFFSETS_TOPIC };
        let topic = pick(&[groups, groups, DATA_TOPIC, transactions]);
        let (Some(leader), [interim, next, ..]) =
            (self.leader(topic, 0), &self.followers(topic)[..])
        else {
            return;
        };
        // A longer partition would shrink the ISR.
        let diverge_ms = fastrand::u64(50..MAX_LAG_MS / 2);
        let lead_ms = pick(&[200, 450, 1_200]);
        self.disconnect(host(leader), host(*next), diverge_ms + 200);
        self.last(diverge_ms);
        self.races.isolated.set(Some((*interim, elapsed_ms() + lead_ms + 200)));
        admin::move_leader(self, topic, 0, *interim);
        if self.last(lead_ms) {
            admin::move_leader(self, topic, 0, *next);
        }
    }

    /// Elects a group coordinator that cannot commit, and therefore becomes read-only. Its high
    /// watermark is usually below the last offset that its predecessor has acknowledged.
    pub(super) fn elect_isolated_coordinator(&self) {
        let Some(next) = self.followers(OFFSETS_TOPIC).pop() else { return };
        self.races.isolated.set(Some((next, elapsed_ms() + fastrand::u64(1_000..2_500))));
        admin::move_leader(self, OFFSETS_TOPIC, 0, next);
    }

    /// Lets a leader commit records alone, and replaces it with a replica that lacks them.
    pub(super) fn lose_committed_records(&self) {
        let Some(leader) = self.leader(DATA_TOPIC, 0).filter(|_| self.plan.unclean) else { return };
        if self.races.isolated.get().is_some_and(|(_, until_ms)| elapsed_ms() < until_ms) {
            return;
        }
        // One follower falls behind first, so that the election has a choice.
        if let Some(follower) = self.followers(DATA_TOPIC).pop() {
            self.disconnect(host(leader), host(follower), MAX_LAG_MS);
            self.last(MAX_LAG_MS / 2);
        }
        // Time for the archive or a share group to process them.
        let interval_ms = self.plan.archive.as_ref().map_or(MAX_LAG_MS, |plan| plan.interval_ms);
        let alone_ms = 2 * MAX_LAG_MS + fastrand::u64(..3 * interval_ms);
        self.races.isolated.set(Some((leader, elapsed_ms() + alone_ms + 100)));
        if !self.last(alone_ms) || !self.stop(leader, Crash::Process, 2 * BROKER_SESSION_MS, |_| {})
        {
            return;
        }
        self.last(BROKER_SESSION_MS);
        while self.machines[leader].process.get().is_none() && self.last(50) {
            admin::elect_uncleanly(self);
        }
    }

    /// Replaces a leader whose metadata lags, so that it still acts as the leader.
    pub(super) fn replace_stale_leader(self: &Rc<Self>) {
        let (Some(leader), Some(next)) =
            (self.leader(DATA_TOPIC, 0), self.followers(DATA_TOPIC).pop())
        else {
            return;
        };
        self.spawn(move |world| world.freeze_metadata(leader, fastrand::u64(1_500..3_500)));
        admin::move_leader(self, DATA_TOPIC, 0, next);
    }

    /// Isolates a leader until it is the only ISR member, and kills it. Leader eligibility (KIP-966)
    /// depends on registrations and `min.insync.replicas`, which may change in between.
    pub(super) fn isolate_leader(&self) {
        let Some(leader) = self.leader(DATA_TOPIC, 0) else { return };
        let follower = self.followers(DATA_TOPIC).pop();
        let variant = fastrand::u8(..3);
        let lowers_min_isr = variant == 0 && self.plan.lowest_min_isr == 1;
        let unregisters = variant == 1 && self.plan.scenario.has(&[Fault::Unregister]);
        let shrunk_ms = MAX_LAG_MS + fastrand::u64(350..800);
        let alone_ms = fastrand::u64(if unregisters { 1_000..4_000 } else { 100..700 });
        self.races.isolated.set(Some((leader, elapsed_ms() + shrunk_ms + alone_ms + 100)));
        if lowers_min_isr {
            admin::set_min_isr(self, 1);
        }
        self.last(shrunk_ms);
        if lowers_min_isr {
            admin::set_min_isr(self, self.plan.replication_factor);
        } else if let Some(follower) = follower.filter(|_| unregisters) {
            self.unregister(follower, false);
        }
        if self.last(alone_ms) {
            self.crash_if_safe(leader, Crash::Process);
            admin::elect_uncleanly(self);
        }
    }
}
