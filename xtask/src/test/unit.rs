//! The unit, integration and documentation tests of the crates, which two stages share.

use anyhow::Result;

use crate::binary::FULL;
use crate::harness;
use crate::process::{cargo, run};
use crate::workspace::{self, Package};

/// The packages whose tests depend on the features of the binary. Both stages test them.
const FEATURE_DEPENDENT: [&str; 3] = ["transport", "vltava", "vltava-console"];
/// Has no tests, and keeps the features of the libraries the same in both stages.
const UNIFICATION: &str = "feature-unification";

/// Returns the Cargo arguments that select the default binary's packages and the test tools.
pub(super) fn basic_selection() -> Result<Vec<String>> {
    select(|package| !package.is_optional())
}

/// Returns the Cargo arguments that select the optional components, and the binary with all of them.
fn features_selection() -> Result<Vec<String>> {
    let mut selection = select(|package| {
        let name = package.name.as_str();
        package.is_optional() || FEATURE_DEPENDENT.contains(&name) || name == UNIFICATION
    })?;
    selection.push(FULL.to_owned());
    Ok(selection)
}

fn select(is_selected: impl Fn(&Package) -> bool) -> Result<Vec<String>> {
    let mut selection = vec!["--workspace".to_owned()];
    for package in workspace::packages(&workspace::root())? {
        if !is_selected(&package) {
            selection.push(format!("--exclude={}", package.name));
        }
    }
    Ok(selection)
}

pub(super) fn run_basic() -> Result<()> {
    run_tests(&basic_selection()?)
}

pub(super) fn run_features() -> Result<()> {
    run_tests(&features_selection()?)
}

fn run_tests(selection: &[String]) -> Result<()> {
    harness::run_concurrently(harness::compile(selection)?).and(doctests(selection))
}

/// Selects doctests by their names, which end in `(line N)`. Cargo's `--doc` would also build and
/// scan the libraries that have `doctest = false`.
fn doctests(selection: &[String]) -> Result<()> {
    let test = ["test", "--locked", "--no-fail-fast", "--quiet"];
    run(cargo().args(test).args(selection).args(["--", "(line"]))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::process::output;

    /// Selects the dependencies of `cargo run`, which ignores dev-dependencies.
    const WITHOUT_TESTS: &str = "--edges=normal,build";

    /// Returns each library of a build as its name and version, and its features.
    fn libraries(selection: &[String]) -> Result<BTreeSet<(String, String)>> {
        let tree = ["tree", "--locked", "--prefix=none", "--color=never", "--format={p}|{f}"];
        let tree = output(cargo().args(tree).args(selection))?;
        let lines = tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|'));
        Ok(lines.map(|(package, features)| (package.to_owned(), features.to_owned())).collect())
    }

    /// Returns the libraries that the tests of `selection` need with other features than `built`.
    fn rebuilt(built: &[String], selection: &[String]) -> Result<Vec<(String, String)>> {
        let built = libraries(built)?;
        let mut rebuilt: Vec<_> = libraries(selection)?.difference(&built).cloned().collect();
        rebuilt.retain(|(package, _)| built.iter().any(|(other, _)| other == package));
        Ok(rebuilt)
    }

    #[test]
    fn basic_tier_reuses_the_libraries_of_the_default_binary() -> Result<()> {
        let rebuilt = rebuilt(&[WITHOUT_TESTS.to_owned()], &basic_selection()?)?;
        assert!(rebuilt.is_empty(), "enable the features in testing/unification: {rebuilt:#?}");
        Ok(())
    }

    #[test]
    fn optional_components_reuse_the_libraries_of_the_full_binary() -> Result<()> {
        let built = [WITHOUT_TESTS.to_owned(), FULL.to_owned()];
        let rebuilt = rebuilt(&built, &features_selection()?)?;
        assert!(rebuilt.is_empty(), "enable the features in testing/unification: {rebuilt:#?}");
        Ok(())
    }

    #[test]
    fn basic_tier_tests_every_package_of_the_default_binary() -> Result<()> {
        let binary = libraries(&[WITHOUT_TESTS.to_owned(), "--package=vltava".to_owned()])?;
        let mut omitted = workspace::packages(&workspace::root())?;
        omitted.retain(|package| {
            let prefix = format!("{} v", package.name);
            package.is_optional() && binary.iter().any(|(name, _)| name.starts_with(&prefix))
        });
        assert!(omitted.is_empty(), "{omitted:#?}");
        Ok(())
    }
}
