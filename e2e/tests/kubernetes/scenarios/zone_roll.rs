//! With `maxUnavailable` above 1, a rolling update restarts brokers together only within one zone.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use e2e::kubectl::Pod;
use e2e::node::ThirdZone;
use e2e::scenario::Scenario;

use crate::operator;

const BROKERS: usize = 6;
const TOGETHER: usize = 2;

#[test]
fn brokers_of_a_zone_roll_together() -> Result<()> {
    operator::installed()?;
    // Add a third zone, so that partitions have one replica per zone and tolerate a zone outage.
    let _third = ThirdZone::open("c")?;
    Scenario::run("zone-roll", BROKERS, |scenario| {
        let brokers = &scenario.brokers;
        let zones = brokers.zones()?;
        eprintln!("zones: {zones:?}");
        let of: BTreeSet<&String> = zones.values().collect();
        ensure!(zones.len() == BROKERS && of.len() == 3, "not in three zones: {zones:?}");
        scenario.at_most_offline(TOGETHER);
        scenario.one_zone_offline(zones.clone());
        let before = brokers.pods()?;
        for pod in &before {
            scenario.allow_restarts(&pod.name, 1);
        }
        let together = format!("maxUnavailable: {TOGETHER}");
        scenario.step("a roll by zones", || {
            brokers.apply_with(BROKERS, &[], &["num.partitions: '2'"], &[&together])?;
            brokers.wait_until_ready(BROKERS)
        })?;
        let after = brokers.pods()?;
        let same = |pod: &&Pod| before.iter().any(|old| old.uid == pod.uid);
        ensure!(after.iter().find(same).is_none(), "not every broker was replaced: {after:?}");
        ensure!(brokers.zones()? == zones, "a broker is in another zone");
        Ok(())
    })
}
