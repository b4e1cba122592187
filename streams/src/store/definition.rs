//! Store definitions.

use super::Alignment;
use crate::{Format, Serde};
use protocol::Str;

/// A store of any kind and formats; every task of its subtopology has one.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct StoreDefinition {
    /// Unique in the topology.
    pub name: Str,
    pub kind: StoreKind,
    /// Format of the key, excluding any window or version.
    pub key: Format,
    pub value: Format,
    /// Whether stream time releases the rows.
    pub(crate) is_time_queue: bool,
    /// Set for windows with an offset or a time zone, which `kind` does not describe.
    pub(crate) alignment: Option<Alignment>,
    /// Identifies the built-in aggregates whose results the rows are.
    pub(crate) aggregates: Option<Str>,
    /// Identifies the contents of a batch processor's store. See [`crate::batch`].
    pub(crate) fingerprint: Option<u64>,
}

/// The kind of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum StoreKind {
    /// One value per key.
    KeyValue,
    /// The values that were valid within `history_ms` before the store's latest timestamp, and the
    /// latest value.
    Versioned { history_ms: i64 },
    /// A value for each window's start, or with `duplicates` all that were put. A window is kept
    /// until the store has one that starts `retention_ms` later.
    Window { size_ms: i64, retention_ms: i64, duplicates: bool },
    /// A value for each session. A session is kept until the store has one that ends `retention_ms`
    /// later.
    Session { retention_ms: i64 },
}

impl StoreKind {
    /// Returns the length of the window or session at the end of a row's key.
    pub(crate) fn window_bytes(self) -> usize {
        match self {
            StoreKind::KeyValue | StoreKind::Versioned { .. } => 0,
            StoreKind::Window { .. } => size_of::<i64>() + size_of::<u32>(),
            StoreKind::Session { .. } => 2 * size_of::<i64>(),
        }
    }
}

impl StoreDefinition {
    pub fn new(
        name: &str,
        kind: StoreKind,
        key: impl Into<Format>,
        value: impl Into<Format>,
    ) -> StoreDefinition {
        StoreDefinition {
            name: Str::copy(name),
            kind,
            key: key.into(),
            value: value.into(),
            is_time_queue: false,
            alignment: None,
            aggregates: None,
            fingerprint: None,
        }
    }

    pub fn key_value(
        name: &str,
        key: impl Into<Format>,
        value: impl Into<Format>,
    ) -> StoreDefinition {
        StoreDefinition::new(name, StoreKind::KeyValue, key, value)
    }

    /// Describes the store in terms of plain serdes.
    pub(crate) fn spec(&self) -> StoreSpec {
        let key = match self.kind {
            StoreKind::KeyValue => self.key.serde(),
            _ => Serde::Bytes,
        };
        StoreSpec { name: self.name.clone(), key, value: self.value.serde() }
    }
}

/// A key-value store; every task of its subtopology has one.
#[derive(Debug, Clone, PartialEq)]
pub struct StoreSpec {
    /// Unique in the topology.
    pub name: Str,
    pub key: Serde,
    pub value: Serde,
}

impl StoreSpec {
    /// `<application id>-<store>-changelog`
    pub fn changelog(&self, application_id: &str) -> Str {
        Str::from(format!("{application_id}-{}-changelog", self.name))
    }
}
