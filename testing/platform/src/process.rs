//! Simulated processes, their requests and their faults.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use crate::time::{elapsed_ms, sleep};
use crate::{Cluster, cluster, trace};

const MAX_LATENCY_MS: u64 = 4;
/// Interval at which a blocked request is retried.
pub(crate) const RETRY: Duration = Duration::from_millis(200);

/// A group of threads that fail together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process(sim_runtime::Process);

/// A kind of request to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Request {
    Admin,
    FetchOffsets,
    Results,
    Claims,
    Changelogs,
    SendOffsets,
    EndTransaction,
    CommitOffsets,
}

/// The time of a fault, relative to the effect of a request that has been sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    Before,
    After,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Health {
    #[default]
    Running,
    Offline,
    Frozen,
    Killed,
}

#[derive(Debug, Default)]
struct ProcessState {
    health: Cell<Health>,
    breakpoint: Cell<Option<(Request, Moment)>>,
}

impl Process {
    pub fn start(main: impl FnOnce() + 'static) -> Process {
        let process = sim_runtime::Process::new();
        process.spawn(main);
        Process(process)
    }

    pub(crate) fn current() -> Process {
        Process(sim_runtime::Process::current())
    }

    fn state(self) -> Rc<ProcessState> {
        self.0.local_or_default()
    }

    fn set_health(self, health: Health) {
        self.state().breakpoint.set(None);
        if self.state().health.replace(health) != health {
            trace(format_args!("{self:?} is {health:?}"));
            let since_ms = (health != Health::Running).then(elapsed_ms);
            cluster(|cluster| cluster.group.set_silent(self, since_ms));
        }
        match health {
            Health::Running | Health::Offline => self.0.resume(),
            Health::Frozen => self.0.freeze(),
            Health::Killed => self.0.kill(),
        }
    }

    /// Stops all threads, as SIGSTOP does.
    pub fn freeze(self) {
        self.set_health(Health::Frozen);
    }

    /// Freezes the process at one of its next requests of this kind.
    pub fn freeze_at(self, breakpoint: (Request, Moment)) {
        self.state().breakpoint.set(Some(breakpoint));
    }

    pub fn is_frozen(self) -> bool {
        self.0.is_frozen()
    }

    /// Cuts the process off from the cluster.
    pub fn disconnect(self) {
        self.set_health(Health::Offline);
    }

    /// Ends a freeze or a disconnection, and removes the breakpoint.
    pub fn resume(self) {
        self.set_health(Health::Running);
    }

    /// Unwinds all threads, which make no further request.
    pub fn kill(self) {
        self.set_health(Health::Killed);
    }

    pub fn has_exited(self) -> bool {
        self.0.has_exited()
    }
}

pub(crate) fn is_offline() -> bool {
    Process::current().state().health.get() == Health::Offline
}

impl Request {
    /// Applies `effect` once the request reaches the cluster.
    pub(crate) async fn send<T>(self, effect: impl FnOnce(&mut Cluster) -> T) -> T {
        sleep(Duration::from_millis(fastrand::u64(1..=MAX_LATENCY_MS))).await;
        self.pass(Moment::Before);
        while is_offline() {
            sleep(RETRY).await;
        }
        let response = cluster(effect);
        self.pass(Moment::After);
        response
    }

    fn pass(self, moment: Moment) {
        let process = Process::current();
        if process.state().breakpoint.get() == Some((self, moment)) && fastrand::bool() {
            process.freeze();
        }
    }
}
