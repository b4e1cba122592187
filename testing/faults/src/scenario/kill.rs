//! Unclean shutdowns with SIGKILL.

use anyhow::Result;

use super::Scenario;
use crate::cluster::GROUP;
use crate::copies::{COPIER_NAMES, COPIERS};
use crate::run::Run;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "kill-leader",
        leader,
        "A partition leader is killed twice and restarted after 5 s. Its clients wait until \
         another replica takes over or, with one broker, until the restart.",
    )
    .in_short_set(),
    Scenario::new(
        "kill-all",
        all_brokers,
        "All brokers are killed and restarted after 3 s. Clients wait until a majority is back. \
         Acknowledged records are on disk.",
    )
    .in_short_set(),
    Scenario::new(
        "kill-coordinator",
        coordinator,
        "The coordinator of a classic group is killed twice and restarted after 5 s. The group \
         pauses until another broker has loaded its offsets.",
    ),
    Scenario::new(
        "kill-new-coordinator",
        new_coordinator,
        "The coordinator of a KIP-848 group is killed twice and restarted after 5 s. Members \
         keep their partitions.",
    ),
    Scenario::new(
        "kill-transaction-coordinator",
        transaction_coordinator,
        "A transaction coordinator is killed and restarted after 5 s. Another broker loads the \
         transaction, which then completes as intended.",
    )
    .in_short_set(),
    Scenario::new(
        "kill-controller",
        controller,
        "The active controller is killed twice and restarted after 5 s. Another voter takes \
         over. Partitions led by other brokers stay available.",
    )
    .with_min_brokers(3),
    Scenario::new(
        "kill-granting",
        granting,
        "While a client creates and deletes ACLs and SCRAM credentials, the active controller is \
         killed, then another broker, then all, then the controller again. Afterwards every \
         broker describes exactly what was acknowledged, accepts each user's last password, and \
         rejects the one that was replaced or removed.",
    )
    .with_min_brokers(3)
    .with_authentication(),
    Scenario::new(
        "successive-leaders",
        successive,
        "Four successive leaders of a partition are killed, each once all replicas are in sync. \
         Clients pause once per failover.",
    )
    .with_min_brokers(3),
    Scenario::new(
        "quorum-loss",
        quorum,
        "A majority of brokers is down for 10 s. No write is acknowledged until they return. \
         Recovery is automatic.",
    )
    .with_min_brokers(3),
];

fn leader(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let leader = run.random_leader()?;
        kill_for(run, &[leader], 5)?;
    }
    Ok(())
}

fn all_brokers(run: &mut Run) -> Result<()> {
    let all: Vec<usize> = (0..run.cluster.size()).collect();
    kill_for(run, &all, 3)
}

fn coordinator(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let coordinator = run.cluster.coordinator(GROUP)?;
        kill_for(run, &[coordinator], 5)?;
    }
    Ok(())
}

fn new_coordinator(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let coordinator = run.cluster.coordinator(COPIERS)?;
        kill_for(run, &[coordinator], 5)?;
    }
    Ok(())
}

fn transaction_coordinator(run: &mut Run) -> Result<()> {
    let copier = COPIER_NAMES[run.random.usize(..COPIER_NAMES.len())];
    let coordinator = run.cluster.transaction_coordinator(copier)?;
    kill_for(run, &[coordinator], 5)
}

fn controller(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let controller = run.cluster.controller()?;
        kill_for(run, &[controller], 5)?;
    }
    Ok(())
}

fn granting(run: &mut Run) -> Result<()> {
    run.start_acl_workload()?;
    run.load_for(3)?;
    let controller = run.cluster.controller()?;
    kill_for(run, &[controller], 5)?;
    let controller = run.cluster.controller()?;
    kill_for(run, &[(controller + 1) % run.cluster.size()], 3)?;
    all_brokers(run)?;
    run.cluster.wait_until_in_sync()?;
    let controller = run.cluster.controller()?;
    kill_for(run, &[controller], 5)?;
    run.cluster.wait_until_in_sync()?;
    run.check_acl_workload();
    Ok(())
}

fn successive(run: &mut Run) -> Result<()> {
    for _ in 0..4 {
        let leader = run.cluster.leader(0)?;
        kill_for(run, &[leader], 3)?;
        run.cluster.wait_until_in_sync()?;
    }
    Ok(())
}

fn quorum(run: &mut Run) -> Result<()> {
    let dead = run.random_brokers(run.cluster.size() / 2 + 1);
    kill_for(run, &dead, 10)
}

/// Kills the brokers simultaneously, then continues the workload.
fn kill_for(run: &mut Run, brokers: &[usize], seconds: u64) -> Result<()> {
    for &id in brokers {
        run.cluster.brokers[id].kill()?;
    }
    run.load_for(seconds)?;
    for &id in brokers {
        run.cluster.start(id)?;
    }
    run.load_for(4)
}
