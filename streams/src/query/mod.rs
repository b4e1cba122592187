//! Interactive queries: reading an app's stores at any of its workers.
//!
//! A query reads a snapshot of the local database on a thread that is not the worker's. That database has committed state only,
//! together with the input positions that it includes, so a query neither waits for a task nor sees what a crash takes back.
//!
//! * `declared`: which stores may be queried; `request`, `answer`, `error`: the API in Rust; `http`: the same over HTTP.
//! * `route`: which partitions a query reads, and who has them; `owners`: what the group says of that; `peer`: reading at another worker.
//! * `local`: the stores that this worker may answer from; `read`: one lookup in one of them.
//! * `lookup`, `page`: a query and its rows in bytes, as workers exchange them.

mod answer;
mod declared;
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

pub use answer::{Answer, AnswerRow, InputPosition};
pub use declared::NotQueryable;
pub(crate) use declared::Queryable;
pub use error::QueryError;
pub use http::{ListenError, QueryListener};
pub(crate) use local::{LocalStores, OpenStore};
pub use page::Cursor;
pub(crate) use peer::Peers;
pub use request::Query;
pub(crate) use route::Queries;

use std::time::Duration;

/// Rows of an answer, unless the query has a limit.
pub const DEFAULT_ROWS: usize = 100;
/// The highest limit of a query.
pub const MAX_ROWS: usize = 10_000;
/// An answer ends with the row at which its keys and values have this many bytes.
const MAX_BYTES: usize = 1024 * 1024;
/// Queries that a worker carries out at once; it refuses more.
const MAX_QUERIES: usize = 64;
/// Of those, the queries that may return several rows; more wait. Each holds a page from every worker that it asks.
const MAX_SCANS: usize = 8;
/// Threads that read a worker's stores at once.
const MAX_READERS: usize = 4;
/// Longest time of a query.
const TIMEOUT: Duration = Duration::from_secs(5);
