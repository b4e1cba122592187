//! Stream processing: Kafka Streams' DSL, its runtime, and apps declared in YAML.
//!
//! This crate builds on the client and protocol crates. It must not depend on Kubernetes or on how
//! YAML files are found and watched.
//!
//! * [`StreamsBuilder`], [`KStream`], [`KTable`] (`dsl`): topologies in Rust.
//! * [`app`]: topologies declared in a `StreamsApp`, with expressions in CEL ([`cel`]), checked
//!   before they start.
//! * [`Topology`] (`topology`): the compiled form of both. Its steps implement [`Processor`].
//! * [`TestDriver`]: runs a topology in a test, without a broker.
//! * [`Worker`] (`runtime`): runs a topology against a cluster, as one of the app's workers.
//! * [`program`]: the `main` of a program that is such a worker.
//! * [`lookup`]: requests to HTTP services and databases.
//! * [`query`]: reading an app's stores at any of its workers, in Rust and over HTTP.
//! * [`Task`] (`task`): one subtopology for one partition. Its only I/O is to its state
//!   ([`StateStore`], `store`).
//! * `batch`: the interface through which another engine, such as the one for SQL, executes tasks.
//!
//! # Examples
//!
//! A worker that counts words. Pass the same topology to a [`TestDriver`] to test it.
//!
//! ```no_run
//! # fn main() -> Result<std::process::ExitCode, Box<dyn std::error::Error>> {
//! let builder = streams::StreamsBuilder::new();
//! builder
//!     .stream::<Option<String>, String>("lines")
//!     .flat_map_values(|line: String| line.split(' ').map(str::to_owned).collect::<Vec<_>>())
//!     .group_by("by-word", |_key, word: String| (word.clone(), word))
//!     .count("counts")
//!     .to_stream()
//!     .to("word-counts");
//! Ok(streams::program::main("word-count", builder.build()?))
//! # }
//! ```
//!
//! # Guarantees
//!
//! Under either [`Guarantee`], state and its input positions are written in one batch, locally and
//! to the changelog, and a task never applies a record that its state includes. A crash (`kill -9`, a
//! lost volume) therefore neither wipes a store nor counts an input record twice. A zombie worker
//! that lost its partitions while paused cannot corrupt the state: its changelog writes are
//! ignored, and it detects the other writers.
//!
//! [`Guarantee::ExactlyOnceV2`] commits results, repartition records, dead letters, changelogs and
//! the group's offsets in one transaction for each worker; the local store is written after it.
//! Readers of committed records see each result once, whatever the topology.
//!
//! [`Guarantee::AtLeastOnce`] uses transactions only for changelogs, and only if they are
//! available. Output is acknowledged before its input
//! positions are stored, and output since the last commit is rewritten after a crash. A task is
//! *repeatable* if it then produces the same output: it reads one partition and no global table,
//! and has no wall-clock timer (or no timer at all, if it is stateless). Its repartition records
//! carry their origin, which stateful readers use to drop duplicates. If all tasks are repeatable,
//! all state is exact, and results in user topics are repeated with the same order and values. This
//! requires deterministic steps, so use transactions if a step reads a clock or uses random
//! numbers. A task that merges a repartition topic by watermark keeps exact state, but may repeat
//! its results in another order.
//!
//! By default, a worker uses transactions if the app has state or a non-repeatable task. If state
//! is the only reason, it runs without them while the brokers do not support them or a 0.1 worker
//! is in the group ([`WorkerHandle::guarantee`]). [`ErrorHandlers`] determine how failed records
//! are handled.
//!
//! A task resumes from the group's offsets, including after an edit or an offset reset, and keeps
//! its state. A [`Reset`] also clears the state.
//!
//! # Invariants
//!
//! ## Positions and commits
//!
//! - The group's committed offset is the authority for a task's position, and `task::position`
//!   alone decides it. The copy in the state applies only if the offset is missing, or if the
//!   offset's metadata shows that the group or the changelog lacks a commit.
//! - Only a reset or a rebuild moves a position.
//! - A local store never contains data that its changelog may lack. `task::committer` has the order
//!   of the writes.
//! - Everything that a processor's decisions depend on, including stream time, is committed with
//!   the state, so a restart does not change results.
//! - A watermark is committed with the input that advanced it. The offset of a reordered partition
//!   never passes an unprocessed record.
//! - Queries read only committed state.
//!
//! ## Drops and data problems
//!
//! - A step that drops a record counts it under a [`DropReason`]. The totals of dropped, failed and
//!   duplicate records are sums of these counts.
//! - Whatever may have made results wrong is a [`DataProblem`]. It is committed in the metadata of
//!   an input's offset (`runtime::ledger`), so it lasts as long as that offset.
//!
//! ## Optimizations
//!
//! - The row cache never affects results. It defers serializing a value only if that cannot fail
//!   and the value reads back unchanged. It skips the local store only for rows that are certainly
//!   absent.
//! - By default, the record cache merges only updates that cannot change a final result: the input
//!   of built-in aggregates that are read as tables (`topology::cached`). Topics and their formats
//!   do not depend on this cache.
//! - A JSON source validates the whole record, but builds only the fields that steps read
//!   (`topology::projection`). Such a value is never stored or serialized: a sink writes its input
//!   text.
//!
//! ## Keys and joins
//!
//! - An input is rerouted (`partitioning`) if and only if its `.keys-repartition` topic exists.
//!   Rerouting keeps task ids and never moves state. A transaction checks for new routes before it
//!   commits.
//! - State that began empty includes no misplaced key, and the metadata of its offsets records
//!   that. Only state without this mark may rest on another partitioner.
//! - A task reports a late initial load, or a misplaced record that its results may have missed,
//!   when it commits that record (`task::audit`).
//! - A join of delayed windowed tables removes a window only after every upstream step has closed
//!   it.
//!
//! ## Edits and expressions
//!
//! - A declared app's worker validates its `manifest` before it processes anything.
//! - A rebuild is stored in the manifest, by compare and set, before any state is deleted. It
//!   deletes topics by id, and ignores offsets that lack the id of the rebuild.
//! - A function's result depends only on its arguments, and its body is part of the logic hash of
//!   each step that calls it.
//! - Inferred result types determine schemas, never the formats of state.
//!
//! ## State
//!
//! - State that may have missed a tombstone is rebuilt. State that cannot be rebuilt is an error.
//! - Local state belongs to its changelog by topic id. It repairs a changelog that lost records,
//!   and is cleared if the id differs, so a reset need not access any volume.
//! - A task's state is open in one place at a time: the loop, a restoration or a standby. A
//!   checkpoint written by the last two can be between commits, so it is never processed or
//!   queried.
//! - A restoration reads committed records up to the high watermark, so it waits for the previous
//!   owner's open transaction.
//! - A row has the same key in the store and the changelog, and expires by a logged deletion, never
//!   by the brokers' retention.
//! - Codecs never wait: schemas are fetched before a task receives the record. Stores and
//!   repartition topics never need a registry, except for the values of a rerouted input.
//! - A spec serializes exactly as it was read, because the operator restarts workers when that text
//!   changes.

pub mod app;
#[doc(hidden)]
pub mod batch;
pub mod cel;
mod compiler;
mod datum;
mod driver;
pub mod dsl;
mod format;
mod json;
pub mod lookup;
mod manifest;
mod operators;
mod partitioning;
mod platform;
mod process_error;
mod processor;
pub mod program;
pub mod query;
mod raw_record;
pub mod record;
mod reset;
mod runtime;
mod serdes;
mod state;
mod store;
mod task;
pub mod topology;
mod types;
mod value;
mod watermark;
mod window;

pub use datum::Datum;
pub use driver::{DriverError, TestDriver};
pub use dsl::{KGroupedStream, KGroupedTable, KStream, KTable, StreamsBuilder};
pub use format::{Codec, Fetch, Format, FormatError, Purpose};
pub use health::data_problem::{DataProblem, DataProblems};
pub use operators::{
    BranchedKStream, BufferLimits, CalendarUnit, CogroupedKStream, EmitStrategy, FixedWindows,
    GlobalKTable, JoinError, JoinWindows, MAX_WINDOWS_PER_RECORD, SessionWindows, SlidingWindows,
    TimeWindows, UnlimitedWindows, WhenFull, WindowError, WindowedKStream, Windows,
};
pub use process_error::ProcessError;
pub use processor::{Clock, Context, DropCount, DropReason, JoinCounts, Processor, Timer};
pub use raw_record::{Input, ORIGIN_HEADER, Output};
pub use reset::{Reset, ResetError};
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use runtime::simulation;
pub use runtime::{
    EditPreview, InputStatus, PartitionsError, StandbyStatus, StartError, Stopped, TaskStatus,
    Worker, WorkerConfig, WorkerHandle, WorkerState, WorkerStatus,
};
pub use serdes::{Serde, SerdeError};
pub use state::{
    KeyValueStore, Row, Rows, SessionStore, Variable, VersionPut, VersionedStore, WindowStore,
};
pub use store::{
    COMMIT_HEADER, FjallStores, KeyRange, MemoryStores, RestoredRows, StateEngine, StateStore,
    StoreError, Write,
};
pub use task::{Failure, RecordCounts, Task, TaskCounters};
pub use topology::{ErrorHandler, ErrorHandlers, GroupProtocol, Guarantee, InitialLoad, Topology};
pub use types::Type;
pub use value::{LogicalType, Map, Value};
pub use window::{Window, Windowed};
