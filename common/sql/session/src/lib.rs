//! Runs a user's SQL statements against a cluster.
//!
//! `vltava sql`, the PostgreSQL endpoint and the console each create one [`Engine`], and a
//! [`Session`] for each user or connection.
//!
//! ```text
//! text ─ split ─► Statement ─ Session ─┬─► settings, transaction, declarations
//!                                      └─► Job, on a thread of the engine ─► Rows
//!                                           ├─ catalog: the relation of each topic
//!                                           └─ sql (plan, execute) ─ sql-scan ─ brokers
//! ```
//!
//! # Invariants
//!
//! - Every request to a broker or a registry uses the credentials of the session's [`Login`].
//! - The catalog has a topic only after a broker has let the user describe it.
//! - Work that can wait or take long runs only on the engine's threads, and holds one of its user's
//!   slots. See `inline` for the rest.
//! - [`Rows`] ends without an error only if the result is complete.
//! - No statement changes the cluster.

#![doc(hidden)]

mod admission;
mod app_sql;
mod canceller;
mod catalog;
mod command;
mod declaration;
mod definitions;
mod engine;
mod inline;
mod job;
mod limits;
mod listing;
mod rows;
mod session;
mod settings;
mod statement;
mod subscription;
mod topics;
mod transaction;

pub use canceller::Canceller;
pub use definitions::Definitions;
pub use engine::Engine;
pub use limits::Limits;
pub use rows::Rows;
pub use session::{Description, Login, Outcome, Session};
pub use sql::{Parameter, Relation};
pub use sql_codec::Registry;
pub use sql_expr::quote;
pub use sql_scan::{Mask, Progress};
pub use sql_system::{DATABASE, RelationInfo, RelationKind, SERVER_VERSION};
pub use statement::{Statement, is_complete, split};
pub use transaction::Transaction;
