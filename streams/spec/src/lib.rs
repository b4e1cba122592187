//! The `spec` of a `StreamsApp`. The custom resource, checker, compiler and reference page are all
//! derived from these types.
//!
//! **Contents.** [`AppSpec`] is the root. It has [`Source`]s and [`Table`]s as inputs,
//! [`Pipeline`]s of [`Step`]s with one [`Operation`] each (see [`operations`]), [`Function`]s and
//! [`AppTest`]s.
//!
//! **Must not depend on** Kubernetes clients, expression evaluation or the runtime.
//!
//! **Invariants**
//! - Every field is documented, for `kubectl explain` and the reference page.
//! - Every struct is `#[non_exhaustive]` and is constructed by deserialization.
//! - Serialization preserves field order and omitted fields, because the operator restarts workers
//!   when the serialized spec changes.

mod app;
mod describe;
mod format;
mod function;
mod input;
pub mod operations;
mod pipeline;
mod processing;
mod step;
mod test;
mod text;

pub use app::{AppSpec, MAX_PARTS};
pub use describe::{Described, Description, Field};
pub use format::{CsvOptions, SchemaRegistry, ValueType};
pub use function::{Function, Parameter};
pub use input::{InitialLoad, Source, Table};
pub use operations::Operation;
pub use pipeline::{Pipeline, Route, Sink, WindowedKeys};
pub use processing::{ErrorHandler, Errors, GroupProtocol, Guarantee, Processing};
pub use step::Step;
pub use test::{AppTest, TestInput, TestLookup, TestOutput};
pub use text::{Cel, Duration, Name, TopicName};
