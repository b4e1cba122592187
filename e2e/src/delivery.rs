//! Checks a connector's delivery guarantee under worker kills, network partitions, server restarts
//! and full disks.

use std::collections::BTreeSet;
use std::ops::Range;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::disk::Disk;
use crate::link::{Carries, Link};
use crate::platform::{DEADLINE, Part, Platform};
use crate::wait;

/// Records per write.
const STEP: u64 = 1000;
const OUTAGE: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    ExactlyOnce,
    AtLeastOnce,
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    WorkerKilled,
    NetworkSilent,
    ResponsesLost,
    ServerKilled,
    DiskFull,
}

/// A running connector and its external server.
pub trait Route {
    /// Returns whether this is a sink. Only sinks get input while the server is down or full.
    fn is_sink(&self) -> bool;

    /// Writes a record per number to the connector's input, bypassing the link.
    fn write(&mut self, platform: &Platform, numbers: Range<u64>) -> Result<()>;

    /// Returns the numbers of all delivered records, including duplicates. Bypasses the link.
    fn arrived(&mut self, platform: &Platform) -> Result<Vec<u64>>;

    /// Returns the proxy between the connector and the server.
    fn link(&self) -> &Link;

    /// Returns the server's data disk.
    fn disk(&self) -> &Disk;

    /// Kills the server with SIGKILL.
    fn kill_server(&mut self) -> Result<()>;

    /// Restarts the server with the same data and address, and waits until it is ready.
    fn start_server(&mut self) -> Result<()>;

    /// Performs any manual recovery needed after disk space is freed.
    fn recover_from_full_disk(&mut self) -> Result<()> {
        Ok(())
    }
}

/// Checks that the guarantee holds after each fault, without manual task restarts.
pub fn check(platform: &mut Platform, route: &mut dyn Route, promise: Promise) -> Result<()> {
    use Fault::*;
    let mut run = Run { platform, route, written: 0 };
    run.write()?;
    run.wait_for_all(promise).with_context(|| run.platform.log(Part::Worker))?;
    for fault in [WorkerKilled, NetworkSilent, ResponsesLost, ServerKilled, DiskFull, WorkerKilled]
    {
        let result = run.cause(fault).and_then(|()| run.wait_for_all(promise));
        let twice =
            result.with_context(|| format!("{fault:?}\n{}", run.platform.log(Part::Worker)))?;
        eprintln!("{fault:?}: all {} records have arrived, {twice} more than once", run.written);
    }
    Ok(())
}

struct Run<'a> {
    platform: &'a mut Platform,
    route: &'a mut dyn Route,
    written: u64,
}

impl Run<'_> {
    fn write(&mut self) -> Result<()> {
        self.written += STEP;
        self.route.write(self.platform, self.written - STEP..self.written)
    }

    fn cause(&mut self, fault: Fault) -> Result<()> {
        self.write()?;
        match fault {
            Fault::WorkerKilled => self.platform.without(Part::Worker, |_| Ok(()))?,
            Fault::NetworkSilent => self.cut(Carries::Nothing)?,
            Fault::ResponsesLost => self.cut(Carries::NoAnswers)?,
            Fault::ServerKilled => {
                self.route.kill_server()?;
                self.outage(self.route.is_sink())?;
                self.route.start_server()?;
            }
            Fault::DiskFull => {
                self.route.disk().fill()?;
                self.outage(self.route.is_sink())?;
                self.route.disk().free_space()?;
                self.route.recover_from_full_disk()?;
            }
        }
        self.write()
    }

    fn cut(&mut self, carries: Carries) -> Result<()> {
        self.route.link().carry(carries);
        self.outage(true)?;
        self.route.link().carry(Carries::Everything);
        Ok(())
    }

    fn outage(&mut self, with_records: bool) -> Result<()> {
        if with_records {
            self.write()?;
        }
        sleep(OUTAGE);
        Ok(())
    }

    /// Returns the number of duplicates.
    fn wait_for_all(&mut self, promise: Promise) -> Result<u64> {
        let arrived = wait::until("all records", DEADLINE, || {
            let arrived = self.route.arrived(self.platform)?;
            let different: BTreeSet<u64> = arrived.iter().copied().collect();
            let missing: Vec<u64> = (0..self.written).filter(|n| !different.contains(n)).collect();
            ensure!(missing.is_empty(), "{} are missing, first {}", missing.len(), missing[0]);
            Ok(arrived)
        })?;
        ensure!(arrived.iter().all(|n| *n < self.written), "a record was never written");
        let twice = arrived.len() as u64 - self.written;
        ensure!(twice == 0 || promise == Promise::AtLeastOnce, "{twice} records have come twice");
        Ok(twice)
    }
}
