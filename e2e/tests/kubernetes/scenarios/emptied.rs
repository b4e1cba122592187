//! Checks for volume replacement.

use anyhow::{Result, ensure};
use e2e::scenario::Scenario;

/// Triggers a replacement and waits until the new volume has all of the broker's data.
pub(super) fn emptied(
    scenario: &Scenario<'_>,
    id: i32,
    happens: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let (admin, claim) = (scenario.admin(), scenario.claim(id));
    let (uid, before) = (claim.uid()?, admin.placement()?);
    let folder = admin.data_dir(id)?;
    happens()?;
    claim.until_other_than(&uid)?;
    scenario.brokers.wait_until_ready(3)?;
    let now = admin.data_dir(id)?;
    ensure!(folder != now, "broker {id} still has the data folder {folder}");
    ensure!(before == admin.placement()?, "replicas are elsewhere than before: {before:?}");
    let left = admin.get(&format!("/safety/replicas?brokers={id}"))?;
    let replicas = before.share(id);
    ensure!(replicas > 0, "it had no replicas: {before:?}");
    ensure!(left["replicas"] == replicas && left["behind"] == 0, "it is Ready without all: {left}");
    Ok(())
}
