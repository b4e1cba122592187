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
//! * [`query`]: reading an app's stores at any of its workers, in Rust and over HTTP.
//! * [`Task`] (`task`): one subtopology for one partition. Its only I/O is to its state
//!   ([`StateStore`], `store`).
//!
//! # Guarantees
//!
//! Under either [`Guarantee`], state and its input positions are written in one batch, locally and
//! to the changelog, and a task resumes from the positions in its *state*. A crash (`kill -9`, a
//! lost volume) therefore neither wipes a store nor counts an input record twice. A zombie worker
//! that lost its partitions while paused cannot corrupt the state: its changelog writes are
//! ignored, and it detects the other writers.
//!
//! [`Guarantee::ExactlyOnceV2`] commits results, repartition records, dead letters, changelogs and
//! the group's offsets in one transaction for each worker; the local store is written after it.
//! Readers of committed records see each result once, whatever the topology.
//!
//! [`Guarantee::AtLeastOnce`] uses no transactions. Output is acknowledged before its input
//! positions are stored, and output since the last commit is rewritten after a crash. A task is
//! *repeatable* if it then produces the same output: it reads one partition and no global table,
//! and has no wall-clock timer (or no timer at all, if it is stateless). Its repartition records
//! carry their origin, which stateful readers use to drop duplicates. If all tasks are repeatable,
//! all state is exact, and results in user topics are repeated with the same order and values. This
//! requires deterministic steps, so use transactions if a step reads a clock or uses random
//! numbers. Transactions also prevent the incorrect rows that can remain if a changelog is
//! compacted between a crash and its repair.
//!
//! By default, a worker uses transactions if the app has state or a non-repeatable task. If state
//! is the only reason, it runs without them while the brokers do not support them or a 0.1 worker
//! is in the group ([`WorkerHandle::guarantee`]). [`ErrorHandlers`] determine how failed records
//! are handled.
//!
//! Positions are stored with the state, so resetting the group's offsets does not reprocess input.
//! Use a [`Reset`] instead.

pub mod app;
pub mod cel;
#[deprecated(since = "0.2.0", note = "use the types in `streams::app::spec`")]
mod compat;
mod driver;
pub mod dsl;
mod format;
mod json;
mod operators;
mod processor;
pub mod program;
pub mod query;
pub mod record;
mod reset;
mod runtime;
mod serdes;
mod store;
mod task;
pub mod topology;
mod types;
mod value;
mod window;

pub use driver::{DriverError, TestDriver};
pub use dsl::{Datum, KGroupedStream, KGroupedTable, KStream, KTable, StreamsBuilder};
pub use format::{Codec, Fetch, Format, FormatError, Purpose};
pub use operators::{
    BranchedKStream, BufferLimits, CogroupedKStream, EmitStrategy, FixedWindows, GlobalKTable,
    JoinError, JoinWindows, MAX_WINDOWS_PER_RECORD, SessionWindows, SlidingWindows, TimeWindows,
    UnlimitedWindows, WhenFull, WindowError, WindowedKStream, Windows,
};
pub use processor::{
    Context, KeyValueStore, ProcessError, Processor, Row, Rows, SessionStore, VersionPut,
    VersionedStore, WindowStore,
};
pub use reset::{Reset, ResetError};
pub use runtime::{
    InputStatus, PartitionsError, StandbyStatus, StartError, Stopped, TaskStatus, Worker,
    WorkerConfig, WorkerHandle, WorkerState, WorkerStatus,
};
pub use serdes::{Serde, SerdeError};
pub use store::{
    COMMIT_HEADER, FjallStores, KeyRange, MemoryStores, RestoredRows, StateEngine, StateStore,
    StoreError, Write,
};
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use task::simulation;
pub use task::{Clock, Failure, Input, ORIGIN_HEADER, Output, Task, TaskCounters, Timer, Variable};
pub use topology::{ErrorHandler, ErrorHandlers, GroupProtocol, Guarantee, Topology};
pub use types::Type;
pub use value::{Map, Value};
pub use window::{Window, Windowed};
