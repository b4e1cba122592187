//! Detects a failover or restore to a server that lacks changes before the offset.
//!
//! A promoted server starts a new timeline and reuses the log positions after the fork. Resuming
//! from such a position would skip its changes.

use super::catalog::number;
use super::slot::{read_lsn, write_lsn};
use super::wire::Connection;
use crate::error::CdcError;
use crate::position::{LogPosition, Position};

/// Checks that `position` is in the server's history, and returns the server's timeline.
pub(super) async fn check(
    replication: &mut Connection,
    position: Option<&Position>,
) -> Result<u64, CdcError> {
    let [_system, current] = replication.rows("IDENTIFY_SYSTEM").await?.pop().unwrap_or_default();
    let current = number(&current)?;
    if let Some(&Position {
        log_position: LogPosition::Lsn(lsn), timeline: Some(stored), step, ..
    }) = position
        && stored != current
    {
        let mut history = String::new();
        if stored < current {
            let sql = format!("TIMELINE_HISTORY {current}");
            [_, history] = replication.rows(&sql).await?.pop().unwrap_or_default();
        }
        // A partly delivered transaction has its commit record at `lsn`.
        if switch_point(&history, stored)
            .is_none_or(|switch_lsn| switch_lsn < lsn || (switch_lsn == lsn && step > 0))
        {
            return Err(CdcError::LogGap(format!(
                "after a failover or restore, the server's timeline {current} does not include the connector's offset {} on timeline {stored}",
                write_lsn(lsn)
            )));
        }
    }
    Ok(current)
}

/// Returns the position at which a history file leaves `timeline`.
fn switch_point(history: &str, timeline: u64) -> Option<u64> {
    history.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|id| id.parse() == Ok(timeline))?;
        read_lsn(words.next()?).ok()
    })
}
