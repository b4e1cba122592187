//! What is asked of the active controller: on its way there, its decision, and the answer.

use quorum::controller::{BalanceLeaders, FenceSilentBrokers};
use quorum::node::{Input, Proposal};

use super::commands::{Caller, proposal};
use super::event::Task;
use super::message::{Call, Message, Reply};
use super::world::World;

/// Pause before a controller that refused or could not be reached is asked again.
const BACKOFF_MS: u64 = 50;
/// Longest wait for one answer.
const ATTEMPT_MS: u64 = 700;

/// What a process waits for.
#[derive(Debug, Clone)]
pub(super) struct PendingCall {
    pub(super) call: Call,
    pub(super) purpose: Purpose,
    deadline: u64,
    /// The attempt under way has been given up when this is over.
    until: u64,
}

/// What the answer is for.
#[derive(Debug, Clone)]
pub(super) enum Purpose {
    Register,
    Beat {
        stopping: bool,
    },
    /// A heartbeat out of turn: the next one says the same again.
    ExtraHeartbeat,
    Isr(Vec<(super::message::Key, replica::IsrProposal)>),
    Withdrawal,
    /// For the coordinator of a partition's transactions, of this epoch, under this number.
    ProducerId {
        key: super::message::Key,
        epoch: i32,
        number: u64,
    },
}

impl World {
    /// Asks the active controller until `timeout`.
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

    /// An attempt has taken too long.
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

    /// A call has arrived at a machine whose controller may be active.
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

    /// What the active controller's node does by the clock.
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
}
