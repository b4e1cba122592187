//! Defining and reading configuration keys, and the keys that both connectors have.
//!
//! A description marks differences from Confluent's with `Differs:` or `Missing:`.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Validator};
pub(crate) use connect_databases::keys::{
    MAX_NUMBER, Values, choose, flag, number, optional, text,
};

pub(crate) const URL: &str = "connection.url";
pub(crate) const USER: &str = "connection.user";
pub(crate) const PASSWORD: &str = "connection.password";
pub(crate) const ATTEMPTS: &str = "connection.attempts";
pub(crate) const BACKOFF: &str = "connection.backoff.ms";
pub(crate) const DIALECT: &str = "dialect.name";
pub(crate) const TIMEZONE: &str = "db.timezone";
pub(crate) const QUOTE: &str = "quote.sql.identifiers";

/// Most rows in a batch.
pub(crate) const MAX_BATCH_ROWS: i64 = 1_000_000;

/// Defines an unsupported key. Any value is rejected.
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
            "How often a source task tries to connect at its start, before the worker restarts it. Differs: a sink, and a source that has connected, try without end.",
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
