//! The topic configs that concern the archive.

/// Suspends `retention.ms` and `retention.bytes`. A restore sets it if they would delete restored records.
pub const RETENTION_SUSPENDED: &str = "retention.suspended";

/// Declares that a topic holds [`POSITIONS`] or [`SCHEMAS`].
pub const CONTENTS: &str = "archive.contents";
/// Offsets, which must not be ahead of the other topics at a restore point.
pub const POSITIONS: &str = "positions";
/// Schemas, which must not be behind the other topics at a restore point.
pub const SCHEMAS: &str = "schemas";

/// Returns whether Vltava itself sets this config, which Apache Kafka lacks. Tools that manage a topic's
/// configs must leave it unless they declare it.
pub fn is_automatic(key: &str) -> bool {
    key == RETENTION_SUSPENDED || key == CONTENTS
}

/// Returns the [`CONTENTS`] of a compacted topic that does not declare them.
pub fn contents_by_name(topic: &str) -> Option<&'static str> {
    match topic.to_ascii_lowercase() {
        name if name.contains("offset") => Some(POSITIONS),
        name if name.contains("schemas") => Some(SCHEMAS),
        _ => None,
    }
}
