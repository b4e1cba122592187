//! Decides which stages a change can affect.
//!
//! A change is measured from a given revision, or from the last commit at which the stage passed
//! on this machine. Without either, the stage is affected.

use std::path::PathBuf;
use std::sync::LazyLock;

use anyhow::Result;

use super::Stage;
use crate::process::{command, output};
use crate::workspace;

/// Paths that only the basic tier and the stages that always run can depend on.
const CHECKED_ELSEWHERE: &[&str] = &[
    ".github/",
    "e2e/tests/laptop/",
    "testing/bench/",
    "testing/fuzz/",
    "testing/sim/",
    "xtask/src/dist/",
    "xtask/tests/",
];
const KUBERNETES: &[&str] = &["charts/", "e2e/cluster/", "operator/"];
/// Path fragments that belong to a single stage. The first match applies.
const OWNERS: &[(&str, Stage)] = &[
    ("cli/src/tools/", Stage::Clients),
    ("docs/images/", Stage::Unit),
    ("docs/performance.json", Stage::Unit),
    ("e2e/console/", Stage::Console),
    ("services/console/", Stage::Console),
    ("e2e/tests/clients/", Stage::Clients),
    ("e2e/tests/connect/", Stage::Connect),
    ("e2e/tests/crashes/", Stage::Faults),
    ("e2e/tests/kubernetes/", Stage::Kubernetes),
    ("e2e/tests/laptop/examples.rs", Stage::Clients),
    ("testing/faults/", Stage::Faults),
    ("xtask/rustdoc-json.sh", Stage::Api),
    ("xtask/src/test/api.rs", Stage::Api),
    ("xtask/src/test/lint.rs", Stage::Lint),
    ("/tests/peers/", Stage::Connect),
    ("/tests/servers/", Stage::Connectors),
    ("/tests.rs", Stage::Unit),
];

/// Returns whether a change to `path` can alter the result of `stage`. Unlisted paths can.
fn affects(path: &str, stage: Stage) -> bool {
    if path.ends_with(".md") {
        if stage == Stage::Kubernetes && path.starts_with("docs/") {
            // A test runs these commands from every page.
            let page = std::fs::read_to_string(workspace::root().join(path)).unwrap_or_default();
            if page.contains("kubectl ") || page.contains("helm ") {
                return true;
            }
        }
        // Tests run the samples of the pages that they name in a string.
        static READERS: LazyLock<Option<String>> =
            LazyLock::new(|| git(&["grep", "-F", ".md\"", "--", "e2e/*.rs", "*/tests/*.rs"]));
        return READERS.as_ref().is_none_or(|readers| {
            let mut lines = readers.lines().filter_map(|line| line.split_once(':'));
            lines.any(|(reader, code)| code.contains(path) && affects(reader, stage))
        });
    }
    if let Some((_, owner)) = OWNERS.iter().find(|(fragment, _)| path.contains(fragment)) {
        let is_product = path.starts_with("services/console/src/");
        return *owner == stage || (is_product && matches!(stage, Stage::Kubernetes | Stage::Api));
    }
    if path.contains("/tests/") && !path.starts_with("e2e/") && !path.starts_with("xtask/") {
        // A crate's `peers` and `servers` suites can share fixtures with its integration tests.
        return !path.contains("/src/") && matches!(stage, Stage::Connect | Stage::Connectors);
    }
    let under = |prefixes: &[&str]| prefixes.iter().any(|prefix| path.starts_with(prefix));
    let is_unrelated = match stage {
        Stage::Faults => under(KUBERNETES) || under(&["connect/", "services/"]),
        Stage::Clients | Stage::Connect | Stage::Console => under(KUBERNETES),
        Stage::Connectors => under(KUBERNETES) || under(&["streams/"]),
        Stage::Api => under(&["charts/", "cli/", "e2e/", "examples/", "testing/"]),
        _ => false,
    };
    !is_unrelated && !under(CHECKED_ELSEWHERE)
}

/// Returns the revision since which nothing has affected `stage`, or `None` if it must run.
pub(super) fn unaffected_since(stage: Stage, base: Option<&str>) -> Option<String> {
    if stage.is_basic() || matches!(stage, Stage::Lint | Stage::Smoke) {
        return None;
    }
    let base = match base {
        Some(base) => base.to_owned(),
        None => std::fs::read_to_string(record(stage).ok()?).ok()?,
    };
    let changed = git(&["diff", "--name-only", "--no-renames", &base, "--"])?;
    let untracked = git(&["ls-files", "--others", "--exclude-standard"])?;
    let mut paths = changed.lines().chain(untracked.lines());
    (!paths.any(|path| affects(path, stage))).then_some(base)
}

/// Returns the current commit, unless the working tree differs from it.
pub(super) fn clean_head() -> Option<String> {
    git(&["status", "--porcelain"]).filter(String::is_empty)?;
    git(&["rev-parse", "--short=12", "HEAD"])
}

/// Records the commit at which `stage` passed. `None` clears the record.
pub(super) fn set_last_pass(stage: Stage, commit: Option<&str>) -> Result<()> {
    let path = record(stage)?;
    match commit {
        Some(commit) => std::fs::write(path, commit)?,
        None if path.exists() => std::fs::remove_file(path)?,
        None => {}
    }
    Ok(())
}

fn record(stage: Stage) -> Result<PathBuf> {
    Ok(workspace::cache_dir()?.join(format!("{stage}.passed")))
}

fn git(arguments: &[&str]) -> Option<String> {
    output(command("git").args(arguments)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONAL: [Stage; 6] = [
        Stage::Faults,
        Stage::Clients,
        Stage::Connect,
        Stage::Connectors,
        Stage::Kubernetes,
        Stage::Api,
    ];

    fn affected(path: &str) -> Vec<Stage> {
        OPTIONAL.into_iter().filter(|&stage| affects(path, stage)).collect()
    }

    #[test]
    fn shared_and_unknown_paths_affect_every_stage() {
        for path in ["Cargo.lock", "broker/src/lib.rs", "common/client/src/lib.rs", "new/file"] {
            assert_eq!(affected(path), OPTIONAL, "{path}");
        }
    }

    #[test]
    fn leaves_affect_only_their_stages() {
        assert_eq!(affected("operator/src/run.rs"), [Stage::Kubernetes, Stage::Api]);
        assert_eq!(affected("e2e/tests/kubernetes/main.rs"), [Stage::Kubernetes]);
        assert_eq!(affected("services/console/src/lib.rs"), [Stage::Kubernetes, Stage::Api]);
        assert!(affects("docs/install.md", Stage::Kubernetes));
        // Without Git, as in a source archive, every page affects every stage.
        assert_eq!(affected("CHANGELOG.md").is_empty(), workspace::root().join(".git").exists());
    }

    #[test]
    fn never_skips_the_smoke_test_or_for_an_unknown_revision() {
        assert_eq!(unaffected_since(Stage::Smoke, Some("HEAD")), None);
        assert_eq!(unaffected_since(Stage::Faults, Some("no-such-revision")), None);
    }
}
