//! Results and errors in a form that both systems can produce.

use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fmt, thread};

use sql::{Catalog, Relation};
use sql_expr::user::UserFunction;
use sql_types::{Datum, Error, SqlState, Zone, text};

/// A longer text counts as rejected, so that PostgreSQL need not build and send it.
pub(crate) const MAX_VALUE_BYTES: usize = 1 << 20;
/// The time after which a case that is still running is printed.
const SLOW_CASE: Duration = Duration::from_secs(20);

pub(crate) type Outcome<T> = Result<T, Failure>;
pub(crate) type TextRow = Vec<Option<String>>;

/// An error. Errors are equal if they have the same SQLSTATE.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) state: String,
    pub(crate) message: String,
}

impl Failure {
    /// Returns whether the error admits that a feature or a size is unsupported.
    pub(crate) fn is_rejection(&self) -> bool {
        let states = [SqlState::FeatureNotSupported, SqlState::ProgramLimitExceeded];
        states.iter().any(|state| state.code() == self.state)
    }
}

impl PartialEq for Failure {
    fn eq(&self, other: &Self) -> bool {
        self.state == other.state
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error {}: {}", self.state, self.message)
    }
}

/// Runs our side of a case. A panic becomes a failure, so that one run reports all defects.
pub(crate) fn capture<T>(case: &str, run: impl FnOnce() -> sql_types::Result<T>) -> Outcome<T> {
    let (done, watchdog) = mpsc::channel::<()>();
    let result = thread::scope(|scope| {
        scope.spawn(move || {
            if watchdog.recv_timeout(SLOW_CASE) == Err(RecvTimeoutError::Timeout) {
                // The harness would hold back `eprintln!` until the test ends.
                drop(writeln!(io::stderr(), "still running after {SLOW_CASE:?}: {case}"));
            }
        });
        let result = panic::catch_unwind(AssertUnwindSafe(run));
        drop(done);
        result
    });
    match result {
        Ok(result) => result.map_err(|error| Failure {
            state: error.state().code().to_owned(),
            message: error.message().to_owned(),
        }),
        Err(payload) => {
            let formatted = payload.downcast_ref::<String>().map(String::as_str);
            let message = formatted.or(payload.downcast_ref::<&str>().copied()).unwrap_or_default();
            Err(Failure { state: "panic".to_owned(), message: message.to_owned() })
        }
    }
}

pub(crate) fn to_text(value: &Datum, zone: &Zone) -> sql_types::Result<Option<String>> {
    if value.is_null() {
        return Ok(None);
    }
    let text = text::to_string(value, zone)?;
    if text.len() > MAX_VALUE_BYTES {
        return Err(Error::new(SqlState::ProgramLimitExceeded, "the value is too long to compare"));
    }
    Ok(Some(text))
}

/// The cases declare all relations that they read.
#[derive(Debug)]
pub(crate) struct EmptyCatalog;

impl Catalog for EmptyCatalog {
    fn topic(&self, _: &str) -> sql_types::Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}
