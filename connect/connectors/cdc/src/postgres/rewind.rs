//! Detects a server that was restored from a copy of its files, such as a volume snapshot.
//!
//! The copy keeps its timeline and the slot, and reuses the log positions after it. Its slot is
//! then behind the offset, as it also is after a crash. The transactions between the two tell the
//! cases apart: after a crash, the last one is the one that the connector has read last.

use std::time::Duration;

use connect_api::data_problem;
use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::catalog::number;
use super::slot::{self, write_lsn};
use super::wire::Connection;
use super::{EPOCH_US, Options};
use crate::coverage::NOT_CAPTURED;
use crate::error::{CdcError, RESPONSE_TIMEOUT, START_AFRESH};
use crate::output::Output;
use crate::position::{Commit, LogPosition, Position};

const MAX_FAILURES: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(2);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(600);

/// The outcome of the check since the server started. It outlives connections, so that neither a
/// failing query nor a proxy that closes idle connections makes the reader repeat it indefinitely.
#[derive(Debug, Default)]
pub(crate) struct RewindAttempts {
    server_start_us: i64,
    failures: u32,
    last_error: Option<CdcError>,
    is_finished: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    Skip,
    Query,
    GiveUp(CdcError),
}

impl RewindAttempts {
    /// Failures that end with a restart of the server do not count.
    fn next_step(&mut self, server_start_us: i64) -> Step {
        if server_start_us != self.server_start_us {
            *self = RewindAttempts { server_start_us, ..RewindAttempts::default() };
        }
        if self.is_finished {
            return Step::Skip;
        }
        match self.last_error.take() {
            Some(error) if self.failures >= MAX_FAILURES => {
                self.is_finished = true;
                Step::GiveUp(error)
            }
            _ => Step::Query,
        }
    }

    fn fail(&mut self, error: CdcError) {
        self.failures += 1;
        self.last_error = Some(error);
    }
}

/// Checks that the log between the slot's `confirmed` LSN and the position is the one that the
/// connector has read.
///
/// After a failed query, the error makes the reader connect and check again. A query that keeps
/// failing is only reported, because streaming may still work.
pub(super) async fn check(
    options: &Options,
    session: &mut Connection,
    confirmed: u64,
    output: &mut Output,
) -> Result<(), CdcError> {
    let Some(&Position { log_position: LogPosition::Lsn(lsn), last_commit: Some(last), .. }) =
        output.position()
    else {
        return Ok(());
    };
    // A partly delivered transaction has its commit record at `lsn`.
    let end = lsn.max(last.lsn.saturating_add(1));
    // If others advance the slot, there is no limit to the log that would be read.
    if !options.advances_slot || confirmed >= end {
        return Ok(());
    }
    let server_start_us = server_start_us(session).await?;
    if server_start_us <= last.time_us {
        return Ok(());
    }
    match output.rewind_attempts.next_step(server_start_us) {
        Step::Query => {}
        Step::Skip => return Ok(()),
        Step::GiveUp(error) => {
            let message = format!(
                "cannot check whether the server was restored from a copy of its files ({error}). \
                 If it was not, dismiss this problem. Otherwise, {START_AFRESH}"
            );
            data_problem::report(NOT_CAPTURED, &options.slot, message);
            return Ok(());
        }
    }
    // Waiting for a previous connection to release the slot does not count as a failure.
    if slot::is_active(options, session).await? {
        return Err(CdcError::Retriable(format!("the slot {} is in use", options.slot)));
    }
    let shared = output.shared();
    shared.set_note(Some("checks that the server was not restored from a copy".to_owned()));
    let found = match last_commit_before(end, options, session).await {
        Ok(found) => found,
        Err(error) => {
            let message = format!("cannot read the log before the connector's offset: {error}");
            output.rewind_attempts.fail(error);
            tokio::time::sleep(RETRY_DELAY).await;
            return Err(CdcError::Retriable(message));
        }
    };
    shared.set_note(None);
    // The previous connection can have advanced the slot in the meantime.
    let confirmed = slot::check(options, session, lsn).await?;
    if found.map_or(last.lsn < confirmed, |found| found == last) {
        output.rewind_attempts.is_finished = true;
        return Ok(());
    }
    Err(CdcError::LogGap(format!(
        "the server has other transactions before the connector's offset {} than the connector has \
         read, as after a restore from a copy of its files",
        write_lsn(lsn)
    )))
}

async fn server_start_us(session: &mut Connection) -> Result<i64, CdcError> {
    let sql = "SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::int8";
    number(&session.value(sql).await?)
}

/// Returns the last transaction that the slot would send before `end`. Does not advance the slot.
async fn last_commit_before(
    end: u64,
    options: &Options,
    session: &mut Connection,
) -> Result<Option<Commit>, CdcError> {
    let timeout_ms = STATEMENT_TIMEOUT.as_millis();
    session.run(&format!("BEGIN; SET LOCAL statement_timeout = {timeout_ms}")).await?;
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
    session.run("COMMIT").await?;
    let Some([lsn, time]) = rows.pop() else { return Ok(None) };
    let time_us = number::<i64>(&time)?.saturating_add(EPOCH_US);
    Ok(Some(Commit { lsn: number(&lsn)?, time_us }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gives_up_once_for_each_start_of_the_server() {
        let error = CdcError::Retriable("closed".to_owned());
        let mut attempts = RewindAttempts::default();
        // The first server stops during its last attempt.
        for server_start_us in [1, 2] {
            for _ in 0..MAX_FAILURES {
                assert_eq!(attempts.next_step(server_start_us), Step::Query);
                attempts.fail(error.clone());
            }
        }
        assert_eq!(attempts.next_step(2), Step::GiveUp(error));
        assert_eq!(attempts.next_step(2), Step::Skip);
        assert_eq!(attempts.next_step(3), Step::Query);
    }
}
