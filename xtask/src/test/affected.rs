//! Measures how strongly a change affects each optional stage.
//!
//! The change to a stage is everything since it last passed. A stage that the budget excludes
//! therefore gains priority with each further change.

use std::sync::LazyLock;

use super::{Stage, api};
use crate::process::{command, output};
use crate::workspace;

/// Paths that only the basic tier and the stages that always run can depend on.
const CHECKED_ELSEWHERE: &[&str] = &[
    ".github/",
    "e2e/tests/laptop/",
    "testing/bench/",
    "testing/fuzz/",
    "testing/sql-suites/",
    "xtask/rustdoc-json.sh",
    "xtask/src/dist/",
    "xtask/src/test/api/",
    "xtask/src/test/lint.rs",
    "xtask/tests/",
];
/// Paths outside the optional components that have tests which need those components.
const TESTED_WITH_FEATURES: &[&str] = &["cli/", "docs/", "e2e/tests/laptop/", "services/console/"];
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
    ("e2e/tests/kubernetes/archive", Stage::Archive),
    ("e2e/tests/kubernetes/java", Stage::Rollouts),
    ("e2e/tests/kubernetes/scenarios", Stage::Rollouts),
    ("e2e/tests/kubernetes/security", Stage::Security),
    ("e2e/tests/kubernetes/", Stage::Kubernetes),
    ("e2e/tests/laptop/examples.rs", Stage::Clients),
    ("testing/faults/", Stage::Faults),
    ("testing/sim/", Stage::Mutations),
    ("/tests/peers/", Stage::Connect),
    ("/tests/servers/", Stage::Connectors),
    ("/tests.rs", Stage::Unit),
];
/// The weight of a file that a stage exists to test, relative to one that it merely depends on.
const SUBJECT_WEIGHT: usize = 10;

/// Returns the directories that `stage` exists to test.
fn subjects(stage: Stage) -> &'static [&'static str] {
    match stage {
        Stage::Features => &["cli/src/plugins.rs", "crds/"],
        Stage::Faults | Stage::Mutations => &["broker/", "streams/src/runtime/"],
        Stage::Clients => &[
            "broker/src/api/",
            "broker/groups/",
            "common/protocol/",
            "common/security/",
            "connect/connectors/mirror/src/migrate/",
        ],
        Stage::Connect => {
            &["common/sql/", "connect/", "services/registry/", "services/sql/", "streams/"]
        }
        Stage::Connectors => {
            &["common/object-stores/", "connect/connectors/", "services/rest-proxy/"]
        }
        Stage::Kubernetes | Stage::Rollouts => &["charts/", "crds/", "e2e/cluster/", "operator/"],
        Stage::Archive => &["broker/archive/", "broker/src/archiving/", "common/archive-api/"],
        Stage::Security => &["common/security/", "common/transport/"],
        _ => &[],
    }
}

fn owner(path: &str) -> Option<Stage> {
    OWNERS.iter().find(|(fragment, _)| path.contains(fragment)).map(|&(_, stage)| stage)
}

/// Returns how strongly changes to `paths` affect `stage`, or zero if they cannot.
fn impact<'a>(paths: impl Iterator<Item = &'a str>, stage: Stage) -> usize {
    let is_subject = |path: &str| {
        owner(path) == Some(stage)
            || subjects(stage).iter().any(|dir| path.starts_with(dir))
            || (stage == Stage::Features && workspace::is_optional_path(path.as_ref()))
    };
    let affecting = paths.filter(|path| affects(path, stage));
    affecting.map(|path| if is_subject(path) { SUBJECT_WEIGHT } else { 1 }).sum()
}

/// Returns whether a change to `path` can alter the result of `stage`. Unlisted paths can.
fn affects(path: &str, stage: Stage) -> bool {
    let under = |prefixes: &[&str]| prefixes.iter().any(|prefix| path.starts_with(prefix));
    if stage == Stage::Features
        && (under(TESTED_WITH_FEATURES) || workspace::is_optional_path(path.as_ref()))
    {
        return true;
    }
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
    if let Some(owner) = owner(path) {
        let is_product = path.starts_with("services/console/src/");
        return owner == stage || (is_product && stage == Stage::Kubernetes);
    }
    if path.contains("/tests/") && !path.starts_with("e2e/") && !path.starts_with("xtask/") {
        // A crate's `peers` and `servers` suites can share fixtures with its integration tests.
        return !path.contains("/src/") && matches!(stage, Stage::Connect | Stage::Connectors);
    }
    let is_unrelated = match stage {
        Stage::Faults => under(KUBERNETES) || under(&["connect/", "services/"]),
        Stage::Clients | Stage::Connect | Stage::Console => under(KUBERNETES),
        Stage::Connectors => under(KUBERNETES) || under(&["streams/"]),
        Stage::Features => under(&["e2e/"]),
        Stage::Mutations => under(KUBERNETES) || under(&["cli/", "crds/", "e2e/", "services/"]),
        _ => false,
    };
    !is_unrelated && !under(CHECKED_ELSEWHERE)
}

/// Returns the [`impact`] of the changes since `base`, or else since the previous release, which
/// passed every stage. If Git cannot list them, the impact is the highest possible.
pub(super) fn impact_since(stage: Stage, base: Option<&str>) -> usize {
    let base = base.unwrap_or(api::BASELINE);
    let changed = git(&["diff", "--name-only", "--no-renames", base, "--"]);
    let untracked = git(&["ls-files", "--others", "--exclude-standard"]);
    changed.zip(untracked).map_or(usize::MAX, |(changed, untracked)| {
        impact(changed.lines().chain(untracked.lines()), stage)
    })
}

/// Returns the current commit, unless the working tree differs from it.
pub(super) fn clean_head() -> Option<String> {
    git(&["status", "--porcelain"]).filter(String::is_empty)?;
    git(&["rev-parse", "--short=12", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    output(command("git").args(arguments)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONAL: [Stage; 7] = [
        Stage::Features,
        Stage::Faults,
        Stage::Clients,
        Stage::Connect,
        Stage::Connectors,
        Stage::Kubernetes,
        Stage::Rollouts,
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
        assert_eq!(
            affected("operator/src/run.rs"),
            [Stage::Features, Stage::Kubernetes, Stage::Rollouts]
        );
        assert_eq!(affected("connect/connectors/jms/src/tests.rs"), [Stage::Features]);
        assert_eq!(affected("e2e/tests/kubernetes/main.rs"), [Stage::Kubernetes]);
        assert_eq!(affected("services/console/src/lib.rs"), [Stage::Features, Stage::Kubernetes]);
        assert!(affects("docs/guides/operate/kubernetes.md", Stage::Features));
        assert!(affects("e2e/tests/laptop/examples.rs", Stage::Features));
        assert!(affects("docs/install.md", Stage::Kubernetes));
        // Without Git, as in a source archive, every page affects every stage.
        assert_eq!(affected("CHANGELOG.md").is_empty(), workspace::root().join(".git").exists());
    }

    #[test]
    fn only_the_simulator_and_simulated_code_affect_mutations() {
        for path in ["testing/sim/tests/simulation/cluster.rs", "broker/src/lib.rs"] {
            assert!(affects(path, Stage::Mutations), "{path}");
        }
        assert!(!affects("operator/src/run.rs", Stage::Mutations));
        assert_eq!(affected("testing/sim/src/runner.rs"), []);
    }

    #[test]
    fn the_subject_of_a_stage_outweighs_its_dependencies() {
        let paths = ["broker/storage/src/lib.rs", "connect/src/lib.rs", "connect/src/config.rs"];
        let stages = [Stage::Connect, Stage::Faults, Stage::Console];
        assert_eq!(stages.map(|stage| impact(paths.into_iter(), stage)), [21, 10, 3]);
    }

    #[test]
    fn an_unknown_revision_affects_every_stage() {
        assert_eq!(impact_since(Stage::Faults, Some("no-such-revision")), usize::MAX);
    }
}
