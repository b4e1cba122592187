//! The environment in which expressions are evaluated.

use std::cell::Cell;
use std::sync::Arc;

use sql_types::{Datum, Error, Result, SqlState, Timestamp, Zone};

use crate::environment::Environment;
use crate::functions::RegexCache;

/// The settings and caches of one task or query. The default has the time zone UTC and no clock.
#[derive(Debug, Default)]
pub struct Context {
    zone: Zone,
    now: Option<Timestamp>,
    environment: Option<Arc<dyn Environment>>,
    /// The limit of `row_bytes`.
    max_row_bytes: Option<usize>,
    /// The size of the values that functions and casts have returned for the current row.
    row_bytes: Cell<usize>,
    pub(crate) regexes: RegexCache,
}

/// A clone has separate caches.
impl Clone for Context {
    fn clone(&self) -> Self {
        self.in_zone(self.zone.clone())
    }
}

impl Context {
    pub fn new(zone: Zone) -> Self {
        Self { zone, ..Self::default() }
    }

    /// Returns the context of an ad-hoc query, which can read its session and the system catalog.
    pub fn with_environment(zone: Zone, environment: Arc<dyn Environment>) -> Self {
        Self { environment: Some(environment), ..Self::new(zone) }
    }

    /// Returns a clone with another time zone.
    #[must_use]
    pub fn in_zone(&self, zone: Zone) -> Self {
        Self {
            now: self.now,
            environment: self.environment.clone(),
            max_row_bytes: self.max_row_bytes,
            ..Self::new(zone)
        }
    }

    /// Limits the size of all values that are computed between two calls of [`Self::start_row`].
    pub fn limit_row(&mut self, bytes: usize) {
        self.max_row_bytes = Some(bytes);
    }

    #[inline]
    pub fn start_row(&self) {
        self.row_bytes.set(0);
    }

    /// Counts a computed value towards the limit of its row.
    #[inline]
    pub(crate) fn count(&self, value: Datum) -> Result<Datum> {
        let Some(limit) = self.max_row_bytes else { return Ok(value) };
        self.row_bytes.update(|bytes| bytes.saturating_add(value.heap_size()));
        if self.row_bytes.get() > limit { Err(row_too_large(limit)) } else { Ok(value) }
    }

    pub fn has_environment(&self) -> bool {
        self.environment.is_some()
    }

    /// Returns the session. The planner rejects the expressions that need one if there is none.
    pub fn environment(&self) -> Result<&dyn Environment> {
        self.environment.as_deref().ok_or_else(|| Error::internal("there is no session here"))
    }

    pub fn zone(&self) -> &Zone {
        &self.zone
    }

    /// Sets the result of `now()`, in UTC.
    pub fn set_now(&mut self, now: Timestamp) {
        self.now = Some(now);
    }

    pub(crate) fn now(&self) -> Result<Timestamp> {
        self.now.ok_or_else(|| Error::internal("the current time is unavailable here"))
    }
}

#[cold]
fn row_too_large(limit: usize) -> Error {
    let message = format!("the values of one row exceed the memory limit of {limit} bytes");
    Error::new(SqlState::OutOfMemory, message)
}
