//! A single-broker cluster scales to three under load, keeping group offsets. Its first volume can
//! then be replaced, and brokers can be removed with their volumes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::scenario::Scenario;
use e2e::wait;

use super::volume_checks::replace_volume;
use crate::operator;

const DEADLINE: Duration = Duration::from_secs(240);
const GROUP: &str = "readers";
const READ: &str = "100";
/// The load topic, now replicated to every broker.
const COPIES: &str = "apiVersion: vltava.dev/v1alpha1\n\
    kind: Topic\n\
    metadata: {name: checked}\n\
    spec: {clusterRef: {name: grown}, partitions: 6, replicas: 3}\n";
const DELETE: &str = "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}";

#[test]
fn scales_from_one_broker_and_replaces_first_volume() -> Result<()> {
    operator::installed()?;
    Scenario::run("grown", 1, |scenario| {
        let brokers = &scenario.brokers;
        let first = brokers.pod_name(0);
        let read = ["consume", "checked", "--from-beginning", "--group", GROUP, "--max", READ];
        vltava(scenario, &first, &read)?;
        let offsets = committed(scenario)?;
        // Its configuration changes with the number of brokers.
        scenario.allow_restarts(&first, 1);
        scenario.step("1 to 3, with a topic and a group", || {
            brokers.scale(3)?;
            brokers.wait_until_ready(3)
        })?;
        ensure!(committed(scenario)? == offsets, "a group has lost its offsets: {offsets}");
        copied(scenario, "__consumer_offsets")?;
        scenario.step("3 replicas of the topic", || {
            scenario.namespace.apply(COPIES)?;
            copied(scenario, "checked")
        })?;

        // Restarts for the replacement, and possibly before it, to rediscover its peers afterwards.
        scenario.allow_restarts(&first, 2);
        let cluster_id = cluster_id(scenario)?;
        let requests = || scenario.claim(0).request_replacement();
        scenario.step("the first broker's volume is replaced", || {
            replace_volume(scenario, 0, requests)
        })?;
        ensure!(cluster_id == self::cluster_id(scenario)?, "it is another cluster");
        ensure!(committed(scenario)? == offsets, "a group has lost its offsets: {offsets}");

        // An empty broker's view of the cluster must not cause other volumes to be deleted.
        scenario.step("3 to 4", || {
            brokers.apply_with(4, &[], &[], &[DELETE])?;
            brokers.wait_until_ready(4)
        })?;
        scenario.step("4 to 3, without 1, and its volume goes", || {
            brokers.apply_with(3, &[1], &[], &[DELETE])?;
            brokers.wait_until_ready(3)?;
            wait::until("the volume of broker 1 to be gone", DEADLINE, || {
                ensure!(scenario.claim(1).uid().is_err(), "it is still there");
                Ok(())
            })
        })?;
        for id in [0, 2, 3] {
            scenario.claim(id).uid().with_context(|| format!("the volume of broker {id}"))?;
        }
        ensure!(committed(scenario)? == offsets, "a group has lost its offsets: {offsets}");
        Ok(())
    })
}

fn vltava(scenario: &Scenario<'_>, pod: &str, arguments: &[&str]) -> Result<String> {
    let command = [&["exec", pod, "--", "/vltava"], arguments].concat();
    scenario.namespace.kubectl(&command, "")
}

fn committed(scenario: &Scenario<'_>) -> Result<String> {
    wait::until("the group's offsets", DEADLINE, || {
        let pod = scenario.brokers.pod_name(0);
        let described = vltava(scenario, &pod, &["group", "describe", GROUP])?;
        // Lag and end offsets change with the load.
        let lines = described.lines().filter(|line| line.starts_with("checked"));
        let mut offsets: Vec<String> = lines
            .map(|line| line.split_whitespace().take(3).collect::<Vec<_>>().join(" "))
            .collect();
        offsets.sort();
        ensure!(!offsets.is_empty(), "it has none: {described}");
        Ok(offsets.join(", "))
    })
}

/// Waits until each partition of a topic has a replica on three brokers.
fn copied(scenario: &Scenario<'_>, topic: &str) -> Result<()> {
    wait::until(&format!("3 replicas of {topic}"), DEADLINE, || {
        let fewest = scenario.admin().placement()?.fewest_replicas(topic);
        ensure!(fewest == Some(3), "a partition has {fewest:?}");
        let left = scenario.admin().get("/safety/replicas?brokers=0,1,2")?;
        ensure!(left["behind"] == 0, "not all are in sync: {left}");
        Ok(())
    })
}

fn cluster_id(scenario: &Scenario<'_>) -> Result<String> {
    let object = scenario.namespace.object(&format!("cluster/{}", scenario.brokers.name()))?;
    Ok(object["status"]["clusterId"].as_str().context("no cluster id")?.to_owned())
}
