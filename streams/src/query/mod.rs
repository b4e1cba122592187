//! Interactive queries: reading an app's stores at any of its workers.
//!
//! A query reads a snapshot of the local database off the worker thread. The database holds only
//! committed state and its input positions, so queries neither wait for tasks nor see data that a
//! crash could roll back.
//!
//! * `declared`: which stores may be queried; `request`, `answer`, `error`: the API in Rust;
//!   `http`: the same over HTTP.
//! * `route`: partition selection and routing; `owners`: the group's assignment; `peer`: remote
//!   reads.
//! * `local`: locally queryable stores; `read`: a lookup in one store.
//! * `lookup`, `page`: the serialized queries and rows that workers exchange.

mod answer;
mod error;
mod http;
mod local;
mod lookup;
mod owners;
mod page;
mod peer;
mod read;
mod request;
mod route;

pub use crate::topology::queryable::NotQueryable;
pub use answer::{Answer, AnswerRow, InputPosition};
pub use error::QueryError;
pub use http::{ListenError, QueryListener};
pub(crate) use local::{LocalStores, OpenStore};
pub use page::Cursor;
pub(crate) use peer::Peers;
pub use request::Query;
pub(crate) use route::Queries;

use std::time::Duration;

/// Default row limit of a query.
pub const DEFAULT_ROWS: usize = 100;
/// Maximum row limit of a query.
pub const MAX_ROWS: usize = 10_000;
/// A page ends once its keys and values reach this size.
const MAX_BYTES: usize = 1024 * 1024;
/// Maximum concurrent queries per worker. Additional ones are rejected.
const MAX_QUERIES: usize = 64;
/// Maximum concurrent multi-row queries, each of which holds a page per peer. Additional ones wait.
const MAX_SCANS: usize = 8;
/// Maximum concurrent reader threads.
const MAX_READERS: usize = 4;
const TIMEOUT: Duration = Duration::from_secs(5);
