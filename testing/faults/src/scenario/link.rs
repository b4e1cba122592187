//! Packet loss, delay and reordering.

use anyhow::Result;

use super::Scenario;
use crate::network::LinkImpairment;
use crate::run::Run;

pub(super) const ALL: &[Scenario] = &[
    Scenario::new(
        "lossy-network",
        lossy,
        "For 20 s, every link drops 5 % of packets, and reorders and delays the rest by 20 to 60 \
         ms. Requests slow down and leadership may change.",
    ),
    Scenario::new(
        "slow-cable",
        slow,
        "A leader's link adds 200 ms each way for 15 s. Writes pay the delay twice, for the \
         client and for replication. Leadership does not change.",
    ),
];

fn lossy(run: &mut Run) -> Result<()> {
    let wire = LinkImpairment { delay_ms: 20, jitter_ms: 40, loss_percent: 5 };
    for id in 0..run.cluster.size() {
        let seed = run.random.u64(..);
        run.cluster.network.degrade(id, wire, seed)?;
    }
    run.load_for(20)?;
    run.cluster.network.heal()?;
    run.load_for(4)
}

fn slow(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    let seed = run.random.u64(..);
    let wire = LinkImpairment { delay_ms: 200, jitter_ms: 0, loss_percent: 0 };
    run.cluster.network.degrade(leader, wire, seed)?;
    run.load_for(15)?;
    run.cluster.network.heal()?;
    run.load_for(4)
}
