//! Checks that committed records would survive a power failure, without causing one.

use std::sync::Arc;

use sim_disk::data_dir;
use storage::{LogConfig, LogDir};

use crate::cluster::Key;
use crate::cluster::world::World;

/// Recovers a copy of a machine's disk, and checks that it has the first `committed` records.
pub(super) fn check(world: &World, machine: usize, (topic, key): (&str, Key), committed: i64) {
    if world.machines[machine].has_lost_data.get() {
        return;
    }
    world.count("durability checks");
    let copy = world.machines[machine].disk.borrow().copy(fastrand::u64(..));
    let log_dir = LogDir::open(Arc::new(copy), &data_dir()).expect("the copy is unreadable");
    let opened = log_dir.open_log(topic, key.1, &key.0.to_string(), LogConfig::default(), 0);
    let end = opened.expect("the copy of a log is unreadable").0.end_offset();
    assert!(end >= committed, "{machine} has synced {end} of {committed} in {topic}-{}", key.1);
}
