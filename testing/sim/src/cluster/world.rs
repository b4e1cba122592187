//! [`World`]: time, events, what happens next.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::admin::Admin;
use super::alone::Alone;
use super::ambush::Ambush;
use super::check::Checker;
use super::client::Client;
use super::event::{Event, Task};
use super::heir::Heir;
use super::machine::Machine;
use super::message::{Key, Message, Reply};
use super::plan::{Plan, VOTERS};
use super::process::Process;
use super::{Bug, Mistake, Report, Scenario};
use crate::network::{Network, Weather};
use crate::seams::Seeded;

/// Answers of the active controller that have not been sent yet: machine, who asked, request, answer.
pub(super) type Replies = Arc<Mutex<Vec<(usize, usize, u64, Reply)>>>;

/// Everything that there is.
pub(super) struct World {
    pub(super) now: u64,
    pub(super) events: BTreeMap<(u64, u64), Event>,
    next_event: u64,
    pub(super) plan: Plan,
    pub(super) machines: Vec<Machine>,
    /// Their address in the network comes after the machines'; the last one is the administrator's.
    pub(super) clients: Vec<Client>,
    pub(super) admin: Admin,
    pub(super) network: Network,
    pub(super) random: fastrand::Rng,
    pub(super) entropy: Seeded,
    pub(super) replies: Replies,
    pub(super) checker: Checker,
    pub(super) report: Report,
    pub(super) bug: Option<Bug>,
    trace: bool,
    pub(super) healed: bool,
    pub(super) ambush: Option<Ambush>,
    pub(super) heir: Option<Heir>,
    pub(super) alone: Option<Alone>,
    /// A machine that stays down, whoever wants to start it.
    pub(super) absent: Option<usize>,
    /// The machines that shall vote.
    pub(super) voters: Vec<usize>,
    /// Shared with each request to change the voters that a leader has not answered.
    pub(super) voter_requests: Arc<()>,
    /// `min.insync.replicas` in the files that brokers read when they start.
    pub(super) started_with: usize,
    /// If changelogs are compacted only while they end with a whole commit: where the last one ends in each.
    pub(super) commit_ends: Option<BTreeMap<Key, i64>>,
}

impl World {
    pub(super) fn new(seed: u64, scenario: Scenario, bug: Option<Bug>, trace: bool) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let plan = Plan::new(scenario, &mut random);
        Self::planned(plan, (seed, random), bug, trace)
    }

    pub(super) fn planned(
        mut plan: Plan,
        (seed, mut random): (u64, fastrand::Rng),
        bug: Option<Bug>,
        trace: bool,
    ) -> Self {
        let machines: Vec<Machine> =
            (0..plan.machines).map(|id| Machine::new(id, seed, &mut random)).collect();
        plan.set_voters(&machines);
        let mut machines = machines;
        machines.iter_mut().for_each(|machine| machine.sync_ms = plan.sync_ms);
        let weather = match plan.scenario {
            Scenario::Partitions | Scenario::Everything | Scenario::Elections => {
                Weather::of(&mut random)
            }
            _ if random.bool() => Weather::of(&mut random),
            _ => Weather::CALM,
        };
        let clients = Client::all(&plan);
        let entropy = Seeded(random.fork());
        let started_with = plan.min_isr;
        let mut checker = Checker::default();
        checker.elections.data_takes_any = plan.takes_any_leader();
        Self {
            now: 0,
            events: BTreeMap::new(),
            next_event: 0,
            plan,
            machines,
            clients,
            admin: Admin::default(),
            network: Network::new(weather),
            random,
            entropy,
            replies: Replies::default(),
            checker,
            report: Report::default(),
            bug,
            trace,
            healed: false,
            ambush: None,
            heir: None,
            alone: None,
            absent: None,
            voters: (0..VOTERS).collect(),
            voter_requests: Arc::default(),
            started_with,
            commit_ends: None,
        }
    }

    pub(super) fn now(&self) -> u64 {
        self.now
    }

    /// What a person needs to follow a run.
    pub(super) fn say(&self, what: impl FnOnce() -> String) {
        if self.trace {
            eprintln!("{:>6} {}", self.now, what());
        }
    }

    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.bug == Some(Bug::Broker(mistake))
    }

    /// What a machine has sent does not arrive any more, as in [`crate::quorum`].
    pub(super) fn lose_messages_of(&mut self, machine: usize) {
        let sent = |event: &Event| matches!(event, Event::Arrives { from, .. } if *from == machine);
        self.events.retain(|_, event| !sent(event));
    }

    pub(super) fn at(&mut self, delay: u64, event: Event) {
        self.events.insert((self.now + delay, self.next_event), event);
        self.next_event += 1;
    }

    pub(super) fn task(&mut self, machine: usize, delay: u64, task: Task) {
        let life = self.machines[machine].life;
        self.at(delay, Event::Task { machine, life, task });
    }

    pub(super) fn process(&mut self, machine: usize) -> Option<&mut Process> {
        self.machines[machine].process.as_mut()
    }

    pub(super) fn admin_address(&self) -> usize {
        self.machines.len() + self.clients.len()
    }

    /// Sends over the network; to itself at once.
    pub(super) fn send(&mut self, from: usize, to: usize, message: Message) {
        if from == to {
            return self.at(0, Event::Arrives { from, to, message });
        }
        if self.is_left_out(to, &message) || self.springs(from, to, &message) {
            return;
        }
        for delay in self.network.delays(self.now, from, to, &mut self.random) {
            self.at(delay, Event::Arrives { from, to, message: message.clone() });
        }
    }
}
