//! Runs the `sql` of a `StreamsApp` in the tasks of the Streams runtime.
//!
//! ```text
//! text ─ sql ─► Program ─ sql-incremental ─► Dataflow ─ graph ─► BatchGraph ─ streams ─► Topology
//! ```
//!
//! Pass [`Sql`] to `streams::app::Environment::with_sql`. The functions of `streams::app` then
//! compile, check, test and compare SQL apps like any others.
//!
//! * `compile`: plans the statements; `app`: the result, which all tasks share.
//! * `graph`: describes the dataflow to the runtime.
//! * `processor`: runs the fragments of one task; `storage`, `outputs`: their access to the
//!   runtime; `failed_row`: the value of a dead letter.
//! * `idle`: advances the watermark of an idle source; `stalls`: warns about one that stays behind.
//! * `formats`: makes the runtime fetch the schemas that `sql-codec` needs.
//! * [`relations()`]: describes the topics of an app to queries.
//!
//! # Invariants
//!
//! - Each node of the dataflow is the step with the same index, and each store keeps its index.
//! - A fragment is a subtopology, except that fragments which read the same topic share one.
//! - A sink's fingerprint also covers the encoding of its records, so that renaming a column of an
//!   updating view rewrites its topic.

#![doc(hidden)]

mod app;
mod compile;
mod failed_row;
mod formats;
mod graph;
mod idle;
mod outputs;
mod processor;
mod relations;
mod stalls;
mod storage;

pub use compile::Sql;
pub use relations::{AppRelations, relations};
pub use sql_codec::{Registry, RegistryCatalog};
