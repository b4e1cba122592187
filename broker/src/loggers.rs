//! Log levels, which `kafka-configs.sh --entity-type broker-loggers` reads and changes.
//!
//! Logging belongs to the process, so the program that initializes it calls [`register`].

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::OnceLock;

use quorum::controller::{ConfigError, ConfigOp};
use tracing::level_filters::LevelFilter;

const ROOT: &str = "root";
const LEVELS: [&str; 6] = ["FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"];

static LOGGERS: OnceLock<&dyn Loggers> = OnceLock::new();

/// The loggers of a process. Levels have Log4j's names, such as `WARN`.
pub trait Loggers: Sync {
    /// Returns the level of each known logger, including `root`.
    fn levels(&self) -> BTreeMap<String, String>;

    /// Sets the level of a logger and its descendants.
    fn set_level(&self, logger: &str, level: &str) -> Result<(), Box<dyn Error>>;
}

/// Lets clients change log levels. Only the first call has an effect.
pub fn register(loggers: &'static dyn Loggers) {
    LOGGERS.get_or_init(|| loggers);
}

/// Returns the known loggers and their parent modules, since tools alter only listed names.
pub(crate) fn levels() -> BTreeMap<String, String> {
    let current = LOGGERS.get().map_or_default(|loggers| loggers.levels());
    let max_level = || LevelFilter::current().to_string().to_uppercase();
    let root = current.get(ROOT).cloned().unwrap_or_else(max_level);
    let mut levels = current.clone();
    for name in current.keys() {
        let mut inherited = root.clone();
        for (end, _) in name.match_indices("::") {
            inherited = levels.entry(name[..end].to_owned()).or_insert(inherited).clone();
        }
    }
    levels.insert(ROOT.to_owned(), root);
    levels
}

/// Validates all changes before it applies any. Deleting a level resets it to the root's.
pub(crate) fn alter(
    changes: &[(String, ConfigOp)],
    validate_only: bool,
) -> Result<(), ConfigError> {
    let rejected = |message: &str| ConfigError::Request(message.to_owned());
    let loggers = LOGGERS
        .get()
        .ok_or_else(|| rejected("the program that embeds this broker manages its log levels"))?;
    let current = levels();
    let mut updates = Vec::new();
    for (name, op) in changes {
        if !current.contains_key(name) {
            return Err(ConfigError::Unknown { kind: "logger", key: name.clone(), nearest: None });
        }
        let level = match op {
            ConfigOp::Set(level) if LEVELS.contains(&level.as_str()) => level,
            ConfigOp::Set(level) => {
                let reason = format!("expected one of {}", LEVELS.join(", "));
                return Err(ConfigError::Invalid {
                    key: name.clone(),
                    value: level.clone(),
                    reason,
                });
            }
            ConfigOp::Delete if name != ROOT => &current[ROOT],
            ConfigOp::Delete => return Err(rejected("the root logger's level cannot be deleted")),
            _ => return Err(rejected("loggers do not support APPEND or SUBTRACT")),
        };
        updates.push((name, level));
    }
    // A parent overwrites the levels of its descendants, so it goes first.
    updates.sort_by_key(|(name, _)| (*name != ROOT, *name));
    if validate_only {
        return Ok(());
    }
    for (name, level) in updates {
        loggers.set_level(name, level).map_err(|error| rejected(&error.to_string()))?;
    }
    Ok(())
}
