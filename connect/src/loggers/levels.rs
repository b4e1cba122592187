//! Logger level state, without I/O or clocks.
//!
//! As in `tracing` filters, a level applies by name prefix, and the longest match wins. Span and
//! field directives are kept until a level is set for their logger.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::Level;

/// The name of the root logger.
pub const ROOT: &str = "root";

/// A logger's level and modification time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LoggerLevel {
    pub level: &'static str,
    /// When the level was last changed here, in milliseconds since 1970.
    pub last_modified: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Levels {
    /// Levels by name prefix. The prefix of [`ROOT`] is empty.
    set: BTreeMap<String, Level>,
    /// Directives on spans.
    span_directives: Vec<String>,
    modified: BTreeMap<String, u64>,
}

impl Levels {
    /// Reads the directives that a filter prints.
    pub(super) fn parse(directives: &str) -> Levels {
        let mut levels = Levels::default();
        for directive in directives.split(',') {
            let (name, level) = directive.rsplit_once('=').unwrap_or(("", directive));
            match Level::parse(level) {
                Some(level) if !name.contains('[') => {
                    levels.set.insert(name.to_owned(), level);
                }
                _ => levels.span_directives.push(directive.to_owned()),
            }
        }
        levels
    }

    pub(super) fn directives(&self) -> String {
        let set = self.set.iter().filter(|(name, _)| is_target(name));
        let set = set.map(|(name, level)| match name.as_str() {
            "" => level.directive().to_owned(),
            name => format!("{name}={}", level.directive()),
        });
        set.chain(self.span_directives.iter().cloned()).collect::<Vec<_>>().join(",")
    }

    /// Returns the level of a `known` or explicitly configured logger.
    pub(super) fn get(&self, name: &str, known: &BTreeSet<String>) -> Option<LoggerLevel> {
        let name = full_name(name);
        let is_known = name == ROOT || self.set.contains_key(name) || known.contains(name);
        is_known.then(|| self.logger_level(name))
    }

    /// Returns all `known` or explicitly configured loggers that are not off.
    pub(super) fn all(&self, known: &BTreeSet<String>) -> BTreeMap<String, LoggerLevel> {
        let names = self.names(known).into_iter().filter(|name| self.level(name) != Level::Off);
        names.map(|name| (name.to_owned(), self.logger_level(name))).collect()
    }

    /// Sets the level of all loggers prefixed by `name`. Returns those that changed.
    pub(super) fn set(
        &mut self,
        name: &str,
        level: Level,
        known: &BTreeSet<String>,
        now_ms: u64,
    ) -> Vec<String> {
        let before = self.clone();
        let prefix = if full_name(name) == ROOT { "" } else { name };
        self.set.retain(|name, _| !name.starts_with(prefix));
        self.span_directives.retain(|directive| !directive.starts_with(prefix));
        self.set.insert(prefix.to_owned(), level);
        let names = self.names(known);
        let changed = names.iter().filter(|name| self.level(name) != before.level(name));
        let changed: Vec<String> = changed.map(|name| (*name).to_owned()).collect();
        let mut modified = before.modified;
        modified.retain(|name, _| names.contains(name.as_str()));
        modified.extend(changed.iter().map(|name| (name.clone(), now_ms)));
        self.modified = modified;
        changed
    }

    /// Returns the number of explicitly configured loggers.
    pub(super) fn count(&self) -> usize {
        self.set.len()
    }

    fn names<'a>(&'a self, known: &'a BTreeSet<String>) -> BTreeSet<&'a str> {
        let names = self.set.keys().chain(known).map(|name| full_name(name));
        names.chain([ROOT]).collect()
    }

    fn logger_level(&self, name: &str) -> LoggerLevel {
        let last_modified = self.modified.get(name).copied();
        LoggerLevel { level: self.level(name).name(), last_modified }
    }

    /// Returns a logger's effective level.
    fn level(&self, name: &str) -> Level {
        let name = if name == ROOT { "" } else { name };
        let longest = self.set.iter().rev().find(|(prefix, _)| name.starts_with(prefix.as_str()));
        longest.map_or(Level::Off, |(_, level)| *level)
    }
}

/// Returns a logger's display name. Kafka matches "root" case-insensitively.
fn full_name(name: &str) -> &str {
    if name.is_empty() || name.eq_ignore_ascii_case(ROOT) { ROOT } else { name }
}

/// Returns whether `name` is a valid target. Others, such as Java classes, do not affect the
/// filter.
fn is_target(name: &str) -> bool {
    name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | ':' | '-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known() -> BTreeSet<String> {
        ["client::fetch", "connect::lifecycle", "connect::rest"].map(str::to_owned).into()
    }

    fn level<'a>(levels: &Levels, name: &str) -> Option<&'a str> {
        levels.get(name, &known()).map(|level| level.level)
    }

    #[test]
    fn level_applies_to_descendants() {
        let mut levels = Levels::parse("connect::rest=trace,client=warn,info");
        assert_eq!(level(&levels, "client::fetch"), Some("WARN"));
        assert_eq!(level(&levels, "connect::lifecycle"), Some("INFO"));
        assert_eq!(level(&levels, "Root"), Some("INFO"));
        assert_eq!(level(&levels, "connect"), None);

        let changed = levels.set("connect", Level::Debug, &known(), 7);
        assert_eq!(changed, ["connect", "connect::lifecycle", "connect::rest"]);
        assert_eq!(levels.directives(), "info,client=warn,connect=debug");
        let displayed = LoggerLevel { level: "DEBUG", last_modified: Some(7) };
        assert_eq!(levels.get("connect::rest", &known()), Some(displayed));
        assert_eq!(levels.set("connect", Level::Debug, &known(), 8), [""; 0]);

        levels.set("ROOT", Level::Error, &known(), 9);
        assert_eq!(levels.directives(), "error");
        assert_eq!(levels.all(&known()).len(), 4);
        levels.set("client", Level::Off, &known(), 10);
        assert_eq!(levels.all(&known()).len(), 3);
        assert_eq!(levels.set("a.b=c,d", Level::Info, &known(), 11), ["a.b=c,d"]);
        assert_eq!(levels.directives(), "error,client=off");
    }

    #[test]
    fn keeps_span_directives_until_logger_is_set() {
        let filter = "connect[task{id=1}]=trace,info";
        let mut levels = Levels::parse(filter);
        levels.set("client", Level::Debug, &known(), 0);
        assert_eq!(levels.directives(), "info,client=debug,connect[task{id=1}]=trace");
        levels.set("connect", Level::Debug, &known(), 0);
        assert_eq!(levels.directives(), "info,client=debug,connect=debug");
    }
}
