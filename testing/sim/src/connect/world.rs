//! The event loop and the network between the workers and the broker.

use std::collections::BTreeMap;

use connect_group::Job;
use fastrand::Rng;
use groups::coordinator::WriteId;

use super::Report;
use super::check::Checker;
use super::configs::ConfigTopic;
use super::coordinator::{Broker, Caller, Request, Response};
use super::plan::Plan;
use super::worker::Machine;
use crate::network::{Network, Weather};

/// The error describes an invariant violation.
pub(super) type Checked<T = ()> = Result<T, String>;

/// The broker's network address. Workers are numbered from 0.
pub(super) const BROKER: usize = 100;

#[derive(Debug)]
pub(super) enum Event {
    /// An event for a process, ignored if it has exited.
    Worker {
        machine: usize,
        process: u64,
        event: WorkerEvent,
    },
    StartWorker(usize),
    Request(Caller, Request),
    /// An event for the coordinator of this epoch, ignored if it has been replaced.
    Coordinator {
        epoch: u64,
        event: CoordinatorEvent,
    },
    /// The coordinator fails, and its successor starts loading groups after this delay.
    Failover {
        after_ms: u64,
    },
    /// The next fault, with the number remaining.
    Fault(u32),
    Heal,
    CheckHealed,
}

#[derive(Debug)]
pub(super) enum WorkerEvent {
    /// Its jobs poll, write and commit.
    Work,
    Deadline,
    ReadConfigs,
    Stopped(Job),
    ShutDown,
    SendHeartbeat,
    SendJoin,
    Response(u64, Response),
}

#[derive(Debug)]
pub(super) enum CoordinatorEvent {
    BeginLoading,
    Loaded,
    Wake(u64),
    /// The log is committed to this offset, which is the end of this write.
    Committed(usize, WriteId),
}

pub(super) struct World {
    pub(super) now: u64,
    pub(super) random: Rng,
    pub(super) plan: Plan,
    pub(super) network: Network,
    pub(super) broker: Broker,
    pub(super) machines: Vec<Machine>,
    pub(super) configs: ConfigTopic,
    pub(super) checker: Checker,
    pub(super) report: Report,
    /// End time of the latest fault so far.
    pub(super) faults_end: u64,
    events: BTreeMap<(u64, u64), Event>,
    last_id: u64,
    trace: bool,
}

impl World {
    pub(super) fn new(seed: u64, trace: bool) -> World {
        let mut random = Rng::with_seed(seed);
        let plan = Plan::new(&mut random);
        let lost = super::plan::pick(&mut random, [0, 5, 50]);
        World {
            now: 0,
            network: Network::new(Weather { lost, twice: 0, late: lost }),
            broker: Broker::new(&mut random),
            machines: (0..plan.workers).map(|index| Machine::new(index, &mut random)).collect(),
            configs: ConfigTopic::new(&mut random),
            checker: Checker::new(),
            report: Report::default(),
            faults_end: 0,
            events: BTreeMap::new(),
            last_id: 0,
            plan,
            random,
            trace,
        }
    }

    pub(super) fn run(&mut self) -> Checked {
        self.start();
        self.after(10_000, Event::Fault(super::faults::FAULTS));
        self.run_until(u64::MAX)
    }

    pub(super) fn start(&mut self) {
        self.trace(format_args!("{:?}", self.plan));
        self.at_coordinator(0, CoordinatorEvent::Loaded);
        for machine in 0..self.plan.workers {
            let after = self.random.u64(..5_000);
            self.after(after, Event::StartWorker(machine));
        }
    }

    /// Returns early if [`Event::CheckHealed`] finds the cluster healthy.
    pub(super) fn run_until(&mut self, end: u64) -> Checked {
        while let Some(next) = self.events.first_entry().filter(|next| next.key().0 <= end) {
            let ((at, _), event) = next.remove_entry();
            self.now = at;
            match event {
                Event::Worker { machine, process, event } => {
                    self.deliver(machine, process, event)?;
                }
                Event::StartWorker(machine) => self.start_worker(machine)?,
                Event::Request(caller, request) => self.serve(caller, request),
                Event::Coordinator { epoch, event } => self.coordinate(epoch, event)?,
                Event::Failover { after_ms } => self.fail_over(after_ms),
                Event::Fault(left) => self.fault(left),
                Event::Heal => self.heal(),
                Event::CheckHealed if self.check_healed()? => break,
                Event::CheckHealed => self.after(2_000, Event::CheckHealed),
            }
        }
        Ok(())
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn after(&mut self, ms: u64, event: Event) {
        let id = self.next_id();
        self.events.insert((self.now + ms, id), event);
    }

    /// Sends a message, and returns whether it will arrive.
    pub(super) fn transmit(&mut self, from: usize, to: usize, event: Event) -> bool {
        let delay = self.network.delays(self.now, from, to, &mut self.random).pop();
        delay.map(|delay| self.after(delay, event)).is_some()
    }

    /// Returns whether the machine and the broker can reach each other.
    pub(super) fn is_connected(&self, machine: usize) -> bool {
        !self.network.is_cut(self.now, machine, BROKER)
            && !self.network.is_cut(self.now, BROKER, machine)
    }

    pub(super) fn trace(&self, what: std::fmt::Arguments<'_>) {
        if self.trace {
            eprintln!("{:>8} {what}", self.now);
        }
    }
}
