//! PostgreSQL's system catalog: `pg_catalog` and `information_schema`.
//!
//! Clients discover tables by querying the catalog, and the text of those queries changes between
//! their versions. So the catalog consists of ordinary relations with the columns of PostgreSQL 15,
//! and the planner and the executor run the queries. This crate has no I/O: a [`Server`] describes
//! the session and its topics.
//!
//! # How topics appear
//!
//! - Each source, table and view is an ordinary table in the schema `public`, because many tools
//!   list nothing else. Its comment states which of the three it is.
//! - A primary key is a constraint with a unique index.
//! - The user is the only role. It owns every object, and may only read.
//! - Kinds of objects that do not exist here, such as triggers, have empty tables.
//!
//! # Invariants
//!
//! - The catalog shows no topic but those of [`Server::relations`], which it calls at most once for
//!   a statement, and only if the statement needs them.
//! - The OID of a relation derives from its name, so all connections and replicas agree on it.

#![doc(hidden)]

mod catalog;
mod classes;
mod functions;
mod server;
mod snapshot;
mod tables;
mod types;

pub use catalog::SystemCatalog;
pub use server::{RelationInfo, RelationKind, Server};
pub use sql_expr::environment::DATABASE;

/// The version of PostgreSQL whose catalog this is. Clients choose their queries by it.
pub const SERVER_VERSION: &str = "15.0";
