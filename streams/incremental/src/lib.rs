//! Incremental execution of SQL views. This crate has no I/O.
//!
//! [`Dataflow::plan`] turns a program into a graph of operators. *Exchanges*, which are repartition
//! topics, cut the graph into [`Fragment`]s. A task of the runtime runs one [`Instance`] of a
//! fragment, and gives it rows, [`Storage`] and [`Outputs`]. [`Driver`] runs all of them in memory.
//!
//! ```text
//! topic ─► filter ─► partial aggregate ─► exchange ═► aggregate ─► sink ─► topic
//!          └──── one task per partition of the topic ┘ └── one task per hash partition ──┘
//! ```
//!
//! Operators exchange [`Batch`]es of weighted rows: +1 inserts a row and −1 retracts it. Time moves
//! only in a *flush*, which precedes every commit. It visits the operators in data flow order. Each
//! emits its net changes and whatever its watermarks or the clock have made due, and then its
//! changed state is encoded.
//!
//! * `plan`: the physical plan, and the planner that each operator's planning function uses.
//! * `operator`: the interface of operators; `operators`: their implementations.
//! * `state`: cached, typed state over ordered bytes; `encoding`: its keys and values.
//! * `exchange`: the format, the writer and the reader of exchanges.
//! * `instance`: schedules the operators of a task.
//!
//! # Invariants
//!
//! - An operator retracts only rows that it has emitted, with identical values. Identical rows take
//!   the same path, so a retraction follows its insertion. Different rows can overtake each other
//!   in an exchange, so a key may have two rows, or none, until all tasks have caught up.
//! - After a watermark `t` for a column, no row with a lower value in it is inserted or retracted.
//!   Such a column is never null. Sources and exchanges drop late rows, so operators see none.
//! - An error in a row's values removes only that row, which becomes a [`Failure`]. Its retraction
//!   fails in the same way. An error that a method returns is fatal to the instance.
//! - After a flush, storage holds everything that later results depend on.
//! - One call of an operator emits about one batch, however many results a row has.

#![doc(hidden)]

mod batch;
mod driver;
mod encoding;
mod exchange;
mod instance;
mod operator;
mod operators;
mod plan;
mod state;

pub use batch::{Batch, Row};
pub use driver::{Driver, DriverOptions, Rejection};
pub use instance::{Instance, Limits, Outputs, RowCounts, Task};
pub use operator::{Cause, Failure, Progress};
pub use plan::{
    Dataflow, Exchange, ExchangeId, Fragment, FragmentId, Node, NodeId, Options, Parallelism,
    Retention, Role, Sink, SinkId, Source, SourceId, Store, Wait,
};
pub use state::{Direction, MemoryStorage, Storage, StoreId};

#[cfg(test)]
mod tests;
