//! Promise: a claim that somebody has deleted by mistake is not finished off by a roll or a drain; the Cluster says what to do.

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::kubectl::kubectl;
use e2e::scenario::Scenario;

use super::emptied::emptied;
use crate::operator;

/// Time in which a roll would have come to the broker.
const WATCHED: Duration = Duration::from_secs(30);

#[test]
fn a_roll_does_not_finish_off_a_deleted_claim() -> Result<()> {
    operator::installed()?;
    Scenario::run("deleted-claim", 3, |scenario| {
        scenario.at_most_away(1);
        let brokers = &scenario.brokers;
        let (before, uid) = (brokers.pods()?, scenario.claim(1).uid()?);
        let delete = ["delete", "pvc", "data-deleted-claim-1", "--wait=false"];
        scenario.namespace.kubectl(&delete, "")?;
        brokers.apply(3, &[], &["num.partitions: '2'"])?;
        let says = "PersistentVolumeClaim data-deleted-claim-1 was deleted";
        let message = scenario
            .step("the status explains what to do", || brokers.until_says("VolumeLost", says))?;
        eprintln!("{message}");
        std::thread::sleep(WATCHED);
        ensure!(before == brokers.pods()?, "a pod was replaced or restarted");
        let refused = evict(scenario)?;
        ensure!(refused.contains("was deleted"), "{refused}");
        ensure!(scenario.claim(1).uid()? == uid, "the claim is gone");

        // A person has the others fill another volume, and the roll goes on.
        for pod in &before {
            scenario.hurts(&pod.name, 1);
        }
        // It goes with its volume, and may then get the new configuration by itself.
        scenario.hurts(&brokers.pod_name(1), 2);
        let asks = || scenario.claim(1).ask_to_replace();
        scenario.step("replaced on request, and rolled", || emptied(scenario, 1, asks))
    })
}

/// What the answer to an eviction of broker 1 is; it must be a refusal.
fn evict(scenario: &Scenario<'_>) -> Result<String> {
    let (namespace, pod) = (scenario.namespace.name(), scenario.brokers.pod_name(1));
    let path = format!("/api/v1/namespaces/{namespace}/pods/{pod}/eviction");
    let eviction = format!(
        r#"{{"apiVersion":"policy/v1","kind":"Eviction","metadata":{{"name":"{pod}","namespace":"{namespace}"}}}}"#
    );
    let answer = kubectl(["create", "--raw", &path, "--filename", "-"], &eviction);
    answer.map_or_else(|refused| Ok(format!("{refused:#}")), |let_go| anyhow::bail!("{let_go}"))
}
