//! A controlled stop, as `broker::cluster::lifecycle` has it: leaderships go first, then logs are closed.

use super::event::{Event, Task};
use super::lifecycle::EAGER_MS;
use super::message::Reply;
use super::world::World;

/// A stop waits so long for a controller to answer at all, and so long for leaderships to move.
const UNANSWERED_STOP_MS: u64 = 1_500;

const STOP_MS: u64 = 6_000;

impl World {
    /// An administrator stops the broker as it should be done.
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
        // The heartbeat that is due does the rest; it may be a while away.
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
            // Somebody else is this broker by now: nothing is left to give away.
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

    /// The end of a stop: logs closed, checkpoints written, the epoch noted.
    fn close(&mut self, machine: usize) -> Result<(), String> {
        self.say(|| format!("{machine} stops"));
        let (_, wall) = self.clocks(machine);
        let cuts_late = self.random.bool();
        if let Some(process) = self.process(machine) {
            let mut all_closed = true;
            for hosted in process.partitions.values_mut() {
                // A flush under way ends first: it has taken the leader epochs that are to be written.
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
            // A thread that is about to cut a log does not hear of the stop.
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
