//! Exchanges, which move rows between tasks through a repartition topic.
//!
//! # Format
//!
//! A record has no key. Its value packs many rows of one writer for one partition. Integers are
//! zigzag varints, and values are in the format of `sql_types::row`.
//!
//! | Field | Contents |
//! |---|---|
//! | version | One byte, which is 1 |
//! | writer | The partition of the task that wrote the record |
//! | watermark count | 0, or the number of columns that have a watermark |
//! | watermarks | Microseconds since 1970 for each such column, or the lowest `i64` for none yet |
//! | rows | Up to the end: a weight, and then the value of each column |
//!
//! The watermarks apply after the rows. A flush that advances one sends a record to every partition,
//! with or without rows.
//!
//! A hashed row goes to the partition `xxh3_64(key) % partitions`, where `key` has the columns in
//! the format of `sql_types::key`. State depends on this, so it must never change.

mod buffer;
mod receiver;
mod sender;

use std::fmt;

pub(crate) use self::receiver::Receiver;
pub(crate) use self::sender::Sender;

const VERSION: u8 = 1;
const MAX_INTEGER_BYTES: usize = 10;

/// The choice of a row's partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Routing {
    /// By the values of these columns.
    Hash(Vec<usize>),
    /// By the writer's partition, which keeps the order of its rows.
    Forward,
    /// There is one partition.
    Single,
}

impl Routing {
    /// Returns the routing that brings rows with equal `keys` together.
    pub(crate) fn by(keys: &[usize]) -> Self {
        if keys.is_empty() { Self::Single } else { Self::Hash(keys.to_vec()) }
    }
}

/// Writes the text that is part of an exchange's fingerprint.
impl fmt::Display for Routing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hash(keys) => write!(f, "hash {keys:?}"),
            Self::Forward => f.write_str("forward"),
            Self::Single => f.write_str("single"),
        }
    }
}

#[cfg(test)]
mod tests;
