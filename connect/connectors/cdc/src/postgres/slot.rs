//! The replication slot, which makes the server retain WAL.

use super::Options;
use super::wire::Connection;
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT};
use crate::task::Shared;

#[derive(Debug)]
struct Slot {
    confirmed: u64,
    is_active: bool,
    /// Whether the server has removed WAL that the slot needs.
    is_lost: bool,
}

#[derive(Debug)]
pub(super) struct Start {
    pub(super) lsn: u64,
    /// A new slot's exported snapshot, consistent with `lsn`. Valid until the next command on the
    /// replication connection.
    pub(super) snapshot: Option<String>,
}

pub(super) fn write_lsn(lsn: u64) -> String {
    format!("{:X}/{:X}", lsn >> 32, lsn as u32)
}

pub(super) fn read_lsn(text: &str) -> Result<u64, CdcError> {
    let half = |text| u32::from_str_radix(text, 16).ok().map(u64::from);
    let lsn = text.split_once('/').and_then(|(high, low)| Some(half(high)? << 32 | half(low)?));
    lsn.ok_or_else(|| CdcError::malformed("a log position"))
}

pub(super) async fn end_of_log(session: &mut Connection) -> Result<u64, CdcError> {
    let sql = "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END";
    read_lsn(&session.value(sql).await?)
}

async fn find(options: &Options, session: &mut Connection) -> Result<Option<Slot>, CdcError> {
    let name = &options.slot;
    // Query through JSON because the columns vary between releases.
    let sql = format!(
        "SELECT confirmed_flush_lsn, active, plugin = 'pgoutput' AND database = current_database(), to_jsonb(s) ->> 'wal_status'
         FROM pg_replication_slots s WHERE slot_name = '{name}'"
    );
    let Some([confirmed, active, is_compatible, status]) = session.rows(&sql).await?.pop() else {
        return Ok(None);
    };
    if is_compatible != "t" {
        return Err(CdcError::Fatal(format!(
            "the slot {name} is for another database or plugin; choose another slot.name"
        )));
    }
    if confirmed.is_empty() {
        return Err(CdcError::Retriable(format!("the slot {name} is being created")));
    }
    Ok(Some(Slot {
        confirmed: read_lsn(&confirmed)?,
        is_active: active == "t",
        is_lost: status == "lost",
    }))
}

pub(super) async fn is_active(
    options: &Options,
    session: &mut Connection,
) -> Result<bool, CdcError> {
    Ok(find(options, session).await?.is_some_and(|slot| slot.is_active))
}

/// Returns whether the slot exists, and still has its changes.
pub(super) async fn is_usable(
    options: &Options,
    session: &mut Connection,
) -> Result<bool, CdcError> {
    Ok(find(options, session).await?.is_some_and(|slot| !slot.is_lost))
}

/// For a connector without an offset. A slot that exists is kept: an earlier attempt may have
/// delivered rows that were deleted since.
pub(super) async fn find_or_create(
    options: &Options,
    session: &mut Connection,
    replication: &mut Connection,
    shared: &Shared,
) -> Result<Start, CdcError> {
    let name = &options.slot;
    match find(options, session).await? {
        Some(Slot { is_active: true, .. }) => {
            return Err(CdcError::Retriable(format!(
                "the slot {name} is in use; each connector needs its own slot.name"
            )));
        }
        Some(Slot { is_lost: true, .. }) => {
            replication.run(&format!("DROP_REPLICATION_SLOT \"{name}\"")).await?;
        }
        Some(slot) => return Ok(Start { lsn: slot.confirmed, snapshot: None }),
        None => {}
    }
    shared.set_note(Some(format!(
        "waits for the database's open transactions to end, to create the slot {name}"
    )));
    let mut arguments = "EXPORT_SNAPSHOT";
    if options.is_failover_slot {
        if session.version().await? >= 17 && !session.is_standby().await? {
            arguments = "(SNAPSHOT 'export', FAILOVER true)";
        } else {
            tracing::warn!(
                slot = name,
                "slot.failover has no effect: it needs a primary with PostgreSQL 17 or later"
            );
        }
    }
    let sql = format!("CREATE_REPLICATION_SLOT \"{name}\" LOGICAL pgoutput {arguments}");
    let created = replication.rows_with_timeout(&sql, LONG_OPERATION_TIMEOUT).await?.pop();
    let [_, lsn, snapshot] = created.ok_or_else(|| CdcError::malformed("a slot"))?;
    Ok(Start { lsn: read_lsn(&lsn)?, snapshot: Some(snapshot) })
}

/// Checks that the slot has all changes from `lsn`, since the server silently skips missing ones.
/// Returns the confirmed LSN.
pub(super) async fn check(
    options: &Options,
    session: &mut Connection,
    lsn: u64,
) -> Result<u64, CdcError> {
    let name = &options.slot;
    let offset = write_lsn(lsn);
    let cause = match find(options, session).await? {
        None => format!("the slot {name} is gone"),
        Some(Slot { is_lost: true, .. }) => {
            format!("the server has removed log that the slot {name} needs")
        }
        Some(Slot { confirmed, .. }) if confirmed > lsn => {
            format!(
                "the slot {name} is at {}, ahead of the connector's offset {offset}",
                write_lsn(confirmed)
            )
        }
        Some(_) if end_of_log(session).await? < lsn => {
            format!("the server's log ends before the connector's offset {offset}")
        }
        Some(slot) => return Ok(slot.confirmed),
    };
    Err(CdcError::LogGap(cause))
}
