//! A volume is replaced on request or after loss and refilled from other brokers, even if the
//! operator crashes at every step.

use anyhow::Result;
use e2e::scenario::Scenario;

use super::volume_checks::replace_volume;
use crate::operator;
use crate::operator::fail_points::FailPoints;

/// Replacement steps: remove the voter, replace the volume, add the voter again.
const STEPS: [&str; 9] = [
    "add-voter-after",
    "add-voter-before",
    "empty-after",
    "empty-before",
    "empty-within",
    "intend-after",
    "intend-before",
    "remove-voter-after",
    "remove-voter-before",
];
const REPLACE: [&str; 1] = ["persistentVolumeClaimRetentionPolicy: {whenLost: Replace}"];

#[test]
fn volume_is_replaced_on_request_and_by_policy() -> Result<()> {
    operator::installed()?;
    Scenario::run("lost-volume", 3, |scenario| {
        scenario.at_most_offline(1);
        let brokers = &scenario.brokers;
        scenario.allow_restarts(&brokers.pod_name(1), 1);
        let requests = || scenario.claim(1).request_replacement();
        scenario.step("replaced on request", || replace_volume(scenario, 1, requests))?;

        // Killed once with its disk, and again when the operator deletes the lost claim.
        scenario.allow_restarts(&brokers.pod_name(2), 2);
        scenario.step("a volume is lost", || scenario.claim(2).lose())?;
        let message = scenario.step("the status explains what to do", || {
            brokers.wait_for_reason("VolumeLost", "whenLost: Replace")
        })?;
        eprintln!("{message}");
        let allows = || brokers.apply_with(3, &[], &[], &REPLACE);
        scenario.step("replaced by policy", || replace_volume(scenario, 2, allows))
    })
}

#[test]
fn volume_replacement_survives_operator_crash_at_every_step() -> Result<()> {
    operator::installed()?;
    Scenario::run("volume-operator", 3, |scenario| {
        scenario.at_most_offline(1);
        let fail_points = FailPoints::install()?;
        scenario.allow_restarts(&scenario.brokers.pod_name(0), 1);
        let requests = || scenario.claim(0).request_replacement();
        scenario
            .step("replaced by operators that die", || replace_volume(scenario, 0, requests))?;
        fail_points.died_at(&STEPS)?;
        fail_points.remove()
    })
}
