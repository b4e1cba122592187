//! Fuzzes SQL's parser, planners and batch executor.
//!
//! The lines of `common/sql/tests/planner/statements.sql` are a good initial corpus.
#![no_main]

use sql_incremental::{Dataflow, Options};
use sql_types::SqlState;

#[path = "../../../common/sql/tests/planner/harness.rs"]
mod harness;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(program) = harness::check(text)
        && let Err(error) = Dataflow::plan(&program, Options::default())
    {
        assert_ne!(error.state(), SqlState::InternalError, "{error}");
    }
});
