//! MySQL and MariaDB: the binary log in row format. Its events describe their tables, so no history
//! of schemas is kept.
//!
//! * `session`, `unlogged`: connections and required server settings.
//! * `start`, `xa`: the binlog position of a snapshot; `snapshot`, `catalog`: its rows and columns.
//! * `binlog`: the event stream; `events`, `statement`, `table_map`, `cells`, `jsonb`: event
//!   parsing.
//! * `field`, `charset`: shared types and values; `versioned`: unsupported tables.

mod binlog;
mod catalog;
mod cells;
mod charset;
mod events;
mod field;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod jsonb;
mod session;
mod snapshot;
mod start;
mod statement;
mod table_map;
mod unlogged;
mod versioned;
mod xa;

use connect_api::config::{ConfigKey, ConfigProblem, ConfigType, Importance, Validator};
use connect_api::{Schema, SchemaBuilder, Value};
use connect_databases::keys::{Values, text};
use connect_databases::tls::TlsMode;

use self::session::Session;
use crate::error::Failure;
use crate::output::Output;
use crate::position::Place;
use crate::settings::{Settings, SnapshotMode};

const SERVER_ID: &str = "database.server.id";
const TLS: &str = "database.ssl.mode";
const UNSIGNED: &str = "bigint.unsigned.handling.mode";

pub(crate) fn keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::required(SERVER_ID, ConfigType::Long)
            .doc(
                Importance::High,
                "The connector's server id as a replica. It must be unique among the server's \
             replicas and connectors.",
            )
            .check(Validator::Range { min: Some(1), max: Some(u32::MAX.into()) }),
        text(
            TLS,
            "preferred",
            "`disabled`, `preferred`, `required`, `verify_ca` or `verify_identity`, or MariaDB's words for them. Differs: `verify_ca` checks the host's name too.",
        ),
        text(
            UNSIGNED,
            "long",
            "`long`, with which values from 2^63 on are negative, or `precise`.",
        ),
    ]
}

#[derive(Debug)]
pub(crate) struct Options {
    replica_id: u32,
    unsigned_as_decimal: bool,
}

impl Options {
    pub(crate) fn new(values: &Values) -> Result<Options, ConfigProblem> {
        if values.text(crate::keys::TIMES).is_some_and(|mode| mode.eq_ignore_ascii_case("adaptive"))
        {
            return Err(ConfigProblem::invalid(
                crate::keys::TIMES,
                "a TIME may not fit adaptive; use adaptive_time_microseconds",
            ));
        }
        Ok(Options {
            replica_id: values.count(SERVER_ID) as u32,
            unsigned_as_decimal: values.choice(UNSIGNED, &[("long", false), ("precise", true)])?,
        })
    }
}

pub(crate) fn tls_mode(values: &Values) -> Result<TlsMode, ConfigProblem> {
    use TlsMode::{Disable, Prefer, Require, VerifyAuthority, VerifyHost};
    let of_mysql = [
        ("disabled", Disable),
        ("preferred", Prefer),
        ("required", Require),
        ("verify_ca", VerifyAuthority),
        ("verify_identity", VerifyHost),
    ];
    let of_mariadb = [
        ("disable", Disable),
        ("trust", Require),
        ("verify-ca", VerifyAuthority),
        ("verify-full", VerifyHost),
    ];
    values.choice(TLS, &[&of_mysql[..], &of_mariadb].concat())
}

pub(crate) async fn check(settings: &Settings) -> Result<(), Failure> {
    let mut session = Session::open(&settings.server).await?;
    session.check_settings()?;
    unlogged::check(settings, &mut session).await?;
    start::end_of_log(&mut session).await.map(drop)
}

pub(crate) async fn read(
    settings: &Settings,
    options: &Options,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut session = Session::open(&settings.server).await?;
    session.check_settings()?;
    unlogged::check(settings, &mut session).await?;
    if let Some(Place::Binlog { server: Some(server), .. }) =
        output.position().map(|position| &position.place)
        && Some(*server) != session.server_id()
    {
        return Err(Failure::Gap(format!(
            "the offset is in the log of the server with the id {server}, and this is another one"
        )));
    }
    if output.needs_snapshot() {
        versioned::check_all(settings, &mut session).await?;
    }
    start::prepare(settings, options, &mut session, output).await?;
    if output.needs_snapshot() {
        snapshot::read(settings, options, &mut session, output).await?;
    }
    match settings.snapshot {
        SnapshotMode::InitialOnly => Ok(()),
        _ => binlog::read(settings, options, session, output).await,
    }
}

/// Returns the current file, its creation time and the position in it.
fn place(output: &Output) -> (String, Option<u64>, u64) {
    match output.position().map(|position| &position.place) {
        Some(Place::Binlog { file, created, pos, .. }) => (file.clone(), *created, *pos),
        _ => Default::default(),
    }
}

pub(crate) fn source_fields(source: SchemaBuilder) -> SchemaBuilder {
    source
        .field("table", Schema::optional_string())
        .field("server_id", Schema::int64())
        .field("gtid", Schema::optional_string())
        .field("file", Schema::string())
        .field("pos", Schema::int64())
        .field("row", Schema::int32())
        .field("thread", Schema::optional_int64())
        .field("query", Schema::optional_string())
}

/// The index of `row` in [`source_details`].
const ROW: usize = 4;

/// The values of the fields that follow `table`.
fn source_details(server: u32, gtid: Value, (file, pos): (&str, u64), thread: Value) -> [Value; 7] {
    [
        Value::Int64(server.into()),
        gtid,
        Value::string(file),
        Value::Int64(pos as i64),
        Value::Int32(0),
        thread,
        Value::Null,
    ]
}
