//! The delivery position and its source offset encoding.

use std::sync::Arc;

use connect_api::{ConnectError, OffsetMap};
use serde_json::Value as Json;

use crate::incremental::Progress;
use crate::settings::DatabaseKind;

/// Limited because every offset lists them. An evicted one is treated as predating the first start.
const MAX_XA_PREPARED: usize = 1000;

/// A stored or submitted offset that is not a valid position.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum OffsetError {
    #[error("the offset has no \"{0}\"")]
    Missing(&'static str),
    #[error("\"{0}\" of the offset is not an integer")]
    NotInteger(&'static str),
    #[error("\"{0}\" of the offset is not a list of numbers")]
    NotList(&'static str),
    #[error("\"incremental\" of the offset is invalid; remove it")]
    InvalidIncremental,
}

impl From<OffsetError> for ConnectError {
    fn from(error: OffsetError) -> ConnectError {
        ConnectError::Fatal(error.to_string())
    }
}

/// A log position. All earlier transactions have been delivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LogPosition {
    /// Transactions are in the order of their commit records.
    Lsn(u64),
    /// A binlog position, specific to one `server`. `created` (in seconds) detects a file name
    /// reused after a log reset. Debezium's offsets have neither field.
    Binlog { server: Option<u64>, file: String, created: Option<u64>, pos: u64 },
}

impl LogPosition {
    /// Returns whether `self` is at or after `other` in the same log.
    pub(crate) fn has_reached(&self, other: &LogPosition) -> bool {
        self.rank() >= other.rank()
    }

    fn rank(&self) -> (usize, &str, u64) {
        match self {
            LogPosition::Lsn(lsn) => (0, "", *lsn),
            // The file's number can outgrow its padding.
            LogPosition::Binlog { file, pos, .. } => (file.len(), file, *pos),
        }
    }
}

/// Identifies a PostgreSQL transaction, also among servers that have reused its log position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Commit {
    pub(crate) lsn: u64,
    pub(crate) time_us: i64,
}

impl Commit {
    /// Precedes the transactions of a new slot.
    pub(crate) const INITIAL: Commit = Commit { lsn: 0, time_us: 0 };
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) log_position: LogPosition,
    /// How much of the transaction at `log_position` has been delivered. Each change takes three
    /// steps, because it gives up to three records.
    pub(crate) step: u64,
    /// Whether a snapshot must complete before streaming.
    pub(crate) in_snapshot: bool,
    /// If non-empty, limits the snapshot to these PostgreSQL table ids.
    pub(crate) tables: Vec<u32>,
    /// Whether the XA transactions prepared at the first start are unknown.
    pub(crate) is_xa_unknown: bool,
    /// If so, hashes of those prepared in the log before `log_position` and still open.
    pub(crate) xa_prepared: Vec<u64>,
    /// The PostgreSQL timeline whose history includes `log_position`.
    pub(crate) timeline: Option<u64>,
    /// The last transaction that the server has begun to send. Unknown in an offset of another
    /// writer.
    pub(crate) last_commit: Option<Commit>,
    /// The publication from which `last_commit` was read.
    pub(crate) publication: Option<Arc<str>>,
    /// The encoded [`Progress`] of incremental snapshots.
    pub(crate) incremental: Option<String>,
    /// The encoded lists that selected the tables. Unknown in an offset of another writer.
    pub(crate) table_lists: Option<Arc<str>>,
}

impl Position {
    pub(crate) fn at(log_position: LogPosition, in_snapshot: bool) -> Position {
        let tables = Vec::new();
        let xa_prepared = Vec::new();
        Position {
            log_position,
            step: 0,
            in_snapshot,
            tables,
            is_xa_unknown: false,
            xa_prepared,
            timeline: None,
            last_commit: None,
            publication: None,
            incremental: None,
            table_lists: None,
        }
    }

    pub(crate) fn prepare_xa(&mut self, id: u64) {
        if self.xa_prepared.len() >= MAX_XA_PREPARED {
            self.xa_prepared.remove(0);
        }
        self.xa_prepared.push(id);
    }

    /// Removes a prepared transaction. Returns `false` if its prepare was not seen.
    pub(crate) fn end_xa(&mut self, id: u64) -> bool {
        let before = self.xa_prepared.len();
        self.xa_prepared.retain(|prepared| *prepared != id);
        self.xa_prepared.len() < before
    }

    pub(crate) fn needs_full_snapshot(&self) -> bool {
        self.in_snapshot && self.tables.is_empty()
    }

    /// Schedules a full snapshot, or clears any pending one.
    pub(crate) fn set_snapshot(&mut self, in_snapshot: bool) {
        self.in_snapshot = in_snapshot;
        self.tables = Vec::new();
    }

    pub(crate) fn offset(&self) -> OffsetMap {
        let mut offset = OffsetMap::with_capacity(8);
        let mut put = |key: &str, value: Json| offset.insert(key.to_owned(), value);
        match &self.log_position {
            LogPosition::Lsn(lsn) => put("lsn_commit", (*lsn).into()),
            LogPosition::Binlog { server, file, created, pos } => {
                put("file", file.as_str().into());
                put("pos", (*pos).into());
                created.and_then(|created| put("created", created.into()));
                server.and_then(|server| put("server", server.into()))
            }
        };
        if self.step > 0 {
            put("step", self.step.into());
        }
        if let Some(timeline) = self.timeline {
            put("timeline", timeline.into());
        }
        if let Some(Commit { lsn, time_us }) = self.last_commit {
            put("last_commit_lsn", lsn.into());
            put("last_commit_us", time_us.cast_unsigned().into());
        }
        if let Some(publication) = &self.publication {
            put("publication", (**publication).into());
        }
        if let Some(progress) = &self.incremental {
            put("incremental", progress.as_str().into());
        }
        if let Some(lists) = &self.table_lists {
            put("table_lists", (**lists).into());
        }
        if self.in_snapshot {
            put("snapshot", true.into());
        }
        if !self.tables.is_empty() {
            put("tables", Json::from(&self.tables[..]).to_string().into());
        }
        if self.is_xa_unknown {
            put("xa_unknown", true.into());
        }
        if !self.xa_prepared.is_empty() {
            put("xa_prepared", Json::from(&self.xa_prepared[..]).to_string().into());
        }
        offset
    }

    /// Parses a Vltava or Debezium offset. The latter resumes at the start of its transaction.
    pub(crate) fn read(
        database_kind: DatabaseKind,
        offset: &OffsetMap,
    ) -> Result<Position, OffsetError> {
        let number = |key: &'static str| match offset.get(key) {
            None | Some(Json::Null) => Ok(None),
            Some(value) => (value.as_u64().or_else(|| value.as_str()?.trim().parse().ok()))
                .map(Some)
                .ok_or(OffsetError::NotInteger(key)),
        };
        let log_position = if database_kind == DatabaseKind::Postgres {
            LogPosition::Lsn(
                number("lsn_commit")?
                    .or(number("lsn")?)
                    .ok_or(OffsetError::Missing("lsn_commit"))?,
            )
        } else {
            let file = offset.get("file").and_then(Json::as_str).map(str::trim);
            LogPosition::Binlog {
                server: number("server")?,
                file: file
                    .filter(|file| !file.is_empty())
                    .ok_or(OffsetError::Missing("file"))?
                    .to_owned(),
                created: number("created")?,
                pos: number("pos")?.ok_or(OffsetError::Missing("pos"))?,
            }
        };
        let is_set = |key: &str| match offset.get(key) {
            Some(Json::Bool(is_set)) => *is_set,
            Some(Json::String(text)) => !text.trim().eq_ignore_ascii_case("false"),
            _ => false,
        };
        let in_snapshot =
            is_set("snapshot") && !is_set("snapshot_completed") && !is_set("last_snapshot_record");
        let tables = offset.get("tables").and_then(Json::as_str).filter(|_| in_snapshot);
        let tables = serde_json::from_str(tables.unwrap_or("[]"))
            .map_err(|_| OffsetError::NotList("tables"))?;
        let is_xa_unknown = is_set("xa_unknown");
        let prepared = offset.get("xa_prepared").and_then(Json::as_str).filter(|_| is_xa_unknown);
        let xa_prepared = serde_json::from_str(prepared.unwrap_or("[]"))
            .map_err(|_| OffsetError::NotList("xa_prepared"))?;
        let incremental = offset.get("incremental").and_then(Json::as_str);
        if incremental.is_some_and(|text| Progress::decode(text).is_none()) {
            return Err(OffsetError::InvalidIncremental);
        }
        let last_commit = number("last_commit_lsn")?.zip(number("last_commit_us")?);
        Ok(Position {
            log_position,
            step: number("step")?.unwrap_or(0),
            in_snapshot,
            tables,
            is_xa_unknown,
            xa_prepared,
            timeline: number("timeline")?,
            last_commit: last_commit.map(|(lsn, time)| Commit { lsn, time_us: time.cast_signed() }),
            publication: offset.get("publication").and_then(Json::as_str).map(Arc::from),
            incremental: incremental.map(str::to_owned),
            table_lists: offset.get("table_lists").and_then(Json::as_str).map(Arc::from),
        })
    }
}

#[cfg(test)]
mod tests;
