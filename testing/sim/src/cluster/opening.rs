//! Logs that a broker opens, and what becomes of those that it cannot.

use quorum::image::{PartitionImage, TopicImage};
use replica::{Replica, Rules};
use storage::log::OpenError;
use storage::{DiskError, LogConfig};
use transactions::TRANSACTIONS_TOPIC;

use super::apply::{BY_NAME, assignment};
use super::event::Task;
use super::hosted::Hosted;
use super::message::Key;
use super::process::{Offline, Process};
use super::world::World;
use super::{Mistake, OFFSETS_TOPIC};

impl World {
    /// Opens a partition's log, unless it is known that it cannot be. Returns whether it is open.
    pub(super) fn open_partition(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        key: Key,
        partition: &PartitionImage,
        rules: Rules,
    ) -> Result<bool, DiskError> {
        let Some(process) = self.process(machine) else { return Ok(false) };
        let known = process.offline.get(&key);
        if matches!(known, Some(Offline::Waits | Offline::Unreadable))
            || self.has_lost(machine, topic, (key, partition))
        {
            return Ok(false);
        }
        let by_name = self.has(Mistake::FoldersByName);
        let topic_id = if by_name { BY_NAME.to_owned() } else { key.0.to_string() };
        let (config, clocks) = (self.log_config(&topic.name), self.clocks(machine));
        let (unsynced, disk) =
            (self.has(Mistake::FoundIsNotSynced), self.machines[machine].disk.clone());
        let Some(process) = self.process(machine) else { return Ok(false) };
        if unsynced {
            disk.break_sync();
        }
        let of = (topic, key, &*topic_id);
        let opened = open(process, machine as i32, of, (rules, config), partition, clocks);
        disk.mend_sync();
        match opened {
            Ok(hosted) => {
                self.opened(machine, key, hosted);
                Ok(true)
            }
            Err(OpenError::Disk(error)) if error.leaves_in_doubt() => Err(error),
            Err(what) => {
                self.say(|| format!("{machine} cannot open {key:?}: {what}"));
                self.not_opened(machine, (&topic.name, key), &what)?;
                Ok(false)
            }
        }
    }

    fn opened(&mut self, machine: usize, key: Key, mut hosted: Hosted) {
        hosted.replica.plant(self.bug.and_then(|bug| bug.replica()));
        hosted.is_compacted = self.plan.is_compacted(&hosted.topic);
        let log = hosted.replica.log();
        let range = log.start_offset()..log.end_offset();
        let disk = &self.machines[machine].disk;
        let own = disk.look(|| self.checker.topics.holds_its_own(machine, key, &hosted));
        self.checker.note(own);
        let Some(process) = self.process(machine) else { return };
        process.offline.remove(&key);
        process.partitions.insert(key, hosted);
        self.say(|| format!("{machine} opens {} with {range:?}", key.1));
        self.machines[machine].ends.remove(&key);
        self.opened_has_all(machine, key);
    }

    fn not_opened(
        &mut self,
        machine: usize,
        (topic, key): (&str, Key),
        what: &OpenError,
    ) -> Result<(), DiskError> {
        let replaces = self.has(Mistake::UnreadableLogReplaced);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let full = matches!(what, OpenError::Disk(error) if error.is_transient());
        let offline = match what {
            OpenError::Disk(error) if full => {
                process.gate.lock().refused(error);
                Offline::Waits
            }
            _ if replaces => Offline::MayOpen,
            _ => Offline::Unreadable,
        };
        process.offline.insert(key, offline);
        if offline == Offline::MayOpen {
            process.log_dir.put_aside(topic, key.1, None)?;
            // What the disk cannot read is out of the way.
            self.machines[machine].disk.fail_reads_in(None);
            self.task(machine, 1, Task::Apply);
        }
        self.look_at_gate(machine);
        Ok(())
    }

    fn log_config(&self, topic: &str) -> LogConfig {
        let is_internal = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].contains(&topic);
        LogConfig {
            // What a coordinator writes at once must fit.
            segment_bytes: self.plan.segment_bytes.max(if is_internal { 1_200 } else { 0 }),
            index_interval_bytes: 100,
            delete: !is_internal,
            retention_ms: -1,
            retention_bytes: self.plan.retention_bytes,
            ..LogConfig::default()
        }
    }
}

fn open(
    process: &Process,
    id: i32,
    (topic, key, topic_id): (&TopicImage, Key, &str),
    (rules, config): (Rules, LogConfig),
    partition: &PartitionImage,
    (now, wall): (i64, i64),
) -> Result<Hosted, OpenError> {
    let (log, _) = process.log_dir.open_log(&topic.name, key.1, topic_id, config, wall)?;
    let high_watermark = process.log_dir.high_watermark(&topic.name, key.1);
    let replica =
        Replica::open(id, log, rules, assignment(partition), &partition.elr, high_watermark, now);
    Ok(Hosted::new(topic.name.to_string(), replica))
}
