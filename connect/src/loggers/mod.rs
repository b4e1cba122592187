//! The levels of this process's loggers, which the REST API shows and changes as Kafka Connect's does.
//!
//! A logger is a `tracing` target: the path of one of our modules, such as `connect::runtime::task`. As a Java logger, it is
//! known once the process has come to its first message.
//!
//! * `level`: Kafka's names of levels.
//! * `levels`: which logger has which level.
//! * `cluster`: changes for all workers of a group, in the config topic.
//!
//! The program that sets up logging [`adjust`]s it here. In a program that does not, the levels are its own and stay as they
//! are.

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

/// Most loggers with a level of their own.
const MAX_SET: usize = 1_000;

/// Makes the process log what the directives of a filter say.
type Apply = Box<dyn Fn(&str) -> Result<(), String> + Send + Sync>;

/// The process's logging, if it may be changed here.
static LOGGING: OnceLock<Logging> = OnceLock::new();
/// The targets of the messages that the process has come to.
static KNOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

struct Logging {
    levels: Mutex<Levels>,
    apply: Apply,
}

/// Why a level was not changed.
#[derive(Debug, thiserror::Error)]
pub enum LoggersError {
    #[error(
        "the log levels of this worker cannot be changed over REST: it is part of a program that has set up its logging \
         itself; change them there"
    )]
    NotOurs,
    #[error(
        "{MAX_SET} loggers already have explicit levels; set the level of a parent logger, such as root, first"
    )]
    TooMany,
    #[error("failed to change the log levels: {0}")]
    Apply(String),
}

/// Lets the REST API change the levels of a process that logs what `directives` say (those of `tracing`'s `EnvFilter`);
/// `apply` makes it log by others. Only the first call in a process counts.
pub fn adjust(
    directives: &str,
    apply: impl Fn(&str) -> Result<(), String> + Send + Sync + 'static,
) {
    LOGGING.get_or_init(|| Logging {
        levels: Mutex::new(Levels::of(directives)),
        apply: Box::new(apply),
    });
}

/// Notes a target, for a subscriber that comes to its first message.
pub fn note(target: &str) {
    let mut known = KNOWN.lock();
    if !known.contains(target) {
        known.insert(target.to_owned());
    }
}

/// Every logger that is known and not off. In a program with logging of its own, only the highest level that any of them has is
/// known.
pub(crate) fn all() -> BTreeMap<String, LoggerLevel> {
    match LOGGING.get() {
        Some(logging) => logging.levels.lock().all(&known()),
        None => BTreeMap::from([(ROOT.to_owned(), highest())]),
    }
}

/// One logger; none that is not known.
pub(crate) fn get(name: &str) -> Option<LoggerLevel> {
    match LOGGING.get() {
        Some(logging) => logging.levels.lock().get(name, &known()),
        None => name.eq_ignore_ascii_case(ROOT).then(highest),
    }
}

/// Sets the level of a logger and of all below it. Returns those whose level was another one.
///
/// # Errors
/// When the program's logging is its own, or too many loggers have levels of their own.
pub(crate) fn set(name: &str, level: Level) -> Result<Vec<String>, LoggersError> {
    let logging = LOGGING.get().ok_or(LoggersError::NotOurs)?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let known = known();
    let mut levels = logging.levels.lock();
    let mut new = levels.clone();
    let changed = new.set(name, level, &known, u64::try_from(now.as_millis()).unwrap_or(u64::MAX));
    if new.count() > MAX_SET.max(levels.count()) {
        return Err(LoggersError::TooMany);
    }
    (logging.apply)(&new.directives()).map_err(LoggersError::Apply)?;
    *levels = new;
    Ok(changed)
}

/// Whether [`set`] works here.
pub(crate) fn check() -> Result<(), LoggersError> {
    LOGGING.get().map(|_| ()).ok_or(LoggersError::NotOurs)
}

/// A copy: while levels change, `tracing` asks for the targets again.
fn known() -> BTreeSet<String> {
    KNOWN.lock().clone()
}

fn highest() -> LoggerLevel {
    let level = LevelFilter::current().to_string();
    let level = Level::parse(&level).unwrap_or(Level::Off).name();
    LoggerLevel { level, last_modified: None }
}
