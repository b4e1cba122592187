//! The quick start works as written, and the API server and the webhook accept the guides' commands.
//! The guides' changes are dry runs; the scenarios test their effects.

use std::fs::read_to_string;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, repository};
use e2e::transcript::{self, Shell};
use e2e::wait;

use crate::operator;

const PRELUDE: &str = r#"
kubectl() { command kubectl --namespace "${TARGET_NAMESPACE:-guides}" "$@" $FLAGS; }
helm() { command helm "$@" $FLAGS; }
"#;

/// Renders the chart as `cargo xtask dist` does, without its release build.
const RENDER: &str = "mkdir -p target/dist && helm template vltava charts/vltava \
    --kube-version=1.33.0 --namespace vltava-system > target/dist/install.yaml";

const USER: &str = "\
apiVersion: vltava.dev/v1alpha1
kind: User
metadata: {name: billing}
spec: {clusterRef: {name: demo}, authentication: {type: scram-sha-512}}
";

/// Adapts the commands to the word count example.
const REPLACEMENTS: &[(&str, &str)] = &[
    (" -n shop ", " "),
    (" -w\n", "\n"),
    // A healthy broker logs no slow request, and grep fails without a match.
    (" | grep 'slow request'", ""),
    ("connector/out", "connector/write-counts"),
    ("data-demo-2", "data-demo-0"),
    ("demo-1-0", "demo-0-0"),
    ("secret analyst", "secret billing"),
    ("vctr NAME", "vctr write-counts"),
];

#[test]
fn kubectl_commands_are_accepted() -> Result<()> {
    operator::installed()?;
    Namespace::run("guides", |namespace| {
        let shell = Shell::new(PRELUDE)?;
        for name in ["charts", "examples"] {
            shell.run(&format!("ln -s '{}' .", repository(name).display()))?;
        }
        let page = read_to_string(repository("docs/quickstart/kubernetes.md"))?;
        let [install, apply, ready, list, append, counts, delete] = transcript::prompted(&page)?;
        ensure!(install.trim_end() == operator::IN_README, "untested command: {install}");
        for command in [apply, ready, list, append] {
            shell.run(&command)?;
        }
        namespace.apply(USER)?;
        wait::until("the counts", Duration::from_secs(120), || {
            ensure!(shell.run(&counts)?.contains("vltava\t3"), "they are incomplete");
            Ok(())
        })?;
        namespace.wait_until_ready()?;

        let page = read_to_string(repository("docs/guides/secure/kubernetes.md"))?;
        let topics = page.split('`').find(|code| code.starts_with("kubectl exec "));
        ensure!(shell.run(topics.context("no kubectl exec")?)?.contains("word-counts"));
        run_guides(&shell)?;
        shell.run(&delete).map(drop)
    })
}

fn run_guides(shell: &Shell) -> Result<()> {
    shell.run(RENDER)?;
    let mut pages = transcript::pages(&repository("docs"))?;
    pages.push(repository("charts/vltava/README.md"));
    let mut count = 0;
    for page in pages {
        let text = read_to_string(&page)?;
        let text = REPLACEMENTS.iter().fold(text, |text, (from, to)| text.replace(from, to));
        for command in transcript::commands(&text) {
            let words: Vec<&str> = command.split(' ').collect();
            let variables = match words[..] {
                // Strimzi's CRDs are not installed.
                ["kubectl", "get", "strimzi", ..] => continue,
                ["kubectl", "describe" | "get" | "logs", ..] => "",
                ["kubectl", "annotate" | "create" | "delete" | "label" | "patch" | "scale", ..] => {
                    "FLAGS=--dry-run=server"
                }
                // Helm manages the fields of the installed operator.
                ["kubectl", "apply", "--server-side", ..] => {
                    "TARGET_NAMESPACE=vltava-system FLAGS='--dry-run=server --force-conflicts'"
                }
                ["helm", "uninstall" | "upgrade", ..] => "FLAGS=--dry-run",
                _ => continue,
            };
            shell
                .run(&format!("{variables}\n{command}"))
                .with_context(|| page.display().to_string())?;
            count += 1;
        }
    }
    ensure!(count > 0, "the manual has no kubectl commands");
    Ok(())
}
