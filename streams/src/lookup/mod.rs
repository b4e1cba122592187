//! Lookups in HTTP services and databases.
//!
//! A processor never waits for a server. The worker fetches a record's responses before the task
//! processes it, as it does with schemas:
//!
//! 1. The record moves from its input queue to `staged`, where it still counts as unprocessed.
//! 2. A *preview* (`task::preview`) runs it through a copy of the steps above the lookups, and
//!    collects its requests in `responses`. Those steps are stateless, because the compiler puts a
//!    repartition topic between a stateful step and a lookup.
//! 3. Each step's `client` answers from its `cache`, or calls its `backend` in the background.
//!    Steps 2 and 3 repeat for a lookup that depends on another.
//! 4. The task processes the first staged record once all its responses have arrived.
//!
//! Order, commits and watermarks are therefore those of an app that is only lagging, and lookups
//! have no state. A request can be sent more than once.
//!
//! This crate has no database drivers. A program supplies a [`SqlDriver`] with
//! [`crate::app::with_sql_driver`].

mod backend;
mod cache;
mod client;
mod definition;
mod http;
mod responses;
mod staged;
mod url;

pub use backend::{Backend, LookupError, SqlDriver, SqlUse, decimal};
pub(crate) use client::{Client, Counters};
pub(crate) use definition::{Definition, Endpoint, Policy, SetupError};
pub(crate) use http::{BODY, HttpEndpoint};
pub(crate) use responses::{Declared, Responses};
pub(crate) use staged::{Retry, Staged, StagedRecord, Usage};
