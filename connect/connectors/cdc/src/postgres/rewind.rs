//! Detects a server that was restored from a copy of its files, such as a volume snapshot.
//!
//! The copy keeps its timeline and the slot, and reuses the log positions after it. Its slot is
//! then behind the offset, as it also is after a crash. The transactions between the two tell the
//! cases apart: after a crash, the last one is the one that the connector has read last.

use std::time::Duration;

use connect_api::data_problem;
use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::catalog::number;
use super::connect::{self, ConnectionKind};
use super::slot::{self, write_lsn};
use super::wire::Connection;
use super::{EPOCH_US, Options};
use crate::coverage::NOT_CAPTURED;
use crate::error::{CdcError, RESPONSE_TIMEOUT, START_AFRESH};
use crate::position::{Commit, LogPosition, Position};
use crate::task::Shared;

/// The previous connection can have released the slot just after the first attempt.
const ATTEMPTS: u32 = 2;
const RETRY_DELAY: Duration = Duration::from_secs(2);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(600);

/// Checks that the log between the slot's `confirmed` LSN and `position` is the one that the
/// connector has read.
///
/// If the server is unavailable or the slot is in use, the error makes the reader connect and check
/// again. A query that keeps failing is only reported, because streaming may still work.
pub(super) async fn check(
    shared: &Shared,
    options: &Options,
    session: &mut Connection,
    confirmed: u64,
    position: Option<&Position>,
) -> Result<(), CdcError> {
    let Some(&Position { log_position: LogPosition::Lsn(lsn), last_commit: Some(last), .. }) =
        position
    else {
        return Ok(());
    };
    // A partly delivered transaction has its commit record at `lsn`.
    let end = lsn.max(last.lsn.saturating_add(1));
    // If others advance the slot, there is no limit to the log that would be read.
    if !options.advances_slot || confirmed >= end || !has_restarted_since(last, session).await? {
        return Ok(());
    }
    shared.set_note(Some("checks that the server was not restored from a copy".to_owned()));
    let mut found = Ok(None);
    for _ in 0..ATTEMPTS {
        // A connection is not used after a failure, so each attempt has its own.
        let other = connect::connect(&shared.settings.server, options, ConnectionKind::Queries);
        found = last_commit_before(end, options, other.await?).await;
        let Err(error) = &found else { break };
        tracing::warn!(%error, "cannot read the log before the connector's offset");
        // The server releases the slot only after it has sent the error.
        tokio::time::sleep(RETRY_DELAY).await;
        if slot::is_active(options, session).await? {
            return Err(CdcError::Retriable(error.to_string()));
        }
    }
    shared.set_note(None);
    // The previous connection can have advanced the slot in the meantime.
    let confirmed = slot::check(options, session, lsn).await?;
    let is_same_log = match found {
        Ok(Some(found)) => found == last,
        Ok(None) => last.lsn < confirmed,
        Err(error) => {
            let message = format!(
                "cannot check whether the server was restored from a copy of its files ({error}). \
                 If it was not, dismiss this problem. Otherwise, {START_AFRESH}"
            );
            data_problem::report(NOT_CAPTURED, &options.slot, message);
            return Ok(());
        }
    };
    if is_same_log {
        return Ok(());
    }
    Err(CdcError::LogGap(format!(
        "the server has other transactions before the connector's offset {} than the connector has \
         read, as after a restore from a copy of its files",
        write_lsn(lsn)
    )))
}

async fn has_restarted_since(commit: Commit, session: &mut Connection) -> Result<bool, CdcError> {
    let sql = format!("SELECT pg_postmaster_start_time() > to_timestamp({} / 1e6)", commit.time_us);
    Ok(session.value(&sql).await? == "t")
}

/// Returns the last transaction that the slot would send before `end`. Does not advance the slot.
async fn last_commit_before(
    end: u64,
    options: &Options,
    mut session: Connection,
) -> Result<Option<Commit>, CdcError> {
    session.run(&format!("SET statement_timeout = {}", STATEMENT_TIMEOUT.as_millis())).await?;
    // A `Begin` message has the tag `B`, and then the position and the time of its commit.
    let integer_at =
        |start: u8| format!("('x' || encode(substr(data, {start}, 8), 'hex'))::bit(64)::int8");
    let sql = format!(
        "SELECT * FROM (
             SELECT {} AS lsn, {} AS time
             FROM pg_logical_slot_peek_binary_changes({}, '{}', NULL, 'proto_version', '1', 'publication_names', {})
             WHERE get_byte(data, 0) = ascii('B')
         ) begins WHERE lsn < {end} ORDER BY lsn DESC LIMIT 1",
        integer_at(2),
        integer_at(10),
        escape_literal(&options.slot),
        write_lsn(end),
        escape_literal(&escape_identifier(&options.publication)),
    );
    let mut rows = session.rows_with_timeout(&sql, STATEMENT_TIMEOUT + RESPONSE_TIMEOUT).await?;
    let Some([lsn, time]) = rows.pop() else { return Ok(None) };
    let time_us = number::<i64>(&time)?.saturating_add(EPOCH_US);
    Ok(Some(Commit { lsn: number(&lsn)?, time_us }))
}
