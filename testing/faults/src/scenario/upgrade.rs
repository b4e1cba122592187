//! Rolling upgrade, downgrade and final upgrade.

use anyhow::{Context, Result};

use super::Scenario;
use super::restart::restart_all;
use crate::load::Guarantees;
use crate::run::Run;

/// Features that the earlier release lacks.
const FEATURES: &[&str] = &["group.version=1", "streams.version=1", "transaction.version=2"];

pub(super) const ALL: &[Scenario] = &[Scenario {
    starts_on_older_release: true,
    guarantees: Guarantees::TransactionsLater,
    ..Scenario::new(
        "upgrade",
        upgrade,
        "Brokers are upgraded, downgraded and upgraded again, one at a time. Features are then \
         finalized and clients start using transactions. No write fails.",
    )
    .without_failed_writes()
}];

fn upgrade(run: &mut Run) -> Result<()> {
    let newer = run.subject.clone();
    let older = run.older.clone().context("an upgrade needs an earlier release")?;
    restart_all(run, Some(&newer))?;
    restart_all(run, Some(&older))?;
    // The earlier release must read logs compacted by this one.
    run.read_latest()?;
    restart_all(run, Some(&newer))?;
    run.cluster.finalize(FEATURES)?;
    run.start_transactions()?;
    run.load_for(5)
}
