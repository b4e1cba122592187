//! A stateful app's counts stay exact under load through scaling, a node drain, an edit and a
//! resource change.
//!
//! Volumes here are node-local, so a drained worker stays Pending until its node returns.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use e2e::kubectl::{Namespace, Pod, kubectl};
use e2e::text::Counts;
use e2e::wait;

use super::app::{self, DEADLINE, NAME, OBJECT, TASKS};
use crate::node_drain::Uncordon;
use crate::operator;

/// Distinct words written per round.
const WORDS: usize = 200;
const PAUSE: Duration = Duration::from_secs(1);
/// Bounds the load in case the test panics.
const MAX_ROUNDS: u64 = 1_200;

#[test]
fn counts_are_exact_after_scaling_a_drain_an_edit_and_an_upgrade() -> Result<()> {
    operator::installed()?;
    Namespace::run("app-changes", |namespace| {
        app::start(namespace)?;
        let words: Vec<String> = (0..WORDS).map(|i| format!("word{i}")).collect();
        let is_over = AtomicBool::new(false);
        let rounds = std::thread::scope(|scope| {
            let load = scope.spawn(|| load(namespace, &words, &is_over));
            let changed = change(namespace);
            is_over.store(true, Ordering::Relaxed);
            changed.and(load.join().map_err(|_| anyhow!("the load has panicked"))?)
        })?;
        // Only the edited app filters out the first word.
        app::produce(namespace, ["noise", "last"])?;
        let mut expected: Counts = words.into_iter().map(|word| (word, rounds)).collect();
        expected.insert("last".to_owned(), 1);
        app::wait_for_counts(namespace, &expected)?;
        eprintln!("each of {WORDS} words is counted {rounds} times");
        Ok(())
    })
}

/// Returns how often each word was written.
fn load(namespace: &Namespace, words: &[String], is_over: &AtomicBool) -> Result<u64> {
    let mut rounds = 0;
    while !is_over.load(Ordering::Relaxed) && rounds < MAX_ROUNDS {
        app::produce(namespace, words.iter().map(String::as_str)).context("the load has failed")?;
        rounds += 1;
        std::thread::sleep(PAUSE);
    }
    Ok(rounds)
}

fn change(namespace: &Namespace) -> Result<()> {
    let step = |name: &str, workers: usize, act: &dyn Fn() -> Result<()>| {
        let begun = Instant::now();
        let done = act().and_then(|()| app::wait_for_state(namespace, NAME, workers, TASKS));
        done.with_context(|| name.to_owned())?;
        eprintln!(
            "{name}: all workers had their state after {:.1} s",
            begun.elapsed().as_secs_f64()
        );
        anyhow::Ok(())
    };
    // Schedule the new workers on the other node, so that one of the two remaining workers survives
    // the drain.
    let first_node = Uncordon(node_of(namespace, 0)?);
    kubectl(["cordon", &first_node.0], "")?;
    step("scale 1 to 4", 4, &|| app::run_from_manual(namespace, "kubectl scale").map(drop))?;
    drop(first_node);
    step("scale 4 to 2", 2, &|| {
        namespace.kubectl(&["scale", OBJECT, "--replicas=2"], "").map(drop)
    })?;

    let drained = Uncordon(node_of(namespace, 1)?);
    step("drain", 1, &|| drain(&drained.0))?;
    drop(drained);
    step("uncordon", 2, &|| Ok(()))?;

    let edited = app::edited("where: value != ''", "where: value != '' && value != 'noise'")?;
    step("edit", 2, &|| replace_workers(namespace, || namespace.apply(&edited)))?;
    namespace.wait_until_ready()?;
    step("other resources", 2, &|| {
        replace_workers(namespace, || app::run_from_manual(namespace, "kubectl patch"))
    })?;
    were_replaced_sequentially(namespace)
}

fn field(namespace: &Namespace, ordinal: u32, pointer: &str) -> Result<String> {
    let pod = namespace.object(&format!("pod/{NAME}-streams-{ordinal}"))?;
    let text = pod.pointer(pointer).and_then(|value| value.as_str());
    Ok(text.with_context(|| format!("no {pointer} in {pod}"))?.to_owned())
}

fn node_of(namespace: &Namespace, ordinal: u32) -> Result<String> {
    field(namespace, ordinal, "/spec/nodeName")
}

/// Evicts the app's pods only: the one broker may be on the same node.
fn drain(node: &str) -> Result<()> {
    let selector = format!("--pod-selector=vltava.dev/streams-app={NAME}");
    let message =
        kubectl(["drain", node, &selector, "--delete-emptydir-data", "--timeout=120s"], "")?;
    ensure!(message.contains(&format!("pod/{NAME}-streams-1 evicted")), "{message}");
    Ok(())
}

/// Applies a change and waits until both worker pods are replaced.
fn replace_workers(namespace: &Namespace, change: impl Fn() -> Result<String>) -> Result<()> {
    let before = namespace.pods("streams")?;
    change()?;
    wait::until("both workers to be replaced", DEADLINE, || {
        let now = namespace.pods("streams")?;
        let is_new = |pod: &Pod| before.iter().all(|old| old.uid != pod.uid);
        ensure!(now.len() == 2 && now.iter().all(is_new), "before: {before:?}, now: {now:?}");
        Ok(())
    })
}

/// Kubernetes replaces the last pod first. UTC RFC 3339 timestamps sort lexically.
fn were_replaced_sequentially(namespace: &Namespace) -> Result<()> {
    let started = wait::until("worker 1 to be shown as running", DEADLINE, || {
        field(namespace, 1, "/status/containerStatuses/0/state/running/startedAt")
    })?;
    let created = field(namespace, 0, "/metadata/creationTimestamp")?;
    ensure!(started <= created, "worker 0 was replaced at {created}; worker 1 ran from {started}");
    Ok(())
}
