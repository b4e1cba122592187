//! Prints the reference page of a `StreamsApp`'s operations; `cargo xtask generate` writes it to
//! `docs/reference/streams.md`.

use std::io::Write;

fn main() -> std::io::Result<()> {
    std::io::stdout().write_all(streams::app::reference_page().as_bytes())
}
