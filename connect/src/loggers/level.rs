//! Kafka's names of log levels.

/// A Kafka Connect log level. Greater levels are more verbose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Off,
    /// Never emitted by Vltava.
    Fatal,
    Error,
    Warn,
    Info,
    Debug,
    Trace,
    All,
}

const LEVELS: [(Level, &str); 8] = [
    (Level::Off, "OFF"),
    (Level::Fatal, "FATAL"),
    (Level::Error, "ERROR"),
    (Level::Warn, "WARN"),
    (Level::Info, "INFO"),
    (Level::Debug, "DEBUG"),
    (Level::Trace, "TRACE"),
    (Level::All, "ALL"),
];

impl Level {
    /// Parses a level name, ignoring case.
    pub fn parse(name: &str) -> Option<Level> {
        LEVELS
            .iter()
            .find(|(_, level_name)| level_name.eq_ignore_ascii_case(name))
            .map(|(level, _)| *level)
    }

    pub fn name(self) -> &'static str {
        LEVELS[self as usize].1
    }

    pub(super) fn directive(self) -> &'static str {
        match self {
            Level::Off | Level::Fatal => "off",
            Level::Error => "error",
            Level::Warn => "warn",
            Level::Info => "info",
            Level::Debug => "debug",
            Level::Trace | Level::All => "trace",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_names_case_insensitively() {
        for (level, name) in LEVELS {
            assert_eq!((level.name(), Level::parse(&name.to_lowercase())), (name, Some(level)));
        }
        assert_eq!(Level::parse("LOUD"), None);
    }
}
