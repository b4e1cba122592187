//! A scale-down completes even if the operator crashes at every step.

use anyhow::{Result, ensure};
use e2e::scenario::Scenario;

use crate::operator;
use crate::operator::fail_points::FailPoints;

/// The steps of a scale-down that adds and removes a voter. The operator crashes once at each.
const STEPS: [&str; 14] = [
    "add-voter-after",
    "add-voter-before",
    "evacuate-after",
    "evacuate-before",
    "forget-after",
    "forget-before",
    "forget-within",
    "intend-after",
    "intend-before",
    "remove-voter-after",
    "remove-voter-before",
    "retire-after",
    "retire-before",
    "retire-within",
];

#[test]
fn scale_down_survives_operator_crash_at_every_step() -> Result<()> {
    operator::installed()?;
    Scenario::run("operator-killed", 3, |scenario| {
        let brokers = &scenario.brokers;
        scenario.step("3 to 5", || {
            brokers.scale(5)?;
            brokers.wait_until_ready(5)
        })?;
        let fail_points = FailPoints::install()?;
        scenario.step("5 to 3, without 1 and 3", || {
            brokers.apply(3, &[1, 3], &[])?;
            brokers.wait_until_ready(3)
        })?;
        let left: Vec<String> = brokers.pods()?.into_iter().map(|pod| pod.name).collect();
        ensure!(
            left.iter().all(|name| !name.ends_with("-1-0") && !name.ends_with("-3-0")),
            "{left:?}"
        );

        fail_points.died_at(&STEPS)?;
        fail_points.remove()
    })
}
