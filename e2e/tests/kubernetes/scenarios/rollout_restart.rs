//! `kubectl rollout restart` of all broker StatefulSets restarts one broker at a time, even if
//! repeated midway.

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::kubectl::Pod;
use e2e::scenario::Scenario;
use e2e::wait;

use crate::operator;

const NAME: &str = "restarted";
const DEADLINE: Duration = Duration::from_secs(400);

#[test]
fn rollout_restart_restarts_one_broker_at_a_time() -> Result<()> {
    operator::installed()?;
    Scenario::run(NAME, 3, |scenario| {
        let brokers = &scenario.brokers;
        scenario.at_most_offline(1);
        let before = brokers.pods()?;
        for pod in &before {
            // Brokers that restarted before the second request restart twice.
            scenario.allow_restarts(&pod.name, 2);
        }
        let selector = format!("vltava.dev/cluster={NAME}");
        let restart = || {
            let namespace = scenario.namespace;
            namespace
                .kubectl(&["rollout", "restart", "statefulset", "--selector", &selector], "")
                .map(drop)
        };
        let until_replaced = |old: &[Pod], least: usize| {
            wait::until(&format!("{least} other pods"), DEADLINE, || {
                let now = brokers.pods()?;
                let is_new = |pod: &&Pod| !old.iter().any(|old| old.uid == pod.uid);
                ensure!(now.iter().filter(is_new).count() >= least, "there are {now:?}");
                Ok(())
            })
        };
        scenario.step("a restart of all", || {
            restart()?;
            until_replaced(&before, 1)
        })?;
        scenario.step("another one half-way", || {
            let half_way = brokers.pods()?;
            restart()?;
            until_replaced(&half_way, 3)?;
            brokers.wait_until_ready(3)
        })
    })
}
