//! Machines, and the broker process that each one restarts whenever it exits.

use std::cell::{Cell, RefCell};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;

use broker::simulation::Environment;
use broker::{Broker, BrokerConfig, BrokerHandle};
use parking_lot::Mutex;
use quorum::node::Limits;
use sim_disk::{SimDisk, data_dir};
use sim_runtime::Process;
use sim_runtime::sync::mpsc;
use sim_runtime::task::block_on;
use sim_runtime::time::{Clock, elapsed_ms};

use super::checks::Observer;
use super::disk::{Controls, ProcessDisk};
use super::plan::Plan;
use super::world::{Phase, World};
use super::{sleep_ms, trace};

const PORT: u16 = 9092;

/// Returns the region of a host. Each cluster has its own, and no packet leaves it.
pub(super) fn region_of(host: Ipv4Addr) -> u8 {
    host.octets()[1]
}

pub(super) fn current_region() -> u8 {
    region_of(Process::current().host())
}

/// Returns the host of a machine in the calling process's region.
pub(super) fn host(machine: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, current_region(), 0, machine as u8)
}

pub(super) fn address(machine: usize) -> SocketAddr {
    (host(machine), PORT).into()
}

/// Returns the machine with this host, or `None` for a client.
pub(super) fn machine_at(host: Ipv4Addr) -> Option<usize> {
    match host.octets() {
        [10, _, 0, machine] => Some(machine.into()),
        _ => None,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Crash {
    /// The process dies, and the page cache keeps its unsynced writes.
    Process,
    Power,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Command {
    ShutDown,
    ResignAsController,
}

pub(super) struct Machine {
    pub(super) id: usize,
    pub(super) disk: RefCell<SimDisk>,
    pub(super) controls: Arc<Mutex<Controls>>,
    pub(super) backup: RefCell<Option<SimDisk>>,
    pub(super) clock: Cell<Clock>,
    pub(super) process: Cell<Option<Process>>,
    commands: RefCell<Option<mpsc::UnboundedSender<Command>>>,
    /// When the process starts, if none runs.
    pub(super) start_ms: Cell<u64>,
    /// The kind of crash that follows when the process kills itself.
    pub(super) next_crash: Cell<Crash>,
    pub(super) is_serving: Cell<bool>,
    /// Whether data was removed or the broker unregistered, and it has not served since.
    pub(super) has_lost_data: Cell<bool>,
    /// Whether the metadata directory was removed, so that the broker must not start.
    pub(super) lacks_metadata: Cell<bool>,
    /// Whether a fault entitles the current process to fail.
    pub(super) may_fail: Cell<bool>,
}

impl Machine {
    pub(super) fn new(id: usize, plan: &Plan) -> Self {
        let controls = Controls { sync_us: plan.sync_us, ..Controls::default() };
        Self {
            id,
            disk: RefCell::new(SimDisk::new(fastrand::u64(..))),
            controls: Arc::new(Mutex::new(controls)),
            backup: RefCell::default(),
            clock: Cell::new(Clock { drift_permille: fastrand::i64(-9..=9), ..Clock::default() }),
            process: Cell::default(),
            commands: RefCell::default(),
            start_ms: Cell::new(fastrand::u64(..100)),
            next_crash: Cell::new(Crash::Process),
            is_serving: Cell::default(),
            has_lost_data: Cell::default(),
            lacks_metadata: Cell::default(),
            may_fail: Cell::default(),
        }
    }

    pub(super) fn is_up(&self) -> bool {
        self.process.get().is_some_and(|process| !process.is_killed())
    }

    pub(super) fn send(&self, command: Command) {
        if let Some(commands) = &*self.commands.borrow() {
            // The process may have exited.
            commands.send(command).ok();
        }
    }

    /// Runs `read` without the disk's faults.
    pub(super) fn inspect<T>(&self, read: impl FnOnce() -> T) -> T {
        let thread = sim_runtime::thread::current().id();
        self.controls.lock().inspectors.push(thread);
        let result = read();
        self.controls.lock().inspectors.retain(|inspector| *inspector != thread);
        result
    }

    fn is_faulty(&self) -> bool {
        self.disk.borrow().is_faulty() || self.controls.lock().unreadable.is_some()
    }
}

impl World {
    /// Cleans up after processes that have exited, and starts those that are due.
    pub(super) fn supervise(self: &Rc<Self>) {
        while self.phase.get() != Phase::Destroyed {
            for machine in &self.machines {
                match machine.process.get() {
                    Some(process) if process.is_killed() => {
                        self.crash(machine.id, machine.next_crash.get());
                    }
                    None if machine.start_ms.get() <= elapsed_ms() => self.start(machine),
                    _ => {}
                }
            }
            sleep_ms(10);
        }
    }

    /// Crashes a machine, which restarts after a random delay.
    pub(super) fn crash(&self, id: usize, crash: Crash) {
        let longest_ms = if self.is_healed() { 50 } else { super::pick(&[50, 1_000, 3_000]) };
        self.stop(id, crash, fastrand::u64(1..longest_ms), |_| {});
    }

    /// Crashes a machine, lets `modify` change its disk, and restarts it after `downtime_ms`.
    /// Returns `false` if it was already down.
    pub(super) fn stop(
        &self,
        id: usize,
        crash: Crash,
        downtime_ms: u64,
        modify: impl FnOnce(&Machine),
    ) -> bool {
        let machine = &self.machines[id];
        let Some(process) = machine.process.take() else { return false };
        trace!("machine {id} crashes ({crash:?}) for {downtime_ms} ms");
        self.count("crashes");
        let mut start_ms = elapsed_ms().saturating_add(downtime_ms);
        if !self.is_healed() {
            start_ms = start_ms.min(self.heal_ms.get());
        }
        machine.start_ms.set(u64::MAX);
        machine.is_serving.set(false);
        if crash == Crash::Power {
            // Without power, a machine neither closes nor refuses connections.
            for other in self.hosts() {
                sim_runtime::net::cut(host(id), other, start_ms.min(elapsed_ms() + 600_000));
            }
        }
        process.kill();
        machine.controls.lock().calls_until_crash = None;
        machine.next_crash.set(Crash::Process);
        match crash {
            Crash::Process => machine.disk.borrow().kill(),
            Crash::Power => machine.disk.borrow().crash(),
        }
        modify(machine);
        machine.start_ms.set(start_ms);
        true
    }

    fn start(self: &Rc<Self>, machine: &Machine) {
        let id = machine.id;
        let process = Process::on_host(host(id));
        trace!("machine {id} starts {process} with {:?}", machine.clock.get());
        process.set_clock(machine.clock.get());
        let disk = machine.disk.borrow().clone();
        disk.set_cold_percent(super::pick(&[0, 0, 20]));
        let snapshot_bytes = self.plan.snapshot_bytes;
        process.set_local(Environment {
            disk: Arc::new(ProcessDisk { disk, controls: Arc::clone(&machine.controls) }),
            stores: self.archives.service.stores(id),
            observer: Box::new(Observer { world: Rc::clone(self), machine: id }),
            journal_limits: crate::journal_limits(&mut fastrand::Rng::new()),
            metadata_limits: Limits {
                compact_from_bytes: snapshot_bytes,
                keep_bytes: snapshot_bytes / 3,
                max_fetch_bytes: 2_000,
            },
        });
        let (sender, commands) = mpsc::unbounded_channel();
        machine.commands.replace(Some(sender));
        machine.process.set(Some(process));
        machine.may_fail.set(machine.is_faulty() || machine.lacks_metadata.get());
        let mut properties = self.plan.properties(id, self.phase.get() > Phase::Starting);
        properties.extend(self.archive_properties());
        let config = BrokerConfig {
            node_id: id as i32,
            cluster_id: Some(self.plan.cluster_id.to_owned()),
            listen: address(id),
            properties,
            ..BrokerConfig::local(data_dir())
        };
        let world = Rc::clone(self);
        process.spawn(move || {
            let machine = &world.machines[id];
            let result = block_on(run_broker(&world, machine, config, commands));
            if let (Err(error), false) = (result, process.is_killed()) {
                assert!(machine.may_fail.get(), "broker {id} fails without a fault: {error}");
                trace!("broker {id} fails: {error}");
                if machine.lacks_metadata.get() {
                    world.spawn(move |world| world.replace_disk(id, 500));
                    return;
                }
            }
            process.signal_kill();
        });
    }
}

/// Does what `vltava broker` does, until the process should exit.
async fn run_broker(
    world: &World,
    machine: &Machine,
    config: BrokerConfig,
    mut commands: mpsc::UnboundedReceiver<Command>,
) -> Result<(), Box<dyn std::error::Error>> {
    let broker: BrokerHandle = Broker::start(config).await?;
    assert!(!machine.lacks_metadata.get(), "broker {} starts without its votes", machine.id);
    loop {
        sim_runtime::select! {
            Ok(()) = broker.ready(), if !machine.is_serving.get() => {
                machine.is_serving.set(true);
                machine.has_lost_data.set(false);
            }
            reason = broker.failed() => {
                if !machine.is_serving.replace(false) {
                    world.count("disk failures at startup");
                }
                broker.give_up().await;
                return Err(reason.into());
            }
            Some(command) = commands.recv() => match command {
                Command::ResignAsController => broker::simulation::resign(&broker),
                Command::ShutDown => {
                    machine.is_serving.set(false);
                    return Ok(broker.shutdown().await?);
                }
            },
        }
    }
}
