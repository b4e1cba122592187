//! The cluster keeps serving when the leading operator's node loses power, and recovers
//! automatically.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::node::Off;
use e2e::scenario::Scenario;

use crate::operator;

/// How long it stays off after the control plane has noticed.
const DURATION: Duration = Duration::from_secs(60);

#[test]
fn survives_node_power_loss() -> Result<()> {
    operator::installed()?;
    Scenario::run("node-off", 3, |scenario| {
        let brokers = &scenario.brokers;
        let nodes = brokers.nodes()?;
        let (node, pods) =
            nodes.into_iter().min_by_key(|(_, pods)| pods.len()).context("no brokers")?;
        eprintln!("{node} goes, with {pods:?}");
        for pod in &pods {
            scenario.allow_restarts(pod, 1);
        }
        let off = Off::switch(&node)?;
        scenario.step("NotReady", || off.wait_until_not_ready())?;
        scenario
            .step("the status reports it", || brokers.wait_for_reason("PodsNotReady", &pods[0]))?;
        std::thread::sleep(DURATION);
        scenario.step("the node is back", || off.switch_on())?;
        scenario.step("all is well again", || brokers.wait_until_ready(3))
    })
}
