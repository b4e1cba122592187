//! Scaling, rolling updates and pod loss under load keep every acknowledged record once and in
//! order. No write fails permanently.

use anyhow::{Result, ensure};
use e2e::kubectl::Pod;
use e2e::scenario::Scenario;

use crate::operator;

#[test]
fn survives_scaling_rolling_update_and_pod_loss_under_load() -> Result<()> {
    operator::installed()?;
    Scenario::run("trio", 3, |scenario| {
        let brokers = &scenario.brokers;
        scenario.step("a pod is killed", || {
            scenario.allow_restarts("trio-0-0", 1);
            brokers.replace("trio-0-0")?;
            brokers.wait_until_ready(3)
        })?;
        plan_previews_changes(
            scenario,
            (5, &[]),
            &[],
            &["brokers.replicas: 3 -> 5", "brokers 3, 4 would be added"],
        )?;
        scenario.moves("3 to 5", &[0, 1, 2, 3, 4], || {
            brokers.scale(5)?;
            brokers.wait_until_ready(5)
        })?;
        let reported = ["brokers 1, 3 would be removed", "would move to the others first"];
        plan_previews_changes(scenario, (3, &[1, 3]), &[], &reported)?;
        scenario.moves("5 to 3, without 1 and 3", &[0, 2, 4], || {
            brokers.apply(3, &[1, 3], &[])?;
            brokers.wait_until_ready(3)?;
            let left: Vec<String> = brokers.pods()?.into_iter().map(|pod| pod.name).collect();
            ensure!(left == ["trio-0-0", "trio-2-0", "trio-4-0"], "{left:?}");
            Ok(())
        })?;
        let two = "num.partitions: '2'";
        let reported =
            ["brokers 0, 2, 4 would be restarted, one at a time, for spec.config.num.partitions"];
        plan_previews_changes(scenario, (3, &[1, 3]), &[two], &reported)?;
        scenario.step("a roll", || {
            let before = brokers.pods()?;
            for pod in &before {
                scenario.allow_restarts(&pod.name, 1);
            }
            brokers.apply(3, &[1, 3], &[two])?;
            brokers.wait_until_ready(3)?;
            let after = brokers.pods()?;
            let same = |pod: &&Pod| before.iter().any(|old| old.uid == pod.uid);
            ensure!(after.iter().find(same).is_none(), "not every broker was replaced: {after:?}");
            Ok(())
        })
    })
}

/// Checks that an edit's plan contains the expected text and changes nothing.
fn plan_previews_changes(
    scenario: &Scenario<'_>,
    (replicas, remove): (usize, &[i32]),
    config: &[&str],
    all: &[&str],
) -> Result<()> {
    let before = scenario.brokers.ready_condition()?;
    let reported = scenario.brokers.plan(replicas, remove, config)?;
    eprintln!("{reported}");
    for part in all {
        ensure!(reported.contains(part), "no {part:?} in {reported}");
    }
    let after = scenario.brokers.ready_condition()?;
    // Ignore remarks after a semicolon, such as a failed broker query.
    let [before, after] = [&before, &after].map(|(reason, text)| (reason, text.split(';').next()));
    ensure!(before == after, "it was {before:?} and is {after:?}");
    Ok(())
}
