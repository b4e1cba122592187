//! The operators of the DSL, one file each.
//!
//! # Adding an operator
//!
//! 1. `spec/src/operations/<name>.rs`: a struct with its fields in YAML. Its documentation is what
//!    `kubectl explain` and the reference page show. Add it to the list in
//!    `spec/src/operations/mod.rs`.
//! 2. `<name>.rs` in this directory, with
//!    * its [`crate::Processor`] (for one without state, a closure given to `processor::supply`);
//!    * its methods of the Rust DSL, in an `impl KStream` block or the like;
//!    * `impl Operator for <the struct>` ([`crate::compiler::Operator`]): `EXAMPLE`, a small app
//!      with a test, and `compile`, which maps the input [`crate::compiler::Flow`] to the output.
//!      [`crate::compiler::StepCompiler`] compiles expressions, resolves sources, tables and
//!      pipelines by name, and reports errors;
//!    * its tests, with the helpers of `testing`.
//! 3. `cargo xtask generate`, for the custom resource's definition and the reference page.
//!
//! Every listed operation needs an `Operator` for the crate to compile, and a test runs every
//! `EXAMPLE`.
//!
//! Declare additional CEL variables, such as `left`, with `Scope::with_variable` and pass them to
//! `Expression::eval_with`. A new kind of grouping only needs to implement
//! [`crate::compiler::Groups`] to support `count`, `aggregate` and `reduce`.

mod aggregate;
mod cogroup;
mod count;
mod deadlines;
mod deduplicate;
#[cfg(test)]
mod failure_tests;
mod filter;
mod filter_not;
mod flat_map;
mod flat_map_values;
mod foreach;
mod global_join;
mod group_by;
mod group_by_key;
mod groups;
mod join;
mod map;
mod map_values;
mod materialize;
mod merge;
mod partitioner;
mod parts;
mod peek;
mod print;
mod process;
mod reduce;
mod repartition;
mod select_key;
mod split;
mod summarize;
mod suppress;
#[cfg(test)]
pub(crate) mod testing;
mod time_queue;
mod timer;
mod to;
mod to_stream;
mod to_table;
mod top_n;
mod windows;

pub use cogroup::CogroupedKStream;
pub use global_join::GlobalKTable;
use groups::{StreamGroups, TableGroups};
pub use join::{JoinError, JoinWindows};
pub(crate) use materialize::millis;
pub use split::BranchedKStream;
pub use suppress::{BufferLimits, WhenFull};
pub(crate) use to::write_routed;
pub(crate) use windows::WindowedGroups;
pub use windows::{
    EmitStrategy, FixedWindows, MAX_WINDOWS_PER_RECORD, SessionWindows, SlidingWindows,
    TimeWindows, UnlimitedWindows, WindowError, WindowedKStream, Windows,
};
