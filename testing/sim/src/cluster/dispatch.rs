//! Hands every event, task and message to what deals with it.

use protocol::ErrorCode;
use quorum::node::Input;

use super::event::{Event, Task};
use super::message::{Call, Message};
use super::world::World;

impl World {
    pub(super) fn happen(&mut self, event: Event) -> Result<(), String> {
        if let Some(machine) = self.concerns(&event)
            && self.machines[machine].paused_until > self.now()
        {
            // A paused machine finds what came meanwhile when it goes on.
            let delay = self.machines[machine].paused_until - self.now();
            self.at(delay, event);
            return Ok(());
        }
        match event {
            Event::Alarm { machine, life, alarm } => {
                let of = &self.machines[machine];
                if (of.life, of.alarm) == (life, alarm) {
                    self.hand_in(machine, vec![Input::Tick])?;
                }
            }
            Event::Arrives { from, to, message } => {
                self.report.messages += 1;
                self.arrives(from, to, message)?;
            }
            Event::QuorumFailed { from, to, id, why } => {
                self.hand_in(from, vec![Input::RequestFailed { to: to as i32, id, why }])?;
            }
            Event::Task { machine, life, task } => {
                let of = &self.machines[machine];
                if of.life == life && of.process.is_some() {
                    self.do_task(machine, task)?;
                }
            }
            Event::Start(machine) => self.start(machine)?,
            Event::Client(client) => self.client_acts(client)?,
            Event::Admin => self.admin_acts()?,
            Event::Note => self.note()?,
            Event::Fault => self.fault()?,
            Event::Repaired(machine) => self.repaired(machine),
            Event::Straggler(machine) => self.straggler_comes(machine)?,
            Event::Ambushed(machine) => self.ambushed(machine),
            Event::Cut(one, other, ms) => self.cut_off(one, other, ms),
            Event::Drain(brokers) => self.drain(brokers),
            Event::Unregister(machine) => self.unregister_now(machine),
            Event::Restart(_) if self.healed => {}
            Event::Restart(machine) => self.stop(machine)?,
            Event::Minimum(minimum) => self.data_minimum(minimum),
            Event::Leaves(_) | Event::AnyLeader if self.healed => {}
            Event::Leaves(machine) => self.unregister(machine),
            Event::AnyLeader => self.elect_uncleanly(),
            Event::PowerFails => self.lose_power(),
            Event::WrongVoters => self.ask_for_wrong_voters()?,
            Event::OvertakerDies(machine) => self.overtaker_dies(machine),
            Event::Heal => self.heal()?,
        }
        Ok(())
    }

    /// The machine that something happens on.
    fn concerns(&self, event: &Event) -> Option<usize> {
        let machine = match event {
            Event::Alarm { machine, .. } | Event::Task { machine, .. } => *machine,
            Event::Arrives { to, .. } => *to,
            Event::QuorumFailed { from, .. } => *from,
            Event::Start(machine) => *machine,
            _ => return None,
        };
        (machine < self.machines.len()).then_some(machine)
    }

    fn do_task(&mut self, machine: usize, task: Task) -> Result<(), String> {
        match task {
            Task::Apply => self.apply(machine),
            Task::Flush(key) => self.flush(machine, key),
            Task::Flushed(key) => self.flushed(machine, key),
            Task::Fetch(leader) => self.fetch_round(machine, leader),
            Task::FetchTimeout(leader, id) => self.fetch_timeout(machine, leader, id),
            Task::WriteLowered(leader) => self.write_lowered(machine, leader),
            Task::Cut(leader) => self.cut(machine, leader),
            Task::PollTimeout => self.look_at_polls(machine, None),
            Task::Retry(id) => self.retry_call(machine, id),
            Task::Register => self.register(machine),
            Task::Beat => self.beat(machine),
            Task::ReportWrites => self.report_writes(machine),
            Task::Probe => self.probe(machine),
            Task::Isr => self.propose_isr(machine, false),
            Task::LookAtIsrOnce => self.propose_isr(machine, true),
            Task::LookAtIsr => {
                let period = (super::MAX_LAG_MS / 2).clamp(50, 5_000) as u64;
                self.task(machine, period, Task::LookAtIsr);
                self.propose_isr(machine, true)
            }
            Task::Load(key) => self.load_coordinator(machine, key),
            Task::Groups(key, epoch) => self.tick_groups(machine, key, epoch),
            Task::LoadTransactions(key) => self.load_transactions(machine, key),
            Task::Transactions(key, epoch) => self.wake_transactions(machine, key, epoch),
            Task::MarkTimeout(id) => {
                self.marked(machine, id, Err(ErrorCode::REQUEST_TIMED_OUT));
                Ok(())
            }
            Task::VerifyAgain(id) => {
                self.verify_again(machine, id);
                Ok(())
            }
            Task::VerifyTimeout(id) => {
                self.verify_timeout(machine, id);
                Ok(())
            }
            Task::Duties => self.duties(machine),
            Task::Housekeeping => self.housekeeping(machine),
            Task::CleanNext => self.clean_next(machine),
            Task::Compact(key) => self.compact(machine, key),
            Task::TakeCompacted(key) => self.take_compacted(machine, key),
            Task::WritePoints(points) => self.write_points(machine, points),
            Task::ProduceTimeout(key) => self.produce_timeout(machine, key),
        }
    }

    fn arrives(&mut self, from: usize, to: usize, message: Message) -> Result<(), String> {
        if to == self.admin_address() {
            return self.admin_hears(message);
        }
        if to >= self.machines.len() {
            return self.client_hears(to - self.machines.len(), from, message);
        }
        if self.machines[to].process.is_none() {
            return Ok(());
        }
        match message {
            Message::QuorumRequest { .. } | Message::QuorumResponse { .. } => {
                self.quorum_hears(from, to, message)
            }
            // A dead process's registration that arrives after its successor's costs eligibility, because it remembers less: safe,
            // but a partition may be left without anybody to lead it. A connection that dies with its process hardly ever
            // delivers one so late, so here it never does.
            Message::Call { call: Call::Register { incarnation, .. }, .. }
                if self.process(from).is_none_or(|process| process.incarnation != incarnation) =>
            {
                Ok(())
            }
            Message::Call { id, call } => self.propose_call(to, from, id, call),
            Message::Reply { id, reply } => self.replied(to, id, reply),
            Message::Fetched { id, parts } => self.fetched(to, from as i32, id, parts),
            other => self.serve(to, from, other),
        }
    }
}
