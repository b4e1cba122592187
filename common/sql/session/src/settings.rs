//! The settings of a session, which `SET` changes and `SHOW` returns.

use std::time::Duration;

use protocol::suggest;
use sql_system::SERVER_VERSION;
use sql_types::{Error, Interval, Result, SqlState, Zone, text};

/// The length of a setting that holds any text, as in PostgreSQL.
const MAX_TEXT_CHARS: usize = 63;

/// The settings that PostgreSQL sends to a client when it connects and when they change.
const REPORTED: [&str; 13] = [
    "application_name",
    "client_encoding",
    "DateStyle",
    "default_transaction_read_only",
    "in_hot_standby",
    "integer_datetimes",
    "IntervalStyle",
    "is_superuser",
    "server_encoding",
    "server_version",
    "session_authorization",
    "standard_conforming_strings",
    "TimeZone",
];

/// A setting that always has the same value.
struct Constant {
    name: &'static str,
    value: &'static str,
    /// Tells whether `SET` accepts another value, in lower case, because it has the same effect.
    accepts: fn(&str) -> bool,
}

const fn constant(name: &'static str, value: &'static str) -> Constant {
    Constant { name, value, accepts: |_| false }
}

/// A setting that cannot affect any result or message.
const fn irrelevant(name: &'static str, value: &'static str) -> Constant {
    Constant { name, value, accepts: |_| true }
}

const fn isolation(name: &'static str) -> Constant {
    Constant { name, value: "read committed", accepts: |value| value == "read uncommitted" }
}

const CONSTANTS: &[Constant] = &[
    constant("bytea_output", "hex"),
    Constant {
        name: "client_encoding",
        value: "UTF8",
        // PostgreSQL also converts nothing for SQL_ASCII, which psql selects in the C locale.
        accepts: |value| {
            matches!(value.trim_matches('\''), "utf8" | "utf-8" | "unicode" | "sql_ascii")
        },
    },
    irrelevant("client_min_messages", "notice"),
    Constant {
        name: "DateStyle",
        value: "ISO, MDY",
        accepts: |value| value.split(',').all(|part| matches!(part.trim(), "iso" | "mdy" | "us")),
    },
    constant("default_table_access_method", "heap"),
    isolation("default_transaction_isolation"),
    irrelevant("default_transaction_read_only", "on"),
    Constant { name: "extra_float_digits", value: "1", accepts: |it| matches!(it, "2" | "3") },
    constant("in_hot_standby", "off"),
    constant("integer_datetimes", "on"),
    constant("IntervalStyle", "postgres"),
    constant("is_superuser", "off"),
    irrelevant("jit", "off"),
    constant("lc_collate", "C.UTF-8"),
    constant("lc_ctype", "C.UTF-8"),
    irrelevant("lock_timeout", "0"),
    constant("max_identifier_length", "255"),
    constant("max_index_keys", "32"),
    Constant {
        name: "search_path",
        value: "public",
        accepts: |value| value.split(',').any(|schema| schema.trim().trim_matches('"') == "public"),
    },
    constant("server_encoding", "UTF8"),
    constant("server_version", SERVER_VERSION),
    constant("server_version_num", "150000"),
    constant("standard_conforming_strings", "on"),
    isolation("transaction_isolation"),
    irrelevant("transaction_read_only", "on"),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    user: String,
    application_name: String,
    pub(crate) zone: Zone,
    pub(crate) statement_timeout: Option<Duration>,
    pub(crate) skips_undecodable: bool,
    /// The time by which a record can be older than an earlier one of its partition.
    pub(crate) max_disorder: Option<Duration>,
}

impl Settings {
    pub(crate) fn new(user: &str) -> Self {
        Self { user: user.to_owned(), ..Self::default() }
    }

    /// Returns the name and the value of every setting.
    pub(crate) fn all(&self) -> Vec<(&'static str, String)> {
        let mut all = vec![
            ("application_name", self.application_name.clone()),
            ("max_disorder", self.max_disorder.map_or_else(|| "off".to_owned(), show_duration)),
            ("session_authorization", self.user.clone()),
            ("skip_undecodable", if self.skips_undecodable { "on" } else { "off" }.to_owned()),
            ("statement_timeout", show_duration(self.statement_timeout.unwrap_or_default())),
            ("TimeZone", self.zone.name().to_owned()),
        ];
        all.extend(CONSTANTS.iter().map(|constant| (constant.name, constant.value.to_owned())));
        all
    }

    pub(crate) fn reported(&self) -> Vec<(&'static str, String)> {
        let mut all = self.all();
        all.retain(|(name, _)| REPORTED.contains(name));
        all
    }

    /// Returns the usual spelling of a setting's name, and its value.
    pub(crate) fn get(&self, name: &str) -> Result<(&'static str, String)> {
        let all = self.all();
        if let Some(setting) = all.iter().find(|(other, _)| other.eq_ignore_ascii_case(name)) {
            return Ok(setting.clone());
        }
        let message = format!("unrecognized configuration parameter \"{name}\"");
        let hint = match suggest::nearest(name, all.iter().map(|(name, _)| *name)) {
            Some(similar) => format!("did you mean \"{similar}\"?"),
            None => "SHOW ALL lists the settings".to_owned(),
        };
        Err(Error::new(SqlState::UndefinedObject, message).with_hint(hint))
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) -> Result<()> {
        let (name, current) = self.get(name)?;
        let invalid = |hint: &str| {
            let message = format!("invalid value for parameter \"{name}\"");
            Error::new(SqlState::InvalidParameterValue, message).with_value(value).with_hint(hint)
        };
        let duration = || parse_duration(value).map_err(invalid);
        match name {
            "application_name" => {
                let printable = value.chars().map(|c| if c.is_control() { '?' } else { c });
                self.application_name = printable.take(MAX_TEXT_CHARS).collect();
            }
            "max_disorder" if value.eq_ignore_ascii_case("off") => self.max_disorder = None,
            "max_disorder" => self.max_disorder = Some(duration()?),
            "skip_undecodable" => {
                self.skips_undecodable =
                    text::parse_bool(value).map_err(|_| invalid("use on or off"))?;
            }
            "statement_timeout" => {
                self.statement_timeout = Some(duration()?).filter(|timeout| !timeout.is_zero());
            }
            "TimeZone" => self.zone = Zone::parse(value)?,
            _ if value.eq_ignore_ascii_case(&current) => {}
            _ => {
                let constant = CONSTANTS.iter().find(|constant| constant.name == name);
                if !constant.is_some_and(|constant| (constant.accepts)(&value.to_lowercase())) {
                    let message = format!("parameter \"{name}\" cannot be changed");
                    return Err(Error::new(SqlState::CantChangeRuntimeParam, message)
                        .with_hint(format!("it is always \"{current}\"")));
                }
            }
        }
        Ok(())
    }
}

/// Parses a number of milliseconds, or an interval such as `30s`.
fn parse_duration(text: &str) -> Result<Duration, &'static str> {
    const HINT: &str = "use milliseconds, or a duration with a unit such as '30s'";
    if let Ok(milliseconds) = text.trim().parse::<f64>() {
        return Duration::try_from_secs_f64(milliseconds / 1000.0).map_err(|_| HINT);
    }
    let interval = Interval::parse(text).ok().filter(|interval| interval.months == 0);
    let micros = interval.and_then(|interval| u64::try_from(interval.span()).ok());
    micros.map(Duration::from_micros).ok_or(HINT)
}

fn show_duration(duration: Duration) -> String {
    match duration.as_millis() {
        0 => "0".to_owned(),
        milliseconds if milliseconds.is_multiple_of(1000) => format!("{}s", duration.as_secs()),
        milliseconds => format!("{milliseconds}ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(name: &str, value: &str) -> Result<String, SqlState> {
        let mut settings = Settings::new("ann");
        let shown = settings.set(name, value).and_then(|()| settings.get(name));
        shown.map(|(_, value)| value).map_err(|error| error.state())
    }

    #[test]
    fn accepts_the_values_that_drivers_set() {
        for (name, value, shown) in [
            ("datestyle", "ISO", "ISO, MDY"),
            ("client_encoding", "'utf-8'", "UTF8"),
            ("search_path", "\"$user\", public", "public"),
            ("timezone", "europe/prague", "Europe/Prague"),
            ("statement_timeout", "1500", "1500ms"),
            ("statement_timeout", "2min", "120s"),
            ("statement_timeout", "0", "0"),
        ] {
            assert_eq!(set(name, value).as_deref(), Ok(shown), "{name}");
        }
    }

    #[test]
    fn rejects_values_that_would_change_results() {
        for (name, value, state) in [
            ("DateStyle", "ISO, DMY", SqlState::CantChangeRuntimeParam),
            ("client_encoding", "LATIN1", SqlState::CantChangeRuntimeParam),
            ("session_authorization", "admin", SqlState::CantChangeRuntimeParam),
            ("statement_timeout", "-1", SqlState::InvalidParameterValue),
            ("skip_undecodeable", "on", SqlState::UndefinedObject),
        ] {
            assert_eq!(set(name, value), Err(state), "{name}");
        }
    }

    #[test]
    fn every_value_can_be_set_again() {
        let mut settings = Settings::new("ann");
        for (name, value) in settings.all() {
            assert_eq!(settings.set(name, &value), Ok(()), "{name}");
        }
        assert_eq!(settings.reported().len(), REPORTED.len());
    }
}
