//! Deliberate bugs, which show that the simulation's checks are effective.
//!
//! A bug is one line at its site, such as `planted!(FetchBeforeFlush, end => i64::MAX)`. The line
//! expands to nothing, except with the feature `enabled` and in its own crate's unit tests. The
//! crate `sim` describes each bug, activates one at a time, and tests that a scenario detects it.

#![doc(hidden)]

/// Whether this build contains the planted bugs.
pub const ENABLED: bool = cfg!(feature = "enabled");

/// Executes a statement while the named bug is active.
#[cfg(not(feature = "enabled"))]
#[macro_export]
macro_rules! planted {
    ($($bug:tt)*) => {
        #[cfg(test)]
        $crate::expand!($($bug)*);
    };
}

#[cfg(feature = "enabled")]
pub use expand as planted;

/// Executes a statement while the named bug is active, and while the condition after `if` holds.
///
/// The form `name => value` shadows an immutable variable instead, and `mut name => statement` lets
/// the statement modify one.
#[macro_export]
macro_rules! expand {
    ($bug:ident if $condition:expr => $statement:stmt) => {
        if $crate::is_active(stringify!($bug)) && $condition {
            $statement
        }
    };
    ($bug:ident, mut $name:ident => $statement:stmt) => {
        let mut $name = $name;
        $crate::expand!($bug, $statement);
    };
    ($bug:ident, $name:ident => $value:expr) => {
        let $name = if $crate::is_active(stringify!($bug)) { $value } else { $name };
    };
    ($bug:ident, $statement:stmt) => {
        if $crate::is_active(stringify!($bug)) {
            $statement
        }
    };
}

pub use active::{activate, active, is_active};

mod active {
    use std::cell::Cell;

    thread_local! {
        static ACTIVE: Cell<Option<&'static str>> = const { Cell::new(None) };
    }

    /// Sets the bug that is active on this thread.
    pub fn activate(bug: Option<&'static str>) {
        ACTIVE.set(bug);
    }

    /// Returns the bug that is active on this thread.
    pub fn active() -> Option<&'static str> {
        ACTIVE.get()
    }

    pub fn is_active(bug: &str) -> bool {
        active() == Some(bug)
    }
}
