//! Defining and reading configuration keys, and the keys that both connectors have.
//!
//! The text of a key says where it departs from Confluent's: after `Differs:`, or beginning with `Missing:`.

use connect_api::config::{
    Config, ConfigDef, ConfigKey, ConfigType, Importance, Parsed, Validator,
};

use crate::error::Problem;

pub(crate) const URL: &str = "connection.url";
pub(crate) const USER: &str = "connection.user";
pub(crate) const PASSWORD: &str = "connection.password";
pub(crate) const ATTEMPTS: &str = "connection.attempts";
pub(crate) const BACKOFF: &str = "connection.backoff.ms";
pub(crate) const DIALECT: &str = "dialect.name";
pub(crate) const TIMEZONE: &str = "db.timezone";
pub(crate) const QUOTE: &str = "quote.sql.identifiers";

/// The largest count or number of milliseconds, as in Java's `int`.
pub(crate) const MAX_NUMBER: i64 = i32::MAX as i64;

/// Most rows in a batch.
pub(crate) const MAX_BATCH_ROWS: i64 = 1_000_000;

pub(crate) fn optional(name: &str, type_: ConfigType, doc: &str) -> ConfigKey {
    ConfigKey::optional(name, type_).doc(Importance::Medium, doc)
}

pub(crate) fn text(name: &str, default: &str, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::String, default).doc(Importance::Medium, doc)
}

pub(crate) fn flag(name: &str, default: bool, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Boolean, default.to_string())
        .doc(Importance::Medium, doc)
}

pub(crate) fn number(name: &str, default: i64, (min, max): (i64, i64), doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Long, default.to_string())
        .doc(Importance::Low, doc)
        .check(Validator::Range { min: Some(min), max: Some(max) })
}

/// A key of Confluent's that is not built: any value is refused.
pub(crate) fn missing(name: &str, instead: &str) -> ConfigKey {
    let refuse = |text: &str| match text {
        "" => Ok(()),
        _ => Err("This key is not supported; remove it".to_owned()),
    };
    ConfigKey::optional(name, ConfigType::String)
        .doc(Importance::Low, format!("Missing: {instead}"))
        .check(Validator::Custom(refuse))
}

/// The keys of the connection, followed by `own`.
pub(crate) fn define(own: impl IntoIterator<Item = ConfigKey>) -> ConfigDef {
    let common = [
        ConfigKey::required(URL, ConfigType::String).doc(
            Importance::High,
            "The database, as a `jdbc:postgresql:`, `jdbc:mysql:` or `jdbc:mariadb:` URL.",
        ),
        optional(USER, ConfigType::String, "The user, unless the URL names one."),
        optional(PASSWORD, ConfigType::Password, "The password, unless the URL has one."),
        number(
            ATTEMPTS,
            3,
            (1, MAX_NUMBER),
            "How often a source task tries to connect at its start, before the worker starts it anew. Differs: a sink, and a source that has connected, try without end.",
        ),
        number(BACKOFF, 10_000, (0, MAX_NUMBER), "The wait between attempts to connect."),
        optional(
            DIALECT,
            ConfigType::String,
            "`PostgreSqlDatabaseDialect` or `MySqlDatabaseDialect`. It must agree with the URL.",
        ),
        text(TIMEZONE, "UTC", "The time zone of columns that have none."),
        text(
            QUOTE,
            "always",
            "`always` or `never`. Differs: names are quoted anyway; with `never`, the sink writes PostgreSQL's in lower case.",
        ),
        missing("jdbc.credentials.provider.class", "use a config provider."),
        missing("date.calendar.system", "dates are in the proleptic Gregorian calendar."),
    ];
    common.into_iter().chain(own).fold(ConfigDef::new(), ConfigDef::define)
}

/// The values of a configuration. It has no `Debug`, because the URL may have a password in it.
pub(crate) struct Values(Parsed);

impl Values {
    pub(crate) fn read(def: &ConfigDef, config: &Config) -> Result<Values, Problem> {
        let (parsed, problems) = def.parse(config);
        match problems.first() {
            Some(problem) => Err(Problem::new(&problem.key, &problem.message)),
            None => Ok(Values(parsed)),
        }
    }

    /// None also for empty text.
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.0.text(key).filter(|text| !text.is_empty())
    }

    pub(crate) fn list(&self, key: &str) -> Vec<String> {
        self.0.list(key).iter().filter(|item| !item.is_empty()).cloned().collect()
    }

    pub(crate) fn is_true(&self, key: &str) -> bool {
        self.0.is_true(key)
    }

    pub(crate) fn int(&self, key: &str) -> Option<i64> {
        self.0.int(key)
    }

    /// None for a negative number, which stands for no limit.
    pub(crate) fn limit(&self, key: &str) -> Option<usize> {
        usize::try_from(self.int(key)?).ok()
    }

    pub(crate) fn count(&self, key: &str) -> usize {
        self.limit(key).unwrap_or_default()
    }

    pub(crate) fn duration(&self, key: &str) -> std::time::Duration {
        std::time::Duration::from_millis(self.count(key) as u64)
    }

    /// What the key's word, in any letter case, stands for.
    pub(crate) fn choice<T: Copy>(&self, key: &str, words: &[(&str, T)]) -> Result<T, Problem> {
        choose(key, self.text(key).unwrap_or_default(), words)
    }
}

pub(crate) fn choose<T: Copy>(key: &str, given: &str, words: &[(&str, T)]) -> Result<T, Problem> {
    let found = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(given));
    found.map(|(_, meaning)| *meaning).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        Problem::new(key, format!("\"{given}\" is none of: {}", words.join(", ")))
    })
}
