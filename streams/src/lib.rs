//! Stream processing: Kafka Streams' DSL, its runtime, and apps declared in YAML.
//!
//! It knows the client and the protocol; it must not know Kubernetes, or how YAML files are found and watched.
//!
//! * [`StreamsBuilder`], [`KStream`], [`KTable`] (`dsl`): topologies in Rust.
//! * [`app`]: topologies declared in a `StreamsApp`, with expressions in CEL ([`cel`]), checked before they start.
//! * [`Topology`] (`topology`): what both compile to. [`Processor`] is the interface of its steps.
//! * [`TestDriver`]: runs a topology in a test, without a broker.
//! * [`Worker`] (`runtime`): runs a topology against a cluster, as one of the app's workers.
//! * [`program`]: the `main` of a program that is such a worker.
//! * [`query`]: reading an app's stores at any of its workers, in Rust and over HTTP.
//! * [`Task`] (`task`): one subtopology for one partition; free of I/O but for its state ([`StateStore`], `store`).
//!
//! # What is guaranteed
//!
//! Under either [`Guarantee`], state and the input positions it includes are written in one batch, locally and in the changelog, and a
//! task goes on from the positions of its *state*. So a crash (`kill -9`, a lost volume) neither wipes a store nor counts a record of an
//! input partition twice. A worker that has lost its partitions without knowing (its process was stopped for a while) cannot spoil the
//! state: what it still writes to a changelog does not count, and it notices that others have written there.
//!
//! [`Guarantee::ExactlyOnceV2`] commits results, repartition records, dead letters, changelogs and the group's offsets in one transaction
//! for each worker; the local store is written after it. Readers of committed records see each result once, whatever the topology.
//!
//! [`Guarantee::AtLeastOnce`] needs no transaction: output is acknowledged before the positions that include it are written anywhere, and
//! what came after the last commit is written again after a crash. A task is *repeatable* if it then makes the same output: it reads one
//! partition and no global table, and has no timer on the wall clock (nor any timer, if it has no store). Its records in repartition
//! topics carry what they descend from, and readers with a store leave out what was sent twice. So where all tasks are repeatable, all
//! state is exact, and results in the user's topics are repeated in the same order and with the same values. This takes steps that are
//! functions of the record and the state: choose transactions for those that read a clock or draw random numbers. Choose them also to rule
//! out that a changelog is compacted between a crash and its repair, which can leave wrong rows in it.
//!
//! Where no guarantee is chosen, a worker uses transactions if the app has state or a task that is not repeatable. For state alone it does
//! without them while the brokers have none, or a worker of release 0.1 is in the group ([`WorkerHandle::guarantee`]). [`ErrorHandlers`] say
//! what becomes of a record that fails.
//!
//! Because positions live with the state, resetting the group's offsets does not process input again: a [`Reset`] does.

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
