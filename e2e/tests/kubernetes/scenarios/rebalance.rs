//! A Rebalance waits for approval, executes only the proposed moves, reports progress and balances
//! the brokers.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{condition, is_ready};
use e2e::scenario::Scenario;
use e2e::wait;
use serde_json::Value;

use crate::operator;

const DEADLINE: Duration = Duration::from_secs(240);
const OBJECT: &str = "rebalance/even";
/// Slow enough to observe moves of tens of KiB, and twice the load's rate so that they finish.
const BANDWIDTH: &str = "32Ki";
/// The broker that is drained beforehand.
const EMPTY: i32 = 3;
const BROKERS: [i32; 4] = [0, 1, 2, 3];

#[test]
fn proposes_and_executes_approved_moves() -> Result<()> {
    operator::installed()?;
    Scenario::run("rebalanced", BROKERS.len(), |scenario| {
        scenario.step("an imbalance", || drain_broker(scenario))?;
        let before = scenario.admin().placement()?;
        ensure!(before.share(EMPTY) == 0, "broker {EMPTY} is not empty: {before:?}");
        apply(scenario, false)?;
        let moves = scenario.step("a proposal", || proposed(scenario))?;
        // Allow time for unapproved moves to show.
        std::thread::sleep(Duration::from_secs(5));
        ensure!(scenario.admin().placement()? == before, "moved without approval");

        let fewest = before.fewest_copies(&BROKERS);
        ensure!(moves == u64::try_from(fewest)?, "{moves} moves, where {fewest} do: {before:?}");
        let carried_out = || {
            apply(scenario, true)?;
            let seen = completed(scenario)?;
            eprintln!("partitions left: {seen:?}");
            ensure!(seen.iter().any(|left| (1..=moves).contains(left)), "no progress: {seen:?}");
            Ok(())
        };
        scenario.moves("the moves", &BROKERS, carried_out)?;
        scenario.brokers.wait_until_ready(BROKERS.len())
    })
}

/// Drains a broker without removing it.
fn drain_broker(scenario: &Scenario<'_>) -> Result<()> {
    wait::until("an empty broker", DEADLINE, || {
        let response = scenario.admin().post(&format!("/safety/evacuate?brokers={EMPTY}"))?;
        ensure!(response["left"] == 0 && response["moving"] == 0, "{response}");
        Ok(())
    })
}

fn apply(scenario: &Scenario<'_>, approved: bool) -> Result<()> {
    let name = scenario.brokers.name();
    let yaml = format!(
        "apiVersion: vltava.dev/v1alpha1\n\
         kind: Rebalance\n\
         metadata: {{name: even}}\n\
         spec: {{clusterRef: {{name: {name}}}, bandwidth: {BANDWIDTH}, approved: {approved}}}\n"
    );
    scenario.namespace.apply(&yaml).map(drop)
}

fn proposed(scenario: &Scenario<'_>) -> Result<u64> {
    let object = wait::until("a proposal", DEADLINE, || {
        let object = scenario.namespace.object(OBJECT)?;
        is_ready(&object)?;
        Ok(object)
    })?;
    let status = &object["status"];
    ensure!(status["phase"] == "Proposed", "{status}");
    let message = condition(&object, "Ready").context("no condition Ready")?;
    ensure!(message["reason"] == "ProposalReady", "{message}");
    let listed = status["proposal"]["partitions"].as_array().context("no moves are listed")?;
    let to = |one: &Value| one["to"].as_array().is_some_and(|to| to.contains(&EMPTY.into()));
    ensure!(!listed.is_empty() && listed.iter().all(to), "{status}");
    status["proposal"]["moves"].as_u64().context("no number of moves")
}

/// Waits for completion and returns the progress values observed.
fn completed(scenario: &Scenario<'_>) -> Result<Vec<u64>> {
    let mut seen = Vec::new();
    wait::until("the end of the moves", DEADLINE, || {
        let object = scenario.namespace.object(OBJECT)?;
        let status = &object["status"];
        seen.extend(status["progress"]["partitionsLeft"].as_u64());
        ensure!(status["phase"] == "Completed", "{status}");
        is_ready(&object)
    })?;
    seen.dedup();
    Ok(seen)
}
