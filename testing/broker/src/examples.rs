//! Locates the examples that Cargo builds with a test.

use std::path::PathBuf;

/// Returns the executable of the example `name`.
pub fn path(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("locate the test's executable");
    // Cargo does not specify how far below the profile's directory a test is.
    let mut candidates = test.ancestors().map(|dir| dir.join("examples").join(name));
    let path = candidates.find(|path| path.is_file());
    path.unwrap_or_else(|| panic!("the example {name} is not built: run `cargo build --examples`"))
}
