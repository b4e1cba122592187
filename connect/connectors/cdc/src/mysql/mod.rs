//! MySQL and MariaDB: the binary log in row format. Its events describe their tables, so no history
//! of schemas is kept.
//!
//! * `session`, `unlogged`: connections and required server settings; `cascades`: unlogged changes.
//! * `start`, `commits`, `xa`: the binlog position of a snapshot; `snapshot`, `scan`: its rows.
//! * `catalog`, `declared`: current table definitions; `schema_change`: records about DDL.
//! * `binlog`: the event stream; `events`, `statement`, `table_map`, `cells`, `jsonb`: event
//!   parsing.
//! * `field`, `charset`: shared types and values; `versioned`: unsupported tables.

mod backend;
mod binlog;
mod cascades;
mod catalog;
mod cells;
mod charset;
mod commits;
mod declared;
mod events;
mod field;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod jsonb;
mod scan;
mod schema_change;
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
use connect_databases::keys::{Values, flag, text};
use connect_databases::tls::TlsMode;

use self::session::Session;
use crate::error::CdcError;
use crate::output::Output;
use crate::position::LogPosition;
use crate::settings::{Settings, SnapshotMode};
use crate::{captured, coverage};

const SERVER_ID: &str = "database.server.id";
const TLS: &str = "database.ssl.mode";
const SCHEMA_CHANGES: &str = "include.schema.changes";
const ONLY_CAPTURED: &str = "schema.history.internal.store.only.captured.tables.ddl";
const INCLUDE_QUERY: &str = "include.query";
const UNSIGNED: &str = "bigint.unsigned.handling.mode";

pub(crate) fn keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::optional(SERVER_ID, ConfigType::Long)
            .doc(
                Importance::High,
                "The connector's server id as a replica. It must be unique among the server's \
             replicas and connectors. By default, a random one.",
            )
            .check(Validator::Range { min: Some(1), max: Some(u32::MAX.into()) }),
        text(
            TLS,
            "preferred",
            "`disabled`, `preferred`, `required`, `verify_ca` or `verify_identity`, or MariaDB's words for them.",
        ),
        text(
            UNSIGNED,
            "long",
            "`long`, with which values from 2^63 on are negative, or `precise`.",
        ),
        flag(
            SCHEMA_CHANGES,
            false,
            "Whether DDL statements are sent to the topic `<topic.prefix>`. Differs: off by default.",
        ),
        flag(
            ONLY_CAPTURED,
            false,
            "Whether that topic omits the other tables of captured databases.",
        ),
        flag(
            INCLUDE_QUERY,
            false,
            "Whether `source.query` has the statement, which can reveal masked and excluded columns. Needs MySQL with `binlog_rows_query_log_events=ON`.",
        ),
    ]
}

#[derive(Debug)]
pub(crate) struct Options {
    replica_id: u32,
    unsigned_as_decimal: bool,
    reports_schema_changes: bool,
    reports_only_captured: bool,
    includes_query: bool,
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
            replica_id: values
                .int(SERVER_ID)
                .map_or_else(|| fastrand::u32(1 << 30..), |id| id as u32),
            reports_schema_changes: values.is_true(SCHEMA_CHANGES),
            reports_only_captured: values.is_true(ONLY_CAPTURED),
            includes_query: values.is_true(INCLUDE_QUERY),
            unsigned_as_decimal: values.choice(UNSIGNED, &[("long", false), ("precise", true)])?,
        })
    }
}

pub(crate) fn tls_mode(values: &Values) -> Result<TlsMode, ConfigProblem> {
    use TlsMode::{Disable, Prefer, Require, VerifyAuthority, VerifyHost};
    let mysql_options = [
        ("disabled", Disable),
        ("preferred", Prefer),
        ("required", Require),
        ("verify_ca", VerifyAuthority),
        ("verify_identity", VerifyHost),
    ];
    let mariadb_options = [
        ("disable", Disable),
        ("trust", Require),
        ("verify-ca", VerifyAuthority),
        ("verify-full", VerifyHost),
    ];
    values.choice(TLS, &[&mysql_options[..], &mariadb_options].concat())
}

pub(crate) async fn check(settings: &Settings, options: &Options) -> Result<(), CdcError> {
    open_checked(settings, options).await.map(drop)
}

/// Connects and, unless only a snapshot is taken, checks that the binlog is usable.
async fn open_checked(settings: &Settings, options: &Options) -> Result<Session, CdcError> {
    let mut session = Session::open(&settings.server).await?;
    if options.includes_query && session.is_mariadb() {
        return Err(CdcError::Fatal(format!(
            "{INCLUDE_QUERY} is not supported with MariaDB; find statements with mariadb-binlog"
        )));
    }
    if settings.snapshot != SnapshotMode::InitialOnly {
        session.check_settings()?;
        unlogged::check(settings, &mut session).await?;
        start::end_of_log(&mut session).await?;
    }
    Ok(session)
}

async fn read(settings: &Settings, options: &Options, output: &mut Output) -> Result<(), CdcError> {
    let mut session = open_checked(settings, options).await?;
    if let Some(previous) = captured::previous_lists(settings, output) {
        let tables = catalog::tables(&mut session, "BASE TABLE").await?;
        captured::mark_removed(settings, &previous, &tables, output)?;
    }
    captured::check(options, &mut session, output).await?;
    coverage::check(options, &mut session, &output.shared()).await?;
    if settings.snapshot != SnapshotMode::InitialOnly {
        cascades::check(&mut session, &output.shared()).await?;
    }
    if let Some(LogPosition::Binlog { server: Some(server), .. }) =
        output.position().map(|position| &position.log_position)
        && Some(*server) != session.server_id()
    {
        return Err(CdcError::LogGap(format!(
            "the offset is in the log of the server with the id {server}, and this is another one"
        )));
    }
    if output.needs_snapshot() {
        versioned::check_all(settings, &mut session).await?;
    }
    captured::report_written_topics(options, &mut session, output).await?;
    let is_starting = output.position().is_none() || output.needs_snapshot();
    start::prepare(settings, options, &mut session, output).await?;
    if is_starting {
        // Only the offset marks the start. Without it, a restart would begin later in the binlog
        // and miss changes to rows that were already sent.
        output.shared().set_note(Some("waits for its first offset to be committed".to_owned()));
        output.store_position().await?;
        if settings.snapshot != SnapshotMode::Never {
            schema_change::snapshot(settings, options, &mut session, output).await?;
        }
    }
    if output.needs_snapshot() {
        snapshot::read(settings, options, &mut session, output).await?;
    }
    match settings.snapshot {
        SnapshotMode::InitialOnly => Ok(()),
        _ => binlog::read(settings, options, session, output).await,
    }
}

/// Returns the current file, its creation time and the position in it.
fn log_position(output: &Output) -> (String, Option<u64>, u64) {
    match output.position().map(|position| &position.log_position) {
        Some(LogPosition::Binlog { file, created, pos, .. }) => (file.clone(), *created, *pos),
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
/// The index of `query`.
const QUERY: usize = 6;

fn snapshot_details(output: &Output) -> [Value; 7] {
    details_at(output.position().map(|position| &position.log_position))
}

/// Returns the [`source_details`] of rows that a query has read.
fn details_at(log_position: Option<&LogPosition>) -> [Value; 7] {
    let log_position = match log_position {
        Some(LogPosition::Binlog { file, pos, .. }) => (&**file, *pos),
        _ => ("", 0),
    };
    source_details(0, Value::Null, log_position, Value::Null)
}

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
