//! Random runs: kills, power loss, elections, lost and late messages.

use crate::world::{Setup, World};

const FLUSHING: Setup =
    Setup { flush_before_ack: true, power_loss: true, min_insync_replicas: 1, sees_elr: true };

#[derive(Debug, Default)]
struct Report {
    elections: u32,
    eligible_leaders: u32,
    truncations: u32,
    resets: u32,
}

fn run(seed: u64, setup: Setup, report: &mut Report) -> Result<(), String> {
    let mut world = World::new(seed, setup);
    for step in 0..600 {
        let checked = world.step();
        let checked =
            if step % 50 == 0 { checked.and_then(|()| world.check_leader()) } else { checked };
        checked.map_err(|what| format!("seed {seed}, step {step}: {what}"))?;
    }
    world.heal().map_err(|what| format!("seed {seed}, healing: {what}"))?;
    report.elections += world.elections;
    report.eligible_leaders += world.eligible_leaders;
    report.truncations += world.truncations;
    report.resets += world.resets;
    Ok(())
}

fn runs() -> u64 {
    std::env::var("REPLICA_MODEL_RUNS").ok().and_then(|runs| runs.parse().ok()).unwrap_or(400)
}

#[test]
fn committed_records_survive_power_loss() {
    let mut report = Report::default();
    for seed in 0..runs() {
        let min_insync_replicas = 1 + (seed % 2) as usize;
        let setup = Setup { min_insync_replicas, ..FLUSHING };
        run(seed, setup, &mut report).unwrap();
    }
    assert!(report.elections > 100 && report.truncations > 10 && report.resets > 0, "{report:?}");
    assert!(report.eligible_leaders > 100, "{report:?}");
}

#[test]
fn committed_records_survive_kills_without_flushes() {
    let mut report = Report::default();
    for seed in 0..runs() {
        let min_insync_replicas = 1 + (seed % 2) as usize;
        let setup =
            Setup { flush_before_ack: false, power_loss: false, min_insync_replicas, ..FLUSHING };
        run(seed, setup, &mut report).unwrap();
    }
    assert!(report.elections > 100 && report.truncations > 10, "{report:?}");
}

/// Verifies that the model can detect data loss.
#[test]
fn detects_loss_on_power_failure_without_flushes() {
    assert!(is_lost(Setup { flush_before_ack: false, ..FLUSHING }));
}

#[test]
fn detects_loss_when_elr_is_ignored() {
    assert!(is_lost(Setup { sees_elr: false, ..FLUSHING }));
}

/// Whether some run fails.
fn is_lost(setup: Setup) -> bool {
    (0..runs()).any(|seed| {
        std::panic::catch_unwind(|| run(seed, setup, &mut Report::default()))
            .map_or(true, |result| result.is_err())
    })
}
