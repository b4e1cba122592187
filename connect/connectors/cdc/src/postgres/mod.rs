//! PostgreSQL: a replication slot with the plugin `pgoutput`.
//!
//! * `connect`, `certificate`, `wire`: connections. One replicates, another runs queries. Both get
//!   values as text.
//! * `publication`, `filtered`, `slot`: the connector's server-side objects.
//! * `identity`, `timeline`, `rewind`: checks of replica identities and of the server's history.
//! * `continuity`: checks for changes that the log does not show.
//! * `snapshot`, `scan`, `stream`: rows and changes; `pgoutput`: the messages of changes.
//! * `ordering`: the order of keys in chunks; `deferred`: the order of changes to deferrable keys.
//! * `catalog`, `key`, `relation`, `types`, `text`: from tuples to rows.

mod backend;
mod catalog;
pub(crate) mod certificate;
mod connect;
mod continuity;
mod deferred;
mod filtered;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod identity;
pub(crate) mod key;
mod options;
mod ordering;
mod pgoutput;
mod publication;
mod relation;
mod rewind;
mod scan;
mod slot;
mod snapshot;
mod stream;
mod text;
mod timeline;
mod types;
mod wire;

use connect_api::{Schema, SchemaBuilder, Value};

use self::connect::ConnectionKind;
use self::continuity::Continuity;
use self::filtered::PublishedTables;
pub(crate) use self::options::{Options, keys, tls_mode};
pub(crate) use self::rewind::RewindAttempts;
use self::wire::Connection;
use crate::error::CdcError;
use crate::output::Output;
use crate::position::{Commit, LogPosition};
use crate::settings::{Settings, SnapshotMode};
use crate::{captured, coverage};

/// PostgreSQL's epoch (2000-01-01) in Unix microseconds.
const EPOCH_US: i64 = 946_684_800_000_000;

pub(crate) async fn check(settings: &Settings, options: &Options) -> Result<(), CdcError> {
    let mut session = connect::connect(&settings.server, options, ConnectionKind::Queries).await?;
    if settings.snapshot != SnapshotMode::InitialOnly {
        check_wal_level(&mut session).await?;
        connect::connect(&settings.server, options, ConnectionKind::Replication).await?;
    }
    Ok(())
}

async fn check_wal_level(session: &mut Connection) -> Result<(), CdcError> {
    match &*session.value("SHOW wal_level").await? {
        "logical" => Ok(()),
        level => Err(CdcError::Fatal(format!(
            "the server has wal_level={level}; set it to logical, and restart the server"
        ))),
    }
}

async fn read(settings: &Settings, options: &Options, output: &mut Output) -> Result<(), CdcError> {
    let mut session = connect::connect(&settings.server, options, ConnectionKind::Queries).await?;
    if settings.snapshot == SnapshotMode::InitialOnly {
        captured::check(options, &mut session, output).await?;
        coverage::check(options, &mut session, &output.shared()).await?;
        captured::report_written_topics(options, &mut session, output).await?;
        // An unconsumed slot would fill the server's disk.
        output.start_at(LogPosition::Lsn(slot::end_of_log(&mut session).await?));
        return snapshot::read(settings, options, &mut session, None, output).await;
    }
    check_wal_level(&mut session).await?;
    identity::autoset(settings, options, &mut session).await?;
    let mut published = None;
    let is_filtered = publication::ensure(settings, options, &mut session).await?;
    captured::check(options, &mut session, output).await?;
    if is_filtered {
        published =
            Some(PublishedTables::add_missing(settings, options, &mut session, output).await?);
        let tables = coverage::captured(options, settings, &mut session).await?;
        output.topic_owners.check_existing(settings, &tables)?;
    }
    identity::warn_blocked_writes(options, &mut session).await?;
    coverage::check(options, &mut session, &output.shared()).await?;
    let mut replication =
        connect::connect(&settings.server, options, ConnectionKind::Replication).await?;
    // A standby can change its timeline while it streams, so its timeline is not stored.
    let is_primary = !session.is_standby().await?;
    let timeline = timeline::check(&mut replication, output.position()).await?;
    let mut exported = None;
    let is_first_start = output.position().is_none();
    if is_first_start {
        if !slot::is_usable(options, &mut session).await? {
            captured::report_written_topics(options, &mut session, output).await?;
        }
        let start =
            slot::find_or_create(options, &mut session, &mut replication, &output.shared()).await?;
        output.start_at(LogPosition::Lsn(start.lsn));
        exported = start.snapshot;
    }
    output.set_timeline(is_primary.then_some(timeline));
    output.set_publication(&options.publication);
    // Only a new slot has no earlier transactions. An existing one moves back after a restart.
    if exported.is_some() {
        output.set_last_commit(Commit::INITIAL);
    }
    if is_first_start && !output.needs_snapshot() {
        output.heartbeat()?;
    }
    let confirmed = slot::check(options, &mut session, lsn(output)).await?;
    Box::pin(rewind::check(options, &mut session, confirmed, output)).await?;
    let continuity = Continuity::start(options, &mut session, output, is_first_start).await?;
    if output.needs_snapshot() {
        if let (Some(published), None) = (&published, &exported) {
            published.wait_for_writers(options, &mut session, output).await?;
        }
        snapshot::read(settings, options, &mut session, exported.as_deref(), output).await?;
    }
    stream::read(settings, options, session, replication, published, continuity, output).await
}

/// Returns the current LSN.
fn lsn(output: &Output) -> u64 {
    match output.position().map(|position| &position.log_position) {
        Some(LogPosition::Lsn(lsn)) => *lsn,
        _ => 0,
    }
}

pub(crate) fn source_fields(source: SchemaBuilder) -> SchemaBuilder {
    source
        .field("schema", Schema::string())
        .field("table", Schema::string())
        .field("txId", Schema::optional_int64())
        .field("lsn", Schema::optional_int64())
        .field("xmin", Schema::optional_int64())
        .field("origin", Schema::optional_string())
        .field("origin_lsn", Schema::optional_int64())
}

/// The values of the fields that follow `table`.
fn source_details(transaction: Value, lsn: u64, [origin, origin_lsn]: [Value; 2]) -> [Value; 5] {
    [transaction, Value::Int64(lsn as i64), Value::Null, origin, origin_lsn]
}
