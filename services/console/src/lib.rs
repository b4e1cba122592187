//! The web console: server-rendered pages for a Kafka cluster and the pipeline around it.
//!
//! The console is an ordinary client of Kafka and of the HTTP APIs of Connect, the schema registry
//! and Streams apps. It must not depend on their implementations. Start at [`Console`].
//!
//! Each section is a module with its routes, data access and templates, listed in `SECTIONS`. Every
//! request passes `guard`, which gives the handler a `Context` and renders its `Error`. `ui` has the
//! layout and the shared components.
//!
//! # Invariants
//!
//! * Upstream requests use the credentials of the user's session, and only that session caches
//!   their results.
//! * Upstream addresses come from configuration, never from a request.
//! * GET changes nothing. Other methods need the CSRF token. They are rejected in read-only mode,
//!   except for SQL queries, which change nothing either.
//! * A handler that made a change returns `Context::redirect_with_notice`, for the audit log.
//! * Paths in handlers and templates omit the sub-path of the [`PublicUrl`].
//! * Templates escape every value, and pages contain no inline script or style.
//! * The console contacts the cluster only to serve a request.
//! * A page trusts metadata only after `monitor` has probed each broker.
//! * A record's secrets are masked before it is decoded, measured, searched or queried.
//! * The text of a SQL query is never logged, and never part of a request's URL.
//! * With single sign-on, the brokers validate each user's token. The console has no identity, and
//!   stores nothing for a login in progress.
//! * Only a verified login adds or evicts a session.

mod apps;
mod audit;
mod auth;
mod backups;
mod brokers;
mod browser_request;
mod config;
mod connectors;
mod context;
mod dead_letters;
mod error;
mod groups;
mod guard;
mod monitor;
mod paging;
mod params;
mod pipeline;
mod public_url;
mod records;
mod resources;
mod schemas;
mod sender;
mod server;
#[cfg_attr(not(feature = "sql"), path = "no_sql.rs")]
mod sql;
mod topics;
mod ui;
mod upstream;
mod users;

pub use auth::{OidcConfig, ProxyConfig, SingleSignOn};
pub use config::{ConsoleConfig, StartError};
pub use ipnet::IpNet;
pub use public_url::{InvalidPublicUrl, PublicUrl};
pub use records::filter::{CompileFilter, Filter, FilterError, FilterInput, FilterValue};
pub use resources::{Resource, Resources};
pub use server::Console;
pub use url::Url;

use context::Context;
use error::{Error, Result};
use params::Params;
use ui::files::{File, files};

/// A part of the console.
struct Section {
    routes: fn() -> axum::Router,
    /// Templates (`.html`), and assets that a template loads with `asset(name)`.
    files: &'static [File],
}

static SECTIONS: [Section; 14] = [
    ui::SECTION,
    auth::SECTION,
    pipeline::SECTION,
    topics::SECTION,
    records::SECTION,
    sql::SECTION,
    groups::SECTION,
    connectors::SECTION,
    apps::SECTION,
    dead_letters::SECTION,
    schemas::SECTION,
    brokers::SECTION,
    backups::SECTION,
    users::SECTION,
];
