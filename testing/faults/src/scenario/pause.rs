//! Process pauses with SIGSTOP and SIGCONT, during which connections stay open.

use anyhow::Result;

use super::Scenario;
use crate::run::Run;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "pause-leader",
        leader,
        "A partition leader is suspended twice for 12 s. It is replaced when its session expires \
         and fenced when it resumes. Its connections stay open, so clients wait for their \
         request timeout.",
    ),
    Scenario::new(
        "pause-controller",
        controller,
        "The active controller is suspended for 12 s. Another voter takes over, and the old \
         controller steps down when it resumes.",
    )
    .with_min_brokers(3),
];

fn leader(run: &mut Run) -> Result<()> {
    for _ in 0..2 {
        let leader = run.random_leader()?;
        pause(run, leader)?;
    }
    Ok(())
}

fn controller(run: &mut Run) -> Result<()> {
    let controller = run.cluster.controller()?;
    pause(run, controller)
}

fn pause(run: &mut Run, id: usize) -> Result<()> {
    run.cluster.brokers[id].pause()?;
    run.load_for(12)?;
    run.cluster.brokers[id].resume()?;
    run.load_for(5)
}
