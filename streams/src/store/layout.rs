//! Store row layouts. Rows written with one layout cannot be read with another.

use super::{StoreDefinition, StoreKind};
use protocol::Str;
use std::fmt;
use xxhash_rust::xxh3::xxh3_64;

/// The bounds of windows that are not aligned to the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Alignment {
    pub size_ms: i64,
    pub offset_ms: i64,
    pub zone: Option<&'static str>,
    pub calendar: Option<&'static str>,
}

/// The parts of a [`StoreKind`] that affect row encoding. Excludes retention.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RowLayout {
    KeyValue,
    Versions,
    Sessions,
    /// The size of a join's window is not in its rows.
    JoinRecords,
    Windows {
        size_ms: i64,
    },
    AlignedWindows(Alignment),
    /// See [`StoreDefinition::aggregates`].
    Aggregates(Box<RowLayout>, Str),
    /// See [`StoreDefinition::fingerprint`].
    Opaque(u64),
}

impl RowLayout {
    pub(crate) fn of(store: &StoreDefinition) -> RowLayout {
        if let Some(fingerprint) = store.fingerprint {
            return RowLayout::Opaque(fingerprint);
        }
        if let Some(aggregates) = &store.aggregates {
            let rows = RowLayout::of(&StoreDefinition { aggregates: None, ..store.clone() });
            return RowLayout::Aggregates(Box::new(rows), aggregates.clone());
        }
        if let Some(alignment) = store.alignment {
            return RowLayout::AlignedWindows(alignment);
        }
        match store.kind {
            StoreKind::KeyValue => RowLayout::KeyValue,
            StoreKind::Versioned { .. } => RowLayout::Versions,
            StoreKind::Session { .. } => RowLayout::Sessions,
            StoreKind::Window { duplicates: true, .. } => RowLayout::JoinRecords,
            StoreKind::Window { size_ms, .. } => RowLayout::Windows { size_ms },
        }
    }

    /// Returns the layout id committed with the state. Key-value stores, the only kind in 0.1, have
    /// none.
    pub(crate) fn number(self) -> Option<i64> {
        match self {
            RowLayout::KeyValue => None,
            RowLayout::Aggregates(rows, aggregates) => {
                let id = format!("{}/{aggregates}", rows.number().unwrap_or_default());
                Some(xxh3_64(id.as_bytes()).cast_signed())
            }
            RowLayout::Opaque(fingerprint) => Some(fingerprint.cast_signed()),
            RowLayout::Versions => Some(-1),
            RowLayout::Sessions => Some(-2),
            RowLayout::JoinRecords => Some(-3),
            RowLayout::Windows { size_ms } => Some(size_ms.max(0)),
            RowLayout::AlignedWindows(Alignment { size_ms, offset_ms, zone, calendar }) => {
                let size = calendar.map_or_else(|| size_ms.to_string(), str::to_owned);
                let id = format!("{size}/{offset_ms}/{}", zone.unwrap_or_default());
                Some(xxh3_64(id.as_bytes()).cast_signed())
            }
        }
    }
}

impl fmt::Display for RowLayout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RowLayout::KeyValue => f.write_str("one row a key"),
            RowLayout::Aggregates(rows, aggregates) => {
                write!(f, "{rows} with the aggregates {aggregates}")
            }
            RowLayout::Opaque(fingerprint) => write!(f, "the state of query {fingerprint:016x}"),
            RowLayout::Versions => f.write_str("versions of each row"),
            RowLayout::Sessions => f.write_str("sessions"),
            RowLayout::JoinRecords => f.write_str("the records of a join"),
            RowLayout::Windows { size_ms } => write!(f, "windows of {size_ms} ms"),
            RowLayout::AlignedWindows(Alignment { size_ms, offset_ms, zone, calendar }) => {
                let size =
                    calendar.map_or_else(|| format!("{size_ms} ms"), |unit| format!("a {unit}"));
                write!(f, "windows of {size} with an offset of {offset_ms} ms")?;
                zone.map_or(Ok(()), |zone| write!(f, " in {zone}"))
            }
        }
    }
}
