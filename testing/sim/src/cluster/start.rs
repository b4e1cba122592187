//! How a machine starts its process from what is on its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::Uuid;
use storage::{BoundedDisk, Disk, DiskError, EpochFile, LogDir, Reserve, ReservedDisk, WriteGate};

use super::machine::Machine;
use super::plan::Plan;
use super::process::Process;
use super::throttle::Rates;
use super::{Bug, Mistake};
use crate::seams::Seeded;
use sim_disk::data_dir;

/// What is kept free for the metadata, in proportion to logs of some kilobytes.
const RESERVE_BYTES: u64 = 3_000;

/// Log files that a process keeps open: fewer than it has, so that all the time one is closed for another.
const KEPT_FILES: usize = 3;

impl Machine {
    /// Starts the process. The disk may refuse: then it is tried again later.
    pub(super) fn start(
        &mut self,
        now: u64,
        plan: &Plan,
        (started_with, bug): (usize, Option<Bug>),
        incarnation: Uuid,
    ) -> Result<(), String> {
        self.life += 1;
        let text = |error: &dyn std::fmt::Display| format!("machine {}: {error}", self.id);
        let has = |mistake| bug == Some(Bug::Broker(mistake));
        let dir = data_dir();
        if !has(Mistake::EmptiedFolderAccepted) {
            let entropy = Seeded(fastrand::Rng::with_seed(self.life));
            self.identity(entropy).map_err(|e| text(&e))?;
        }
        self.disk.make_durable(&dir).map_err(|e| text(&e))?;
        let disk: Arc<dyn Disk> =
            Arc::new(BoundedDisk::new(Arc::new(self.disk.clone()), KEPT_FILES));
        let log_dir = LogDir::open(Arc::clone(&disk), &dir).map_err(|e| text(&e))?;
        let gate = Arc::new(Mutex::new(WriteGate::default()));
        let told = Arc::clone(&gate);
        let released = move |error: &DiskError| {
            told.lock().refused(error);
        };
        let file = dir.join("metadata.reserve");
        let reserve = Reserve::open(Arc::clone(&disk), &file, RESERVE_BYTES, Box::new(released));
        let disk: Arc<dyn Disk> = Arc::new(ReservedDisk(Arc::clone(&reserve)));
        let epoch_file = EpochFile::open(Arc::clone(&disk), &data_dir()).map_err(|e| text(&e))?;
        let noted = epoch_file.epoch();
        let previous_epoch = log_dir.clean_shutdown_epoch().unwrap_or(-1).max(noted);
        if has(Mistake::FoundIsNotSynced) {
            self.disk.break_sync();
        }
        let quorum = self.open_quorum(now, plan, (started_with, bug), disk);
        self.disk.mend_sync();
        let quorum = quorum?;
        let image = Arc::clone(quorum.image());
        self.published = image.offset();
        self.process = Some(Process {
            quorum,
            log_dir,
            gate,
            reserve,
            probing: false,
            epoch_file,
            incarnation,
            started_with,
            previous_epoch,
            broker_epoch: -1,
            newest: Arc::clone(&image),
            applied: image,
            applying: false,
            opened: false,
            serving: false,
            stopping: None,
            stop_answered: 0,
            partitions: BTreeMap::new(),
            to_clean: Vec::new(),
            former: BTreeMap::new(),
            offline: BTreeMap::new(),
            unnoticed: BTreeSet::new(),
            strays: Vec::new(),
            fetchers: BTreeMap::new(),
            calls: BTreeMap::new(),
            polls: Vec::new(),
            marking: BTreeMap::new(),
            verifying: BTreeMap::new(),
            sending: Mutex::new(Rates::new(plan.throttle, self.mono(now))),
            taking: Mutex::new(Rates::new(plan.throttle, self.mono(now))),
            altering: false,
            withdrawing: false,
            isr_due: false,
            next_id: self.life << 40,
        });
        Ok(())
    }
}
