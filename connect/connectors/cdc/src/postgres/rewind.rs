//! Detects a server that was restored from a copy of its files, such as a volume snapshot.
//!
//! The copy keeps its timeline and the slot, and reuses the log positions after it. Its slot is
//! then behind the offset, as it also is after a crash. The transactions between the two tell the
//! cases apart: after a crash, the last one is the one that the connector delivered last.

use std::ops::Range;

use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::catalog::number;
use super::connect::{self, ConnectionKind};
use super::slot::write_lsn;
use super::{EPOCH_US, Options};
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT};
use crate::position::{Commit, LogPosition, Position};
use crate::settings::Settings;

/// Checks that the log between the slot's `confirmed` position and `position` is the one that the
/// connector has read.
pub(super) async fn check(
    settings: &Settings,
    options: &Options,
    confirmed: u64,
    position: Option<&Position>,
) -> Result<(), CdcError> {
    let Some(&Position { log_position: LogPosition::Lsn(lsn), last_commit: Some(last), .. }) =
        position
    else {
        return Ok(());
    };
    // A partly delivered transaction has its commit record at `lsn`.
    let range = confirmed..lsn.max(last.lsn.saturating_add(1));
    // If others advance the slot, there is no limit to the log that would be read.
    if range.is_empty() || !options.advances_slot {
        return Ok(());
    }
    match is_rewound(settings, options, range, last).await {
        Ok(false) => Ok(()),
        Ok(true) => Err(CdcError::LogGap(format!(
            "the server has other transactions before the connector's offset {} than the connector \
             has read, as after a restore from a copy of its files",
            write_lsn(lsn)
        ))),
        Err(error) => {
            tracing::warn!(%error, "cannot check whether the server was restored from a copy");
            Ok(())
        }
    }
}

/// Returns whether the transactions that commit in `range` contradict `last`. Uses a separate
/// connection, because the server can reject the query.
async fn is_rewound(
    settings: &Settings,
    options: &Options,
    range: Range<u64>,
    last: Commit,
) -> Result<bool, CdcError> {
    let mut session = connect::connect(&settings.server, options, ConnectionKind::Queries).await?;
    let sql = format!("SELECT pg_postmaster_start_time() > to_timestamp({} / 1e6)", last.time_us);
    if session.value(&sql).await? != "t" {
        return Ok(false);
    }
    // A `Begin` message has the tag `B`, and then the position and the time of its commit.
    let integer_at =
        |start: u8| format!("('x' || encode(substr(data, {start}, 8), 'hex'))::bit(64)::int8");
    let sql = format!(
        "SELECT * FROM (
             SELECT CASE WHEN get_byte(data, 0) = ascii('B') THEN {} END AS lsn, {} AS time
             FROM pg_logical_slot_peek_binary_changes({}, '{}', NULL, 'proto_version', '1', 'publication_names', {})
         ) begins WHERE lsn < {} ORDER BY lsn DESC LIMIT 1",
        integer_at(2),
        integer_at(10),
        escape_literal(&options.slot),
        write_lsn(range.end),
        escape_literal(&escape_identifier(&options.publication)),
        range.end,
    );
    let Some([lsn, time]) = session.rows_with_timeout(&sql, LONG_OPERATION_TIMEOUT).await?.pop()
    else {
        return Ok(range.contains(&last.lsn));
    };
    let time_us = number::<i64>(&time)?.saturating_add(EPOCH_US);
    Ok(Commit { lsn: number(&lsn)?, time_us } != last)
}
