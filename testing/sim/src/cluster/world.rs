//! The phases of a run, and the state that its threads share.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::sync::Arc;

use quorum::MetadataImage;
use quorum::image::PartitionImage;
use sim_runtime::Process;
use sim_runtime::net::{self, Delivery, Packet};
use sim_runtime::sync::oneshot;
use sim_runtime::task::block_on;
use sim_runtime::time::elapsed_ms;

use super::archiving::{self, Archives};
use super::checks::{Checker, progress};
use super::damage::Injury;
use super::machine::Machine;
use super::plan::{Plan, VOTERS};
use super::races::Races;
use super::resizes::Resizes;
use super::{Key, Report, Scenario, admin, clients, faults, one_in, sleep_ms, trace};

/// Duration of the phase under load without faults.
const CALM_MS: u64 = 1_500;
/// Duration of the fault phase.
const FAULTS_MS: u64 = 12_000;
/// Duration of the fault phase if a recovery follows, which has its own.
const ARCHIVE_FAULTS_MS: u64 = 9_000;
/// Time allowed for the cluster to start or to converge.
const DEADLINE_MS: u64 = 40_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Starting,
    Calm,
    Faults,
    /// The faults have ended, and the clients still run.
    Settling,
    Healed,
    /// All machines are gone, and another cluster may have their addresses.
    Destroyed,
}

pub(super) struct World {
    pub(super) plan: Plan,
    pub(super) machines: Vec<Machine>,
    pub(super) checker: RefCell<Checker>,
    pub(super) archives: Archives,
    /// The cluster in the other region, if there is one.
    pub(super) peer: OnceCell<Rc<World>>,
    pub(super) races: Races,
    pub(super) injuries: RefCell<Vec<Injury>>,
    pub(super) resizes: Resizes,
    pub(super) desired_voters: RefCell<BTreeSet<usize>>,
    /// The clients that have not finished their work.
    pub(super) busy_clients: RefCell<BTreeSet<String>>,
    pub(super) client_processes: RefCell<Vec<Process>>,
    /// The machine that is permanently lost.
    pub(super) lost_machine: Cell<Option<usize>>,
    pub(super) phase: Cell<Phase>,
    /// The end of the fault phase. No fault lasts longer.
    pub(super) heal_ms: Cell<u64>,
    report: RefCell<Report>,
}

pub(super) fn run(scenario: Scenario) -> Report {
    let world = World::launch(Plan::new(scenario), Archives::of(0));
    let has_archive = world.plan.archive.is_some();
    world.converge(progress::unmet_cluster_condition);

    world.enter(Phase::Calm);
    clients::start(&world);
    sleep_ms(CALM_MS);
    world.inject_faults(if has_archive { ARCHIVE_FAULTS_MS } else { FAULTS_MS });

    // Sometimes all disks are lost in the middle of the faults.
    if !(has_archive && one_in(4)) {
        faults::heal(&world);
        world.converge(progress::unmet_condition);
        // The next coordinator must find the same groups in the log.
        admin::move_coordinator(&world);
        world.converge(progress::unmet_condition);
        progress::check_final_state(&world);
    }
    if has_archive { archiving::recovery::run(&world) } else { world.take_report() }
}

/// Work that runs in another process.
pub(super) struct Call(oneshot::Receiver<()>);

impl Call {
    pub(super) fn wait(self) {
        block_on(self.0).expect("the process is never killed");
    }
}

impl World {
    /// Starts the machines, the administrator and the object store.
    pub(super) fn launch(plan: Plan, archives: Archives) -> Rc<Self> {
        trace!("{plan:?}");
        let world = Rc::new(World {
            machines: (0..plan.machines).map(|id| Machine::new(id, &plan)).collect(),
            plan,
            archives,
            checker: RefCell::default(),
            peer: OnceCell::new(),
            races: Races::default(),
            injuries: RefCell::default(),
            resizes: Resizes::default(),
            desired_voters: RefCell::new((0..VOTERS).collect()),
            busy_clients: RefCell::default(),
            client_processes: RefCell::default(),
            lost_machine: Cell::default(),
            phase: Cell::new(Phase::Starting),
            heal_ms: Cell::new(u64::MAX),
            report: RefCell::default(),
        });
        let network = Rc::clone(&world);
        net::set_filter(move |packet| network.deliver(packet));
        world.spawn(|world| world.supervise());
        world.spawn(admin::reconcile);
        if world.plan.archive.is_some() {
            world.spawn(archiving::store::serve);
        }
        world
    }

    pub(super) fn enter(&self, phase: Phase) {
        trace!("phase {phase:?}");
        self.phase.set(phase);
    }

    /// Runs the fault phase.
    pub(super) fn inject_faults(self: &Rc<Self>, duration_ms: u64) {
        self.enter(Phase::Faults);
        self.heal_ms.set(elapsed_ms() + duration_ms);
        faults::inject(self);
        self.enter(Phase::Healed);
    }

    pub(super) fn take_report(&self) -> Report {
        self.report.take()
    }

    pub(super) fn is_healed(&self) -> bool {
        self.phase.get() >= Phase::Healed
    }

    /// Waits until `unmet_condition` returns `None`.
    pub(super) fn converge(&self, unmet_condition: impl Fn(&World) -> Option<String>) {
        let deadline_ms = elapsed_ms() + DEADLINE_MS;
        while let Some(condition) = unmet_condition(self) {
            assert!(elapsed_ms() < deadline_ms, "the cluster does not converge: {condition}");
            sleep_ms(50);
        }
    }

    /// Runs `work` in the cluster's region, in parallel with the caller.
    pub(super) fn spawn(self: &Rc<Self>, work: impl FnOnce(&Rc<World>) + 'static) {
        let world = Rc::clone(self);
        let host = Ipv4Addr::new(127, self.plan.region, 0, 1);
        Process::on_host(host).spawn(move || work(&world));
    }

    /// Like [`World::spawn`], for work that the caller waits for later.
    pub(super) fn start_call(self: &Rc<Self>, work: impl FnOnce(&Rc<World>) + 'static) -> Call {
        let (done, receiver) = oneshot::channel();
        self.spawn(move |world| {
            work(world);
            done.send(()).ok();
        });
        Call(receiver)
    }

    /// Runs `work` in the cluster's region, and waits for it.
    pub(super) fn call(self: &Rc<Self>, work: impl FnOnce(&Rc<World>) + 'static) {
        self.start_call(work).wait();
    }

    pub(super) fn peer(&self) -> &World {
        self.peer.get().expect("the scenario has two clusters")
    }

    pub(super) fn stop_clients(&self) {
        self.client_processes.take().into_iter().for_each(Process::kill);
        self.busy_clients.take();
    }

    pub(super) fn count(&self, event: &'static str) {
        *self.report.borrow_mut().counts.entry(event).or_default() += 1;
    }

    pub(super) fn deliver(self: &Rc<Self>, packet: &Packet<'_>) -> Delivery {
        self.count("packets");
        let mut hasher = DefaultHasher::new();
        (self.report.borrow().digest, elapsed_ms(), packet.to, packet.bytes).hash(&mut hasher);
        self.report.borrow_mut().digest = hasher.finish();
        match self.phase.get() {
            Phase::Faults => faults::disturb(self, packet),
            _ => Delivery::Normal,
        }
    }

    /// Returns the newest metadata that any node has committed.
    pub(super) fn image(&self) -> Arc<MetadataImage> {
        self.checker.borrow().metadata.newest().cloned().unwrap_or_default()
    }

    pub(super) fn partition(&self, topic: &str, index: i32) -> Option<(Key, PartitionImage)> {
        let image = self.image();
        let topic = image.topic(topic)?;
        Some(((topic.id, index), topic.partition(index)?.clone()))
    }

    pub(super) fn leader(&self, topic: &str, index: i32) -> Option<usize> {
        usize::try_from(self.image().partition(topic, index)?.leader).ok()
    }

    /// Returns a partition's leader epoch, if `machine` is its current leader and knows it.
    pub(super) fn leader_epoch(&self, machine: usize, key: Key) -> Option<i32> {
        let current = self.image().topic_by_id(&key.0)?.partition(key.1)?.leader_epoch;
        self.checker
            .borrow()
            .replicas
            .get(&(machine, key))?
            .leads_in
            .filter(|epoch| *epoch == current)
    }

    /// Returns the leader of the metadata quorum's latest epoch.
    pub(super) fn controller(&self) -> Option<usize> {
        let checker = self.checker.borrow();
        usize::try_from(*checker.metadata.leaders.last_key_value()?.1).ok()
    }
}
