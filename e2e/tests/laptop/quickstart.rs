//! The quick starts work as written.

use anyhow::{Context, Result};
use e2e::kubectl::repository;

#[test]
fn commands_print_the_documented_output() -> Result<()> {
    for page in [
        "install",
        "quickstart/laptop",
        "quickstart/command-line",
        "quickstart/word-count",
        "quickstart/users-per-region",
    ] {
        let text = std::fs::read_to_string(repository(&format!("docs/{page}.md")))?;
        e2e::transcript::run(&text).context(page)?;
    }
    Ok(())
}
