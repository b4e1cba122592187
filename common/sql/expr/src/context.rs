//! The environment in which expressions are evaluated.

use std::sync::Arc;

use sql_types::{Error, Result, Timestamp, Zone};

use crate::environment::Environment;
use crate::functions::RegexCache;

/// The settings and caches of one task or query. The default has the time zone UTC and no clock.
#[derive(Debug, Default)]
pub struct Context {
    zone: Zone,
    now: Option<Timestamp>,
    environment: Option<Arc<dyn Environment>>,
    pub(crate) regexes: RegexCache,
}

/// A clone has separate caches.
impl Clone for Context {
    fn clone(&self) -> Self {
        Self {
            now: self.now,
            environment: self.environment.clone(),
            ..Self::new(self.zone.clone())
        }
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
