//! The environment in which expressions are evaluated.

use sql_types::{Error, Result, Timestamp, Zone};

use crate::functions::RegexCache;

/// The settings and caches of one task or query. The default has the time zone UTC and no clock.
#[derive(Debug, Default)]
pub struct Context {
    zone: Zone,
    now: Option<Timestamp>,
    pub(crate) regexes: RegexCache,
}

impl Context {
    pub fn new(zone: Zone) -> Self {
        Self { zone, ..Self::default() }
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
