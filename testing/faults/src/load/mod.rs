//! Workload client processes. librdkafka and Java use plain produce and consume; our client uses
//! transactions.

mod acls;
mod drivers;
mod process;
mod settings;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use crate::check;
use crate::cluster::{Cluster, GROUP, PARTITIONS, TOPIC};
use crate::copies::COPIER_NAMES;
use crate::driver::Role;
use crate::history::{Client, Event, History, TransactionEnd};

pub(crate) use drivers::Drivers;
use process::Process;
pub(crate) use settings::{
    DELIVERY_TIMEOUT_MS, Guarantees, PER_SECOND, REQUEST_TIMEOUT_MS, quoted,
};
use settings::{java_consumes, java_produces, librdkafka_consumes, librdkafka_produces};

/// Time for the group to read the remaining records, allowing for a session timeout.
const READ_TIMEOUT: Duration = Duration::from_secs(45);
/// Idle timeout of the final reader.
pub(crate) const READ_IDLE: Duration = Duration::from_secs(60);
const FIRST_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(crate) struct Load {
    drivers: Drivers,
    dir: PathBuf,
    producers: Vec<Process>,
    consumers: Vec<Process>,
    copiers: Vec<Process>,
    overwriters: Vec<Process>,
    followers: Vec<Process>,
    /// The client that grants and revokes permissions.
    administrator: Option<Process>,
}

impl Load {
    /// Starts the clients and waits until each has produced or consumed.
    pub(crate) fn start(
        cluster: &Cluster,
        drivers: &Drivers,
        dir: &Path,
        guarantees: Guarantees,
        records_per_second: u32,
    ) -> Result<Self> {
        let mut load = Self {
            drivers: drivers.clone(),
            dir: dir.to_owned(),
            producers: Vec::new(),
            consumers: Vec::new(),
            copiers: Vec::new(),
            overwriters: Vec::new(),
            followers: Vec::new(),
            administrator: None,
        };
        let count = PARTITIONS.to_string();
        let rate = records_per_second.to_string();
        let all = cluster.bootstrap();
        for (name, settings) in [("librdkafka", librdkafka_produces()), ("java", java_produces())] {
            let mut command = load.drivers.named(cluster, name);
            command.args(["produce", name, &all, TOPIC, &count, &rate]);
            command.args(settings).args(guarantees.settings());
            load.producers.push(Process::start(name, command, dir)?);
        }
        for (name, settings) in [("librdkafka", librdkafka_consumes()), ("java", java_consumes())] {
            let mut command = load.drivers.named(cluster, name);
            let name = format!("{name}-reader");
            command.args(["consume", &name, &all, TOPIC, GROUP]).args(settings);
            load.consumers.push(Process::start(&name, command, dir)?);
        }
        if guarantees == Guarantees::TransactionsLater {
            let name = "overwriter";
            let command = load.drivers.own(cluster, Role::Overwrite, name)?;
            load.overwriters.push(Process::start(name, command, dir)?);
        }
        load.start_transactions(cluster, guarantees)?;
        Ok(load)
    }

    /// Starts the transactional clients, if `guarantees` has any, and waits for all clients to make
    /// progress.
    pub(crate) fn start_transactions(
        &mut self,
        cluster: &Cluster,
        guarantees: Guarantees,
    ) -> Result<()> {
        let Some(follower) = guarantees.follower() else { return self.wait_for_progress() };
        for name in COPIER_NAMES {
            let command = self.drivers.own(cluster, Role::Copy, name)?;
            self.copiers.push(Process::start(name, command, &self.dir)?);
        }
        let name = "follower";
        let command = self.drivers.own(cluster, follower, name)?;
        self.followers.push(Process::start(name, command, &self.dir)?);
        self.wait_for_progress()
    }

    fn processes(&mut self) -> impl Iterator<Item = &mut Process> {
        let of_load = self.producers.iter_mut().chain(&mut self.consumers);
        let of_load = of_load.chain(&mut self.administrator);
        of_load.chain(&mut self.copiers).chain(&mut self.overwriters).chain(&mut self.followers)
    }

    fn wait_for_progress(&mut self) -> Result<()> {
        let end = Instant::now() + FIRST_TIMEOUT;
        loop {
            let history = self.history()?;
            let waiting: Vec<&str> = history
                .producers
                .iter()
                .chain(&history.consumers)
                .chain(&history.copiers)
                .chain(&history.overwriters)
                .chain(&history.followers)
                .filter(|client| !works(client))
                .map(|client| client.name.as_str())
                .collect();
            if waiting.is_empty() {
                return Ok(());
            }
            if Instant::now() > end {
                bail!("before any fault, {waiting:?} got nothing done in {FIRST_TIMEOUT:?}");
            }
            self.check_alive()?;
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Fails if a client exited unexpectedly.
    pub(crate) fn check_alive(&mut self) -> Result<()> {
        self.processes().try_for_each(Process::check_alive)
    }

    /// Returns the history so far.
    pub(crate) fn history(&self) -> Result<History> {
        let read = |all: &[Process]| all.iter().map(Process::client).collect::<Result<Vec<_>>>();
        Ok(History {
            producers: read(&self.producers)?,
            consumers: read(&self.consumers)?,
            copiers: read(&self.copiers)?,
            overwriters: read(&self.overwriters)?,
            followers: read(&self.followers)?,
            ..Default::default()
        })
    }

    /// Stops the producers, waits for the groups to catch up or stall, stops the other clients and
    /// reads the final log.
    pub(crate) fn finish(mut self, cluster: &Cluster) -> Result<History> {
        Process::end_all(self.producers.iter_mut())?;
        let end = Instant::now() + READ_TIMEOUT;
        while self.is_behind()? && Instant::now() < end {
            std::thread::sleep(POLL_INTERVAL);
        }
        // The producers have already stopped.
        Process::end_all(self.processes())?;
        let mut history = self.history()?;
        let mut command = self.drivers.python(cluster);
        command.args(["read", "last-reader", &cluster.bootstrap(), TOPIC, GROUP]);
        let last_reader = Process::start("last-reader", command, &self.dir)?;
        if !(self.copiers.is_empty() && self.overwriters.is_empty()) {
            history.last_copies = self.read_copies(cluster)?;
        }
        history.last_read = last_reader.read_to_end()?;
        history.group_offsets = history
            .last_read
            .events
            .iter()
            .filter_map(|(_, event)| match event {
                Event::Committed { partition, offset } => Some((*partition, *offset)),
                _ => None,
            })
            .collect();
        Ok(history)
    }

    /// Reads all that copiers and overwriters have written so far.
    pub(crate) fn read_copies(&self, cluster: &Cluster) -> Result<Client> {
        let name = "last-follower";
        let command = self.drivers.own(cluster, Role::Read, name)?;
        Process::start(name, command, &self.dir)?.read_to_end()
    }

    fn is_behind(&self) -> Result<bool> {
        let history = self.history()?;
        Ok(check::unseen(&history) > 0 || check::uncopied(&history) > 0)
    }
}

/// Returns whether the client has made progress.
fn works(client: &Client) -> bool {
    client.events.iter().any(|(_, event)| {
        matches!(
            event,
            Event::Acknowledged { .. }
                | Event::Read { .. }
                | Event::Copied { .. }
                | Event::Transaction { end: TransactionEnd::Committed, .. }
        )
    })
}
