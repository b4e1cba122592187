//! The windowing and join examples run unchanged on Kubernetes and survive a killed worker.

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::event_time::{EXAMPLES, Example, INPUT, OUTPUT};
use e2e::kubectl::{Namespace, repository};
use e2e::{text, wait};

use crate::operator;

const FILES: &str = "/var/lib/vltava/files";
const DEADLINE: Duration = Duration::from_secs(180);

#[test]
fn windows_and_joins_are_exact_after_a_worker_is_killed() -> Result<()> {
    operator::installed()?;
    EXAMPLES.iter().try_for_each(|example| Namespace::run(example.name, |ns| run(ns, example)))
}

fn run(namespace: &Namespace, example: &Example) -> Result<()> {
    let dir = repository("examples").join(example.name);
    namespace.apply_dir(&dir)?;
    namespace.wait_until_ready()?;
    let events = std::fs::read_to_string(dir.join(INPUT))?;
    let lines: Vec<&str> = events.split_inclusive('\n').collect();
    let (first, second) = lines.split_at(lines.len() / 2);
    let append = |lines: &[&str], so_far: &str| {
        let arguments = ["file", "append", &format!("{FILES}/{INPUT}")];
        namespace.exec("connect", &arguments, &lines.concat())?;
        let expected = example.expected_so_far(so_far)?;
        wait::until("the results", DEADLINE, || {
            let found = namespace.counts(&format!("{FILES}/{OUTPUT}"))?;
            let difference = text::difference(&expected, &found);
            ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
            Ok(())
        })
    };
    append(first, &first.concat())?;
    namespace.replace_pod("streams", &["--force", "--grace-period=0"])?;
    append(second, &events)
}
