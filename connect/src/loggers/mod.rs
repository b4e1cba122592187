//! Log levels, which the REST API reads and changes as in Kafka Connect.
//!
//! A logger is a `tracing` target, which is a module path such as `connect::tasks::sink_task`. As
//! in Java, it becomes known when its first log statement is reached.
//!
//! * `level`: Kafka's names of levels.
//! * `levels`: per-logger levels.
//! * `cluster`: changes for all workers of a group, in the config topic.
//!
//! The program that initializes logging calls [`adjust`]. Otherwise, levels cannot be changed.

pub(crate) mod cluster;
mod level;
mod levels;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::time::{SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use tracing::level_filters::LevelFilter;

use levels::Levels;

pub use level::Level;
pub use levels::{LoggerLevel, ROOT};

/// Maximum number of explicitly configured loggers.
const MAX_CONFIGURED_LOGGERS: usize = 1_000;

/// Installs new filter directives.
type Apply = Box<dyn Fn(&str) -> Result<(), String> + Send + Sync>;

/// The process's logging, if it may be changed here.
static LOGGING: OnceLock<Logging> = OnceLock::new();
/// The log targets seen so far.
static KNOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

struct Logging {
    levels: Mutex<Levels>,
    apply: Apply,
}

/// An error changing a log level.
#[derive(Debug, thiserror::Error)]
pub enum LoggersError {
    #[error(
        "the log levels of this worker cannot be changed over REST: it is part of a program that has set up its logging \
         itself; change them there"
    )]
    NotOurs,
    #[error(
        "{MAX_CONFIGURED_LOGGERS} loggers already have explicit levels; set the level of a parent logger, such as root, first"
    )]
    TooMany,
    #[error("failed to change the log levels: {0}")]
    Apply(String),
}

/// Enables log level changes over REST. `directives` is the current `EnvFilter`, and `apply`
/// installs a new one. Only the first call has an effect.
pub fn adjust(
    directives: &str,
    apply: impl Fn(&str) -> Result<(), String> + Send + Sync + 'static,
) {
    LOGGING.get_or_init(|| Logging {
        levels: Mutex::new(Levels::parse(directives)),
        apply: Box::new(apply),
    });
}

/// Registers a target when the subscriber first sees it.
pub fn note(target: &str) {
    let mut known = KNOWN.lock();
    if !known.contains(target) {
        known.insert(target.to_owned());
    }
}

/// Returns all known loggers that are not off. With externally managed logging, only the maximum
/// level is known.
pub fn all() -> BTreeMap<String, LoggerLevel> {
    match LOGGING.get() {
        Some(logging) => logging.levels.lock().all(&known()),
        None => BTreeMap::from([(ROOT.to_owned(), max_level())]),
    }
}

pub(crate) fn get(name: &str) -> Option<LoggerLevel> {
    match LOGGING.get() {
        Some(logging) => logging.levels.lock().get(name, &known()),
        None => name.eq_ignore_ascii_case(ROOT).then(max_level),
    }
}

/// Sets the level of a logger and its descendants. Returns those that changed.
///
/// # Errors
/// If logging is externally managed, or too many loggers are explicitly configured.
pub fn set(name: &str, level: Level) -> Result<Vec<String>, LoggersError> {
    let logging = LOGGING.get().ok_or(LoggersError::NotOurs)?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let known = known();
    let mut levels = logging.levels.lock();
    let mut new = levels.clone();
    let changed = new.set(name, level, &known, u64::try_from(now.as_millis()).unwrap_or(u64::MAX));
    if new.count() > MAX_CONFIGURED_LOGGERS.max(levels.count()) {
        return Err(LoggersError::TooMany);
    }
    (logging.apply)(&new.directives()).map_err(LoggersError::Apply)?;
    *levels = new;
    Ok(changed)
}

/// Checks that [`set`] is available.
pub(crate) fn check() -> Result<(), LoggersError> {
    LOGGING.get().map(|_| ()).ok_or(LoggersError::NotOurs)
}

/// Returns a copy, because `tracing` re-registers targets while levels change.
fn known() -> BTreeSet<String> {
    KNOWN.lock().clone()
}

fn max_level() -> LoggerLevel {
    let level = LevelFilter::current().to_string();
    let level = Level::parse(&level).unwrap_or(Level::Off).name();
    LoggerLevel { level, last_modified: None }
}
