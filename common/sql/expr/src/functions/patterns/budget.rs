//! The limit on the work of one call of a pattern function.

use sql_types::{Error, Result, SqlState};

/// A step examines one byte, or one state of an automaton.
pub(super) const MAX_STEPS: usize = 1 << 29;

/// The steps that a call has taken. Some patterns need quadratic time, which would stall a task.
///
/// The count depends only on the arguments, so a call always has the same outcome.
#[derive(Debug, Default)]
pub(super) struct Budget(usize);

impl Budget {
    #[inline]
    pub(super) fn spend(&mut self, steps: usize) -> Result<()> {
        self.0 = self.0.saturating_add(steps);
        if self.0 > MAX_STEPS {
            let message = "matching the pattern takes too many steps";
            let error = Error::new(SqlState::ProgramLimitExceeded, message);
            return Err(error.with_hint("simplify the pattern, or shorten the text"));
        }
        Ok(())
    }
}
