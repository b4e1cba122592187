//! The unit, integration and documentation tests of the crates, which two stages share.

use anyhow::Result;

use crate::binary::{FULL, basic_selection};
use crate::harness::{self, Executable};
use crate::process::{cargo, run};

/// The packages whose tests depend on the features of the binary.
const FEATURE_DEPENDENT: [&str; 2] = ["vltava", "vltava-console"];

/// Tests every crate except the optional connectors.
pub(super) fn run_basic() -> Result<()> {
    let selection = basic_selection()?;
    harness::run_concurrently(harness::compile(&selection)?).and(doctests(&selection))
}

/// Tests the optional connectors, and the binary with all features and with none.
pub(super) fn run_features() -> Result<()> {
    let has_features = |tests: &Executable| FEATURE_DEPENDENT.contains(&&*tests.package.name);
    let selection = [FULL.to_owned()];
    let mut full = harness::compile(&selection)?;
    full.retain(|tests| has_features(tests) || tests.package.is_optional_connector());
    let result = harness::run_concurrently(full).and(doctests(&selection));
    // This replaces the binary that the integration tests start, so it cannot be done earlier.
    let mut default = harness::compile(&[])?;
    default.retain(has_features);
    result.and(harness::run_concurrently(default))
}

/// Selects doctests by their names, which end in `(line N)`. Cargo's `--doc` would also build and
/// scan the libraries that have `doctest = false`.
fn doctests(selection: &[String]) -> Result<()> {
    let test = ["test", "--locked", "--no-fail-fast", "--quiet"];
    run(cargo().args(test).args(selection).args(["--", "(line"]))
}
