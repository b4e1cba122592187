//! [`Named`]: a session's prepared statements or portals, within limits.

use std::collections::HashMap;

use sql_types::{Error, Result, SqlState};

/// The name, the errors and the limits of one kind of object.
pub(super) struct Kind {
    noun: &'static str,
    missing: SqlState,
    duplicate: SqlState,
    max_count: usize,
    max_bytes: usize,
}

/// Drivers cache between 100 and 512 statements by default, and pgJDBC up to 5 MiB of them.
pub(super) const STATEMENTS: Kind = Kind {
    noun: "prepared statement",
    missing: SqlState::InvalidSqlStatementName,
    duplicate: SqlState::DuplicatePreparedStatement,
    max_count: 1024,
    max_bytes: 16 << 20,
};

pub(super) const PORTALS: Kind = Kind {
    noun: "portal",
    missing: SqlState::InvalidCursorName,
    duplicate: SqlState::DuplicateCursor,
    max_count: 256,
    max_bytes: 16 << 20,
};

pub(super) struct Named<T> {
    kind: &'static Kind,
    /// Each object with its size.
    entries: HashMap<String, (T, usize)>,
    bytes: usize,
}

impl<T> Named<T> {
    pub(super) fn new(kind: &'static Kind) -> Self {
        Self { kind, entries: HashMap::new(), bytes: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Makes `name` available. Only the unnamed object is replaced without being closed.
    pub(super) fn vacate(&mut self, name: &str) -> Result<()> {
        if name.is_empty() {
            self.remove(name);
        } else if self.entries.contains_key(name) {
            let message = format!("{} \"{name}\" already exists", self.kind.noun);
            return Err(Error::new(self.kind.duplicate, message));
        }
        Ok(())
    }

    /// Adds an object under a name that is available. The unnamed one is exempt from the count, so
    /// that a client at the limit can still run `DEALLOCATE`.
    pub(super) fn insert(&mut self, name: String, bytes: usize, value: T) -> Result<()> {
        let Kind { noun, max_count, max_bytes, .. } = self.kind;
        let bytes = bytes + name.len();
        let is_full = self.entries.len() >= *max_count && !name.is_empty();
        if is_full || self.bytes + bytes > *max_bytes {
            let mebibytes = max_bytes >> 20;
            let message =
                format!("a session can have {max_count} {noun}s of {mebibytes} MiB in total");
            return Err(Error::new(SqlState::ConfigurationLimitExceeded, message)
                .with_hint("close those that are no longer needed"));
        }
        self.bytes += bytes;
        self.entries.insert(name, (value, bytes));
        Ok(())
    }

    pub(super) fn get(&self, name: &str) -> Result<&T> {
        self.entries.get(name).map(|(value, _)| value).ok_or_else(|| self.missing(name))
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.entries.values_mut().map(|(value, _)| value)
    }

    pub(super) fn take(&mut self, name: &str) -> Result<T> {
        self.remove(name).ok_or_else(|| self.missing(name))
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<T> {
        let (value, bytes) = self.entries.remove(name)?;
        self.bytes -= bytes;
        Some(value)
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
    }

    fn missing(&self, name: &str) -> Error {
        Error::new(self.kind.missing, format!("{} \"{name}\" does not exist", self.kind.noun))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_the_count_and_the_size_of_the_open_objects() {
        let mut portals = Named::new(&PORTALS);
        portals.insert("a".to_owned(), PORTALS.max_bytes - 1, ()).unwrap();
        assert!(portals.insert("b".to_owned(), 0, ()).is_err());
        portals.take("a").unwrap();
        for index in 0..PORTALS.max_count {
            portals.insert(index.to_string(), 1, ()).unwrap();
        }
        let error = portals.insert("b".to_owned(), 0, ()).unwrap_err();
        assert_eq!(error.message(), "a session can have 256 portals of 16 MiB in total");
        portals.insert(String::new(), 1, ()).unwrap();
    }
}
