//! Reverting a scale-down midway restores the original brokers.

use anyhow::Result;
use e2e::scenario::Scenario;

use crate::operator;

#[test]
fn reverts_scale_down_midway() -> Result<()> {
    operator::installed()?;
    Scenario::run("change-of-mind", 5, |scenario| {
        let brokers = &scenario.brokers;
        brokers.scale(3)?;
        // With little data, one broker may already be removed before the revert.
        scenario.allow_restarts("change-of-mind-3-0", 1);
        scenario.allow_restarts("change-of-mind-4-0", 1);
        let message = scenario
            .step("half-way to 3", || brokers.wait_for_reason("ScalingDown", "removing"))?;
        eprintln!("{message}");
        scenario.step("back to 5", || {
            brokers.scale(5)?;
            brokers.wait_until_ready(5)
        })
    })
}
