//! Broker registration, catch-up, unfencing and heartbeats, mirroring `broker::cluster::lifecycle`.
//! A controlled shutdown transfers leadership before closing the logs.

use storage::Writes;

use super::HEARTBEAT_MS;
use super::controller::Purpose;
use super::event::{Event, Task};
use super::message::{Call, Reply};
use super::world::World;

/// Request timeout, allowing for controller failover.
const REQUEST_MS: u64 = 2_000;
const REGISTER_BACKOFF_MS: u64 = 100;
/// Heartbeat interval while the broker awaits a state change.
pub(super) const EAGER_MS: u64 = 20;
/// Shutdown timeouts: for any controller response, and for leadership transfer.
const UNANSWERED_STOP_MS: u64 = 1_500;
const STOP_MS: u64 = 6_000;

impl World {
    pub(super) fn register(&mut self, machine: usize) -> Result<(), String> {
        let directory = self.machines[machine].directory_id;
        let Some(process) = self.process(machine) else { return Ok(()) };
        let known = process.broker_epoch;
        let call = Call::Register {
            broker: machine as i32,
            incarnation: process.incarnation,
            directory,
            // No data is lost within one incarnation.
            previous_epoch: if known >= 0 { known } else { process.previous_epoch },
        };
        self.call(machine, call, Purpose::Register, REQUEST_MS);
        Ok(())
    }

    pub(super) fn registered(
        &mut self,
        machine: usize,
        reply: Option<Reply>,
    ) -> Result<(), String> {
        self.say(|| format!("{machine} registers: {reply:?}"));
        let Some(process) = self.process(machine) else { return Ok(()) };
        match reply {
            Some(Reply::Registered(Ok(epoch))) => {
                process.broker_epoch = epoch;
                self.task(machine, 1, Task::Apply);
                self.task(machine, 2, Task::Beat);
            }
            _ => self.task(machine, REGISTER_BACKOFF_MS, Task::Register),
        }
        Ok(())
    }

    /// Sends a heartbeat once the applied image contains this broker's registration.
    pub(super) fn beat(&mut self, machine: usize) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        let id = machine as i32;
        let epoch = process.broker_epoch;
        // As in `broker::cluster::caught_up`, the registration may have been removed before it was
        // seen. The response reports that.
        let known = process.applied.broker(id);
        let registered = process.opened && known.is_some_and(|broker| broker.epoch >= epoch);
        let passed = i64::try_from(process.applied.offset()).is_ok_and(|offset| offset >= epoch);
        let knows = registered || (passed && known.is_none());
        if !knows && process.stopping.is_none() {
            self.task(machine, EAGER_MS, Task::Beat);
            return Ok(());
        }
        let stopping = process.stopping.is_some();
        self.send_heartbeat(machine, stopping, Purpose::Beat { stopping });
        Ok(())
    }

    /// Notifies the controller immediately when the disk's writability changes.
    pub(super) fn report_writes(&mut self, machine: usize) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        if process.broker_epoch >= 0 && process.stopping.is_none() {
            self.send_heartbeat(machine, false, Purpose::ExtraHeartbeat);
        }
        Ok(())
    }

    fn send_heartbeat(&mut self, machine: usize, stopping: bool, purpose: Purpose) {
        let directory = self.machines[machine].directory_id;
        let Some(process) = self.process(machine) else { return };
        let offline = (process.gate.lock().writes() != Writes::Open).then_some(directory);
        let offline_log_dirs = offline.into_iter().collect();
        let (epoch, metadata_offset) = (process.broker_epoch, process.applied.offset());
        let id = machine as i32;
        let call = Call::Heartbeat {
            broker: id,
            epoch,
            metadata_offset,
            want_shut_down: stopping,
            offline_log_dirs,
        };
        let timeout = REQUEST_MS.min(HEARTBEAT_MS);
        self.call(machine, call, purpose, timeout);
    }

    pub(super) fn beaten(
        &mut self,
        machine: usize,
        stopping: bool,
        reply: Option<Reply>,
    ) -> Result<(), String> {
        if self.process(machine).is_some_and(|process| process.stopping.is_some()) {
            return self.leaving(machine, stopping, reply);
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        let mut pause = HEARTBEAT_MS;
        match reply {
            Some(Reply::Heartbeat(Ok(answer))) => {
                if answer.is_fenced {
                    pause = EAGER_MS;
                } else {
                    process.serving = true;
                }
            }
            Some(Reply::Heartbeat(Err(_))) => {
                self.say(|| format!("{machine} is not known to the controller"));
                return self.register(machine);
            }
            _ => pause = EAGER_MS,
        }
        self.task(machine, pause, Task::Beat);
        Ok(())
    }
}

impl World {
    /// Starts a controlled shutdown.
    pub(super) fn stop(&mut self, machine: usize) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        if process.stopping.is_some() {
            return Ok(());
        }
        process.stopping = Some(now);
        process.stop_answered = now;
        if process.broker_epoch < 0 {
            return self.close(machine);
        }
        self.say(|| format!("{machine} is to stop"));
        // Heartbeats drive the shutdown, and the next one may not be due for a while.
        self.beat(machine)
    }

    pub(super) fn leaving(
        &mut self,
        machine: usize,
        stopping: bool,
        reply: Option<Reply>,
    ) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        match reply {
            // Another process has registered this broker id, so there is no leadership to transfer.
            Some(Reply::Heartbeat(Err(_))) => return self.close(machine),
            Some(Reply::Heartbeat(Ok(answer))) if stopping && answer.should_shut_down => {
                return self.close(machine);
            }
            Some(Reply::Heartbeat(Ok(_))) => process.stop_answered = now,
            _ => {}
        }
        let begun = process.stopping.unwrap_or(now);
        if now > begun + STOP_MS || now > process.stop_answered + UNANSWERED_STOP_MS {
            return self.close(machine);
        }
        self.task(machine, EAGER_MS, Task::Beat);
        Ok(())
    }

    /// Closes the logs, writes checkpoints and persists the broker epoch.
    fn close(&mut self, machine: usize) -> Result<(), String> {
        self.say(|| format!("{machine} stops"));
        let (_, wall) = self.clocks(machine);
        let cuts_late = self.random.bool();
        if let Some(process) = self.process(machine) {
            let mut all_closed = true;
            for hosted in process.partitions.values_mut() {
                // Finish running flushes first: they hold the leader epochs to be written.
                for plan in hosted.flushing.drain(..) {
                    all_closed &= plan.run().is_ok();
                }
                all_closed &= hosted.replica.log_mut().close().is_ok();
                hosted.replica.log_mut().fail();
            }
            let epoch = process.broker_epoch;
            let written = process.checkpoint();
            if all_closed && written.is_ok() {
                let _ = process.log_dir.mark_clean(epoch);
            }
            // A thread about to truncate a log is unaware of the shutdown.
            let cuts = process.fetchers.values_mut().filter_map(|fetcher| fetcher.cut.take());
            for (key, truncation) in cuts.filter(|_| cuts_late) {
                if let Some(hosted) = process.partitions.get_mut(&key) {
                    let _refused = hosted.replica.truncate(&truncation, wall).is_err();
                }
            }
        }
        self.go_down(machine, false);
        self.report.stops += 1;
        let delay = if self.healed { 1 } else { self.random.u64(10..1_500) };
        self.at(delay, Event::Start(machine));
        Ok(())
    }
}
