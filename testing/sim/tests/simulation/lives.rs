//! Repeatedly restarts a process on a log directory after crashes at arbitrary calls, kills and
//! power failures.

use super::workload::Workload;

const SEEDS: u64 = 120;
const LIVES: usize = 6;

#[test]
fn synced_data_survives_any_crash() {
    for seed in 0..SEEDS {
        let mut workload = Workload::new(seed);
        for life in 0..LIVES {
            workload.life().unwrap_or_else(|error| panic!("seed {seed}, life {life}: {error}"));
        }
    }
}

#[test]
fn detects_no_op_sync() {
    let caught = (0..20).any(|seed| {
        let mut workload = Workload::new(seed);
        workload.disk.break_sync();
        (0..LIVES).any(|_| workload.life().is_err())
    });
    assert!(caught, "20 seeds without a sync, and nothing was missed");
}

#[test]
fn same_seed_reproduces_run() {
    let run = |seed| {
        let mut workload = Workload::new(seed);
        for _ in 0..3 {
            workload.life().unwrap();
        }
        workload.disk.calls()
    };
    for seed in 0..10 {
        assert_eq!(run(seed), run(seed));
    }
}
