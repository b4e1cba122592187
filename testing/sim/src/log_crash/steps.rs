//! What is done to the log.

use protocol::records::{Batch, BatchBuilder, Compression};
use storage::DiskError;
use storage::log::FlushPlan;

use super::transactions::is_transactional;
use super::{Run, open};
use crate::Planted;

/// Producers that write, beside those without an id.
pub(super) const PRODUCERS: i64 = 3;

impl Run {
    pub(super) fn random_step(&mut self) -> Result<(), String> {
        match self.random.u8(..100) {
            0..3 => self.interrupted(),
            3..97 => self.any_step(),
            97..98 => self.crash(false),
            _ => self.crash(true),
        }
    }

    /// The machine or the process stops in the middle of what it does.
    fn interrupted(&mut self) -> Result<(), String> {
        let (power, calls) = (self.random.bool(), self.disk.calls() + self.random.u64(1..40));
        if power {
            self.disk.stop_after_calls(calls);
        } else {
            self.disk.kill_after_calls(calls);
        }
        // Until then, or until it has ended in another way.
        while self.disk.stops() {
            match self.any_step() {
                Err(_) if self.disk.stops() && self.disk.calls() > calls => {
                    self.report.interruptions += 1;
                    return self.crash(power);
                }
                other => other?,
            }
        }
        Ok(())
    }

    /// One that may be interrupted.
    pub(super) fn any_step(&mut self) -> Result<(), String> {
        match self.random.u8(..94) {
            0..60 => self.append(),
            60..66 => self.append_marker(),
            66..80 => self.flush(),
            80..84 => self.flush_twice(),
            84..88 => self.checkpoint(),
            88..90 => self.delete_records(),
            90..91 => self.truncate(),
            91..93 => self.stop(),
            _ => self.fail_to_sync(),
        }
    }

    fn append(&mut self) -> Result<(), String> {
        let producer = self.any_producer();
        let batch = self.batch(producer).map_err(|e| e.to_string())?;
        self.check_next(&batch)?;
        self.append_batch(batch)
    }

    pub(super) fn append_batch(&mut self, batch: Batch) -> Result<(), String> {
        let header = *batch.header();
        let now_ms = i64::from(self.step);
        let epoch = header.partition_leader_epoch;
        // Even where it fails all of it may be in the file.
        self.end = header.next_offset();
        self.batches.insert(header.base_offset, batch.clone());
        let appended = self.log.append(&batch, epoch, None, now_ms);
        let appended = appended.map_err(|error| format!("append failed: {error}"))?;
        if appended.last_offset + 1 != header.next_offset() {
            return Err(format!("appended up to {}", appended.last_offset));
        }
        self.written = self.end;
        if self.planted == Some(Planted::AcknowledgeBeforeSync) {
            self.acknowledged = self.end;
        }
        Ok(())
    }

    /// A batch as the log will have it.
    fn batch(&mut self, producer: i64) -> Result<Batch, protocol::records::RecordsError> {
        let codec = [Compression::None, Compression::Lz4][self.random.usize(..2)];
        let mut builder = BatchBuilder::new(codec);
        for _ in 0..self.random.usize(1..8) {
            let len = self.random.usize(..300);
            let value: Vec<u8> = (0..len).map(|_| self.random.u8(..)).collect();
            builder.append(i64::from(self.step), None, Some(&value), &[])?;
        }
        if producer >= 0 {
            let (epoch, sequence) = self.known(producer).next(producer, self.start);
            builder.set_producer(producer, epoch, sequence);
            builder.set_transactional(is_transactional(producer));
        }
        builder.set_base_offset(self.end);
        builder.set_partition_leader_epoch(self.epoch());
        Batch::parse(&builder.build()?)
    }

    pub(super) fn epoch(&self) -> i32 {
        self.step as i32 / 20
    }

    fn flush(&mut self) -> Result<(), String> {
        let plan = self.log.plan_flush();
        let result = plan.run();
        self.flushed(&plan, result)
    }

    /// Two threads flush, and come to the disk in any order.
    fn flush_twice(&mut self) -> Result<(), String> {
        let first = self.log.plan_flush();
        self.append()?;
        let second = self.log.plan_flush();
        let mut plans = [first, second];
        self.random.shuffle(&mut plans);
        let results = plans.each_ref().map(FlushPlan::run);
        for (plan, result) in plans.iter().zip(results) {
            self.flushed(plan, result)?;
        }
        Ok(())
    }

    fn flushed(&mut self, plan: &FlushPlan, result: Result<(), DiskError>) -> Result<(), String> {
        result.map_err(|error| format!("flush failed: {error}"))?;
        if self.log.flushed(plan) {
            self.acknowledged = self.acknowledged.max(plan.end().offset);
        }
        Ok(())
    }

    /// What was written since the last sync does not reach the disk: one of two flushes is told so.
    /// The process ends.
    fn fail_to_sync(&mut self) -> Result<(), String> {
        self.append()?;
        let plans = [self.log.plan_flush(), self.log.plan_flush()];
        self.disk.fail_syncs(1);
        let results = plans.each_ref().map(FlushPlan::run);
        for (plan, result) in plans.iter().zip(results) {
            match result {
                Ok(()) => self.flushed(plan, result)?,
                Err(error) => self.log.flush_failed(plan, &error),
            }
        }
        self.crash(true)
    }

    fn checkpoint(&mut self) -> Result<(), String> {
        let written = self.dir.checkpoint();
        written.map_err(|error| format!("checkpoint failed: {error}"))
    }

    /// DeleteRecords; before long retention removes what is before.
    fn delete_records(&mut self) -> Result<(), String> {
        self.start = self.random.i64(self.start..=self.end);
        self.log.advance_start(self.start);
        self.checkpoint()?;
        self.report.deletions += 1;
        if self.random.bool() {
            let removed = self.log.apply_retention(self.end, i64::from(self.step));
            removed.map_err(|error| format!("retention failed: {error}"))?;
        }
        Ok(())
    }

    /// A follower that has parted from its leader, perhaps before what was deleted here.
    fn truncate(&mut self) -> Result<(), String> {
        let offset = self.random.i64(self.end / 2..=self.end);
        // The batch that holds the offset goes, too.
        let before = self.batches.range(..offset).next_back();
        let holds = before.filter(|(_, batch)| batch.header().next_offset() > offset);
        let left = holds.map_or(offset, |(base, _)| *base);
        (self.acknowledged, self.written) = (self.acknowledged.min(left), self.written.min(left));
        self.log.prepare_truncation(offset);
        self.checkpoint()?;
        let truncated = self.log.truncate_to(offset, i64::from(self.step));
        truncated.map_err(|error| format!("truncation failed: {error}"))?;
        self.end = self.log.end_offset();
        self.lost_tail();
        self.report.truncations += 1;
        self.check()
    }

    /// The log ends earlier than before.
    fn lost_tail(&mut self) {
        let end = self.end;
        self.batches.retain(|_, batch| batch.header().next_offset() <= end);
        self.acknowledged = self.acknowledged.min(end);
        self.written = end;
        self.start = self.start.min(end);
    }

    /// The power fails, or the process is killed and the system keeps what was written.
    pub(super) fn crash(&mut self, power: bool) -> Result<(), String> {
        if power {
            self.disk.crash();
        } else {
            self.disk.kill();
            self.acknowledged = self.written;
        }
        (self.dir, self.log) = open(&self.disk)?;
        self.check()?;
        self.report.crashes += 1;
        self.report.durable_records += self.acknowledged as u64;
        let survived = self.log.end_offset();
        self.report.unacknowledged_lost += (self.end - survived) as u64;
        self.end = survived;
        self.lost_tail();
        // What the log calls durable it has made so.
        self.acknowledged = self.log.recovery_point().min(survived);
        Ok(())
    }

    /// Stops as a process does that is told to, and starts again.
    fn stop(&mut self) -> Result<(), String> {
        self.log.close().map_err(|error| format!("close failed: {error}"))?;
        self.acknowledged = self.end;
        self.checkpoint()?;
        self.dir.mark_clean(0).map_err(|error| format!("the last words failed: {error}"))?;
        self.dir.release();
        (self.dir, self.log) = open(&self.disk)?;
        self.report.stops += 1;
        self.check()
    }
}
