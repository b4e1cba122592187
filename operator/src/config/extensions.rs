//! Functions that the binary provides, because the operator links neither Streams nor the broker.

use std::collections::BTreeMap;
use std::fmt;

use crate::config::app_library::AppLibrary;

/// Returns the problems that would prevent a broker from starting with these properties.
pub type BrokerConfigCheck = fn(&BTreeMap<String, String>) -> Vec<String>;

/// Optional functions for [`crate::run_with_extensions`].
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
pub struct Extensions {
    /// Checks edits of applications against their state, and resets applications.
    pub apps: Option<&'static dyn AppLibrary>,
    /// Validates a Cluster's `spec.config` before a broker is restarted for it.
    pub check_broker_config: Option<BrokerConfigCheck>,
}

impl fmt::Debug for Extensions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Extensions").finish_non_exhaustive()
    }
}
