//! The local example runs unchanged on Kubernetes, and applying it is idempotent.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::kubectl::{Namespace, Pod, repository};
use e2e::text;

use crate::{append_and_count, operator};

const BOOK_BYTES: usize = 1 << 20;
const COMPONENTS: [&str; 3] = ["broker", "connect", "streams"];

#[test]
fn word_count_example_runs_and_reapply_restarts_nothing() -> Result<()> {
    operator::installed()?;
    Namespace::run("pipeline", |namespace| {
        let example = repository("examples/wordcount");
        namespace.apply_dir(&example)?;
        namespace.wait_until_ready()?;
        runs_our_image(namespace)?;

        let book = text::book(BOOK_BYTES, 1);
        append_and_count(namespace, &book, &book)?;

        let before = state(namespace)?;
        let output = namespace.apply_dir(&example)?;
        for line in output.lines() {
            ensure!(line.ends_with(" unchanged"), "the second apply changed something: {line}");
        }
        // Give the operator time to make an unwanted change.
        std::thread::sleep(Duration::from_secs(5));
        let after = state(namespace)?;
        ensure!(before == after, "before: {before:?}\nafter: {after:?}");
        Ok(())
    })
}

fn runs_our_image(namespace: &Namespace) -> Result<()> {
    let image = std::env::var("VLTAVA_IMAGE")?;
    for component in COMPONENTS {
        let name = namespace.pod(component)?.name;
        let pod = namespace.object(&format!("pod/{name}"))?;
        ensure!(pod["status"]["phase"] == "Running", "{name} is {}", pod["status"]["phase"]);
        let container = &pod["spec"]["containers"][0];
        ensure!(container["image"] == image.as_str(), "{name} runs {}", container["image"]);
        let security = &container["securityContext"];
        ensure!(security["readOnlyRootFilesystem"] == true, "{name} can write to its image");
        ensure!(security["allowPrivilegeEscalation"] == false, "{name} can become root");
    }
    Ok(())
}

/// Captures the state that a restart or update would change.
fn state(namespace: &Namespace) -> Result<(Vec<Pod>, BTreeMap<String, String>)> {
    let mut pods = Vec::new();
    for component in COMPONENTS {
        pods.extend(namespace.pods(component)?);
    }
    let generations = namespace
        .objects()?
        .iter()
        .map(|object| {
            let metadata = &object["metadata"];
            (format!("{}/{}", object["kind"], metadata["name"]), metadata["generation"].to_string())
        })
        .collect();
    Ok((pods, generations))
}
