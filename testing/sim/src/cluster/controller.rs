//! Drives each machine's metadata quorum node and routes requests to the active controller.
//! Responses must reflect committed state.

use std::sync::Arc;

use protocol::{ErrorCode, Uuid};
use quorum::MetadataImage;
use quorum::controller::{
    AllocateProducerIds, AlterConfigs, AlterPartition, AlterReassignments, BalanceLeaders,
    BrokerHeartbeat, ConfigOp, CreatePartitions, CreateTopics, DeleteTopics, DrainLeaders,
    ElectLeaders, FenceSilentBrokers, IsrError, NewTopic, RegisterBroker, ResourceChange, TopicRef,
    UnregisterBroker,
};
use quorum::node::{Input, Output, Proposal, ProposeError};
use quorum::raft::{Call as QuorumCall, Request, Response};

use super::check::Checker;
use super::event::{Event, Task};
use super::message::{Call, Message, Reply};
use super::world::{Replies, World};
use super::{DATA_TOPIC, Mistake, admin};
use crate::network::Network;
use crate::quorum::client::Note;

/// Retry delay after a rejection or an unreachable controller.
const BACKOFF_MS: u64 = 50;
/// Timeout per attempt.
const ATTEMPT_MS: u64 = 700;

#[derive(Debug, Clone)]
pub(super) struct PendingCall {
    pub(super) call: Call,
    pub(super) purpose: Purpose,
    deadline: u64,
    /// Deadline of the current attempt.
    until: u64,
}

/// Determines how the response is handled.
#[derive(Debug, Clone)]
pub(super) enum Purpose {
    Register,
    Beat {
        stopping: bool,
    },
    /// An unscheduled heartbeat, whose content the next one repeats.
    ExtraHeartbeat,
    Isr(Vec<(super::message::Key, replica::IsrProposal)>),
    Withdrawal,
    /// A transaction coordinator's request, identified by partition, epoch and number.
    ProducerId {
        key: super::message::Key,
        epoch: i32,
        number: u64,
    },
}

/// The recipient of a response.
pub(super) struct Caller {
    pub(super) replies: Replies,
    pub(super) machine: usize,
    pub(super) from: usize,
    pub(super) id: u64,
}

/// Converts a call to a controller proposal.
pub(super) fn proposal(call: Call, now_ms: u64, caller: Caller, gone: Vec<Uuid>) -> Proposal {
    match call {
        Call::Register { broker, incarnation, directory, previous_epoch } => {
            let command = RegisterBroker {
                broker_id: broker,
                incarnation_id: incarnation,
                directory_id: directory,
                previous_broker_epoch: previous_epoch,
                host: format!("broker-{broker}"),
                port: 9092,
                rack: None,
                features: Vec::new(),
                now_ms,
            };
            Proposal::new(command, move |answer| {
                caller
                    .answer(answer, |answer| Reply::Registered(answer.map_err(|e| e.to_string())));
            })
        }
        Call::Heartbeat { broker, epoch, metadata_offset, want_shut_down, offline_log_dirs } => {
            let command = BrokerHeartbeat {
                broker_id: broker,
                broker_epoch: epoch,
                metadata_offset,
                want_fence: false,
                want_shut_down,
                offline_log_dirs,
                now_ms,
            };
            Proposal::new(command, move |answer| {
                caller.answer(answer, |answer| Reply::Heartbeat(answer.map_err(|e| e.to_string())));
            })
        }
        Call::Alter { broker, epoch, changes } => {
            let of_gone: Vec<_> =
                changes.iter().map(|change| gone.contains(&change.topic_id)).collect();
            let command =
                AlterPartition { broker_id: broker, broker_epoch: epoch, partitions: changes };
            Proposal::new(command, move |answer| {
                caller.answer(answer, |answer| {
                    let of_each = answer.iter().flatten().zip(&of_gone);
                    if of_each.into_iter().any(|(answer, gone)| *gone && answer.is_ok()) {
                        let what = "takes in-sync replicas for a topic that was deleted before";
                        return Reply::Broken(what.to_owned());
                    }
                    let code = |error: IsrError| -> ErrorCode { error.code() };
                    let each = |answers: Vec<Result<_, IsrError>>| {
                        answers.into_iter().map(|answer| answer.map_err(code)).collect()
                    };
                    Reply::Altered(answer.ok().map(each))
                });
            })
        }
        Call::ProducerIds => Proposal::new(AllocateProducerIds, move |answer| {
            caller.answer(answer, |answer| {
                answer.map_or(Reply::Unknown, |block| Reply::ProducerIds(block.first))
            });
        }),
        Call::CreateTopics { topics, min_isr, any_leader } => {
            let min_isr = min_isr.map(|min| (admin::MIN_ISR_KEY.to_owned(), Some(min.to_string())));
            let unclean = ("unclean.leader.election.enable".to_owned(), Some("true".to_owned()));
            let topics = topics.into_iter().map(|(name, replicas)| NewTopic {
                configs: (any_leader && name == DATA_TOPIC)
                    .then(|| unclean.clone())
                    .into_iter()
                    .chain(min_isr.clone())
                    .collect(),
                name,
                num_partitions: -1,
                replication_factor: -1,
                assignments: (0..).zip(replicas).collect(),
            });
            let command = CreateTopics { topics: topics.collect(), validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::DeleteTopic(name) => {
            let command = DeleteTopics { topics: vec![TopicRef::Name(name)] };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::AddPartitions(topic) => {
            let command = CreatePartitions { topics: vec![topic], validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Reassign(reassignment) => {
            let command = AlterReassignments {
                partitions: vec![reassignment],
                allow_replication_factor_change: true,
            };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Elect { partitions, unclean } => {
            let command = ElectLeaders { unclean, partitions: Some(partitions) };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Balance => {
            let command = BalanceLeaders;
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Drain(brokers) => {
            let command = DrainLeaders { brokers };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Configure { resource, key, value } => {
            let change = (key.to_owned(), value.map_or(ConfigOp::Delete, ConfigOp::Set));
            let changes = ResourceChange { resource, changes: vec![change], replace_all: false };
            let command = AlterConfigs { resources: vec![changes], validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Unregister(broker_id) => {
            let command = UnregisterBroker { broker_id };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Note(number) => {
            Proposal::new(Note(number), move |answer| caller.answer(answer, |_| Reply::Done))
        }
    }
}

impl Caller {
    fn answer<A>(self, answer: Result<A, ProposeError>, reply: impl FnOnce(A) -> Reply) {
        let reply = match answer {
            Ok(answer) => reply(answer),
            Err(ProposeError::NotLeader { .. }) => Reply::NotController,
            Err(_) => Reply::Unknown,
        };
        self.replies.lock().push((self.machine, self.from, self.id, reply));
    }
}

impl World {
    pub(super) fn quorum_hears(
        &mut self,
        from: usize,
        to: usize,
        message: Message,
    ) -> Result<(), String> {
        let sender = from as i32;
        let input = match message {
            Message::QuorumRequest { id, bytes } => {
                let request = Request::from_bytes(&bytes).map_err(|e| e.to_string())?;
                let lost = matches!(request.call, QuorumCall::FetchSnapshot { .. });
                if lost && self.has(Mistake::NoSnapshots) {
                    return Ok(());
                }
                Input::Request { from: sender, id, request }
            }
            Message::QuorumResponse { id, bytes } => {
                let response = Response::from_bytes(&bytes).map_err(|e| e.to_string())?;
                Input::Response { from: sender, id, response }
            }
            _ => return Ok(()),
        };
        self.hand_in(to, vec![input])
    }

    /// Passes inputs to a machine's quorum node and executes its actions.
    pub(super) fn hand_in(&mut self, machine: usize, inputs: Vec<Input>) -> Result<(), String> {
        let now = self.now();
        let of = &mut self.machines[machine];
        let clock = of.mono(now);
        let faulty = of.disk.stops() || of.disk.is_faulty();
        let Some(process) = &mut of.process else { return Ok(()) };
        let epoch = process.quorum.epoch();
        match process.quorum.handle_all(clock, inputs, &mut self.entropy) {
            Ok(outputs) => self.take_outputs(machine, outputs)?,
            Err(e) if faulty => {
                self.say(|| format!("{machine}'s quorum node stops: {e}"));
                self.replies.lock().retain(|(of, ..)| *of != machine);
                self.die_in_call(machine);
                return Ok(());
            }
            Err(e) => return Err(format!("machine {machine}: {e}")),
        }
        self.take_replies(machine, epoch)?;
        // A metadata write may have been the first to hit a full disk.
        self.look_at_gate(machine);
        let of = &mut self.machines[machine];
        if let Some(process) = &of.process {
            if process.quorum.is_active() {
                let told = self.checker.notes.check_responder(&process.quorum);
                told.map_err(|e| format!("new controller {machine}: {e}"))?;
            }
            of.alarm += 1;
            let delay = process.quorum.deadline_ms().saturating_sub(clock).clamp(1, 10_000);
            let (life, alarm) = (of.life, of.alarm);
            self.at(delay, Event::Alarm { machine, life, alarm });
        }
        Ok(())
    }

    fn take_outputs(&mut self, machine: usize, outputs: Vec<Output>) -> Result<(), String> {
        for output in outputs {
            match output {
                Output::Request { to, id, request } => {
                    let to = to as usize;
                    if to >= self.machines.len() {
                        continue;
                    }
                    let bytes = request.to_bytes();
                    self.send(machine, to, Message::QuorumRequest { id, bytes });
                    let alive = self.machines[to].process.is_some();
                    if let Some(why) = Network::gives_up(&mut self.random, alive) {
                        self.at(2, Event::QuorumFailed { from: machine, to, id, why });
                    }
                }
                Output::Response { to, id, response } => {
                    let bytes = response.to_bytes();
                    self.send(machine, to as usize, Message::QuorumResponse { id, bytes });
                }
                Output::Published(image) => {
                    self.say_changes(&image);
                    let of = &mut self.machines[machine];
                    let before = std::mem::replace(&mut of.published, image.offset());
                    let Some(process) = &mut of.process else { continue };
                    let Checker { metadata, elections, .. } = &mut self.checker;
                    let checked = metadata.published(&process.quorum, &image, before, |records| {
                        elections.committed(records);
                    });
                    checked.map_err(|e| format!("machine {machine}: {e}"))?;
                    elections.published(&image);
                    elections.take_mistake()?;
                    self.checker.topics.published(&image)?;
                    process.newest = Arc::clone(&image);
                    let applies = std::mem::replace(&mut process.applying, true);
                    self.heirs_have_all();
                    if !applies {
                        let delay = self.random.u64(0..8);
                        self.task(machine, delay, Task::Apply);
                    }
                }
                Output::Done(done) => done.call(),
                Output::LeaderChanged { leader, epoch } => {
                    self.say(|| format!("{machine} sees controller {leader:?} in epoch {epoch}"));
                    if let Some(leader) = leader {
                        self.checker.metadata.leads(leader, epoch)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Traces partition and broker changes in the metadata.
    fn say_changes(&self, image: &MetadataImage) {
        let Some(known) = self.checker.metadata.newest() else { return };
        if image.offset() <= known.offset() {
            return;
        }
        for topic in image.topics().iter() {
            for (index, of) in topic.iter() {
                if known.partition(&topic.name, index) != Some(of) {
                    self.say(|| format!("  {}-{index} is {of:?}", topic.name));
                }
            }
        }
        for broker in image.brokers().filter(|of| known.broker(of.id) != Some(*of)) {
            let (id, epoch, fenced) = (broker.id, broker.epoch, broker.fenced);
            self.say(|| format!("  broker {id} of epoch {epoch} is fenced: {fenced}"));
        }
    }

    /// Returns the machine claiming controller leadership in the highest epoch, if any.
    pub(super) fn controller(&self) -> Option<usize> {
        let active = self.machines.iter().filter_map(|machine| {
            let process = machine.process.as_ref()?;
            process.quorum.is_active().then(|| (process.quorum.epoch(), machine.id))
        });
        active.max().map(|(_, id)| id)
    }

    /// Calls the active controller, retrying until `timeout`.
    pub(super) fn call(&mut self, machine: usize, call: Call, purpose: Purpose, timeout: u64) {
        let deadline = self.now() + timeout;
        self.attempt(machine, call, purpose, deadline);
    }

    fn attempt(&mut self, machine: usize, call: Call, purpose: Purpose, deadline: u64) {
        let until = (self.now() + ATTEMPT_MS).min(deadline);
        let now = self.now();
        let Some(process) = self.process(machine) else { return };
        let id = process.id();
        let leader = process.quorum.leader().map(|(leader, _)| leader as usize);
        let pending = PendingCall { call: call.clone(), purpose, deadline, until };
        process.calls.insert(id, pending);
        match leader {
            Some(to) => {
                self.task(machine, until - now, Task::Retry(id));
                self.send(machine, to, Message::Call { id, call });
            }
            None => {
                let delay = BACKOFF_MS.min(deadline - now);
                if let Some(process) = self.process(machine)
                    && let Some(pending) = process.calls.get_mut(&id)
                {
                    pending.until = now + delay;
                }
                self.task(machine, delay, Task::Retry(id));
            }
        }
    }

    /// Handles a timed-out attempt.
    pub(super) fn retry_call(&mut self, machine: usize, id: u64) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(pending) = process.calls.get(&id) else { return Ok(()) };
        if now < pending.until {
            return Ok(());
        }
        let Some(pending) = process.calls.remove(&id) else { return Ok(()) };
        if now + BACKOFF_MS >= pending.deadline {
            return self.call_done(machine, pending, None);
        }
        self.attempt(machine, pending.call, pending.purpose, pending.deadline);
        Ok(())
    }

    pub(super) fn replied(&mut self, machine: usize, id: u64, reply: Reply) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        if matches!(reply, Reply::NotController) {
            if let Some(pending) = process.calls.get_mut(&id) {
                pending.until = now + BACKOFF_MS;
                self.task(machine, BACKOFF_MS, Task::Retry(id));
            }
            return Ok(());
        }
        let Some(pending) = process.calls.remove(&id) else { return Ok(()) };
        self.call_done(machine, pending, Some(reply))
    }

    fn call_done(
        &mut self,
        machine: usize,
        pending: PendingCall,
        reply: Option<Reply>,
    ) -> Result<(), String> {
        match pending.purpose {
            Purpose::Register => self.registered(machine, reply),
            Purpose::Beat { stopping } => self.beaten(machine, stopping, reply),
            Purpose::ExtraHeartbeat => Ok(()),
            Purpose::Withdrawal => {
                if let Some(process) = self.process(machine) {
                    process.withdrawing = false;
                }
                Ok(())
            }
            Purpose::ProducerId { key, epoch, number } => {
                self.given_producer_id(machine, (key, epoch, number), reply)
            }
            Purpose::Isr(proposals) => self.isr_answered(machine, proposals, reply),
        }
    }

    /// Handles a request on a machine that may be the active controller.
    pub(super) fn propose_call(
        &mut self,
        machine: usize,
        from: usize,
        id: u64,
        call: Call,
    ) -> Result<(), String> {
        let now_ms = self.machines[machine].mono(self.now());
        let caller = Caller { replies: self.replies.clone(), machine, from, id };
        let gone = self.gone_topics(machine, &call);
        self.hand_in(machine, vec![Input::Propose(proposal(call, now_ms, caller, gone))])
    }

    /// Runs the active controller's periodic tasks.
    pub(super) fn duties(&mut self, machine: usize) -> Result<(), String> {
        self.task(machine, 250, Task::Duties);
        let now_ms = self.machines[machine].mono(self.now());
        let Some(process) = self.process(machine) else { return Ok(()) };
        if !process.quorum.is_active() {
            return Ok(());
        }
        let mut inputs = vec![Input::Propose(Proposal::new(FenceSilentBrokers { now_ms }, |_| {}))];
        if self.random.u8(..8) == 0 {
            let command = BalanceLeaders;
            inputs.push(Input::Propose(Proposal::new(command, |_| {})));
        }
        self.hand_in(machine, inputs)
    }

    /// Sends the pending responses of a machine's controller.
    pub(super) fn take_replies(&mut self, machine: usize, epoch: i32) -> Result<(), String> {
        let replies = std::mem::take(&mut *self.replies.lock());
        for (at, from, id, reply) in replies {
            debug_assert_eq!(at, machine, "every node's responses are taken immediately");
            if from == usize::MAX {
                continue; // an internal request
            }
            if from == self.admin_address() {
                self.check_note(machine, epoch, id, &reply)?;
            }
            self.check_reply(machine, &reply)?;
            self.send(machine, from, Message::Reply { id, reply });
        }
        Ok(())
    }

    /// Checks that an acknowledged note is committed and present on every newer controller.
    fn check_note(
        &mut self,
        machine: usize,
        epoch: i32,
        id: u64,
        reply: &Reply,
    ) -> Result<(), String> {
        let Some(process) = &self.machines[machine].process else { return Ok(()) };
        let (Reply::Done, Some(number)) = (reply, self.admin.note_of(id)) else { return Ok(()) };
        if !crate::quorum::client::has_note(process.quorum.image(), number) {
            return Err(format!("{number} is acknowledged by {machine}, and not committed"));
        }
        self.checker.notes.acknowledged.insert(number, epoch);
        let nodes = self.machines.iter().filter_map(|machine| machine.process.as_ref());
        let newer = nodes.map(|process| &process.quorum);
        let newer = newer.filter(|node| node.is_active() && node.epoch() > epoch);
        self.checker.notes.check_newer_leaders(newer, number)
    }

    /// Checks that a response reflects the controller's committed state.
    fn check_reply(&self, machine: usize, reply: &Reply) -> Result<(), String> {
        let Some(process) = &self.machines[machine].process else { return Ok(()) };
        let image = process.quorum.image();
        match reply {
            Reply::Registered(Ok(epoch)) if image.next_broker_epoch() <= *epoch => {
                Err(format!("registration {epoch} is acknowledged, and not committed"))
            }
            Reply::ProducerIds(first) if image.next_producer_id() <= *first => {
                Err(format!("producer ids from {first} are given, and not committed"))
            }
            Reply::Broken(what) => Err(format!("controller {machine}: {what}")),
            _ => Ok(()),
        }
    }
}
