//! `jdbc:` URLs. No error quotes any of a URL's text that might be a password.

mod parameters;
#[cfg(test)]
mod tests;

use std::time::Duration;

use percent_encoding::percent_decode_str;

pub(crate) use connect_databases::Secret;
pub(crate) use connect_databases::tls::{Tls, TlsMode};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DatabaseKind {
    Postgres,
    /// Also MariaDB.
    MySql,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UrlError {
    #[error("the URL must begin with jdbc:postgresql://, jdbc:mysql:// or jdbc:mariadb://")]
    Scheme,
    #[error("the URL must name one server, as host or host:port")]
    Server,
    #[error(
        "the URL cannot be read; put & between its parameters, and write /, ?, & and @ within a password as %2F, %3F, %26 and %40"
    )]
    Escapes,
    #[error("the URL's parameter {0} is not supported; remove it")]
    Unsupported(String),
    #[error("the URL's parameter {0} has a value that is not known")]
    Value(&'static str),
    #[error(
        "the URL requires verification of the server's certificate; specify the CA file with \
         sslrootcert or serverSslCert"
    )]
    NoAuthority,
}

/// A database's address and credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Url {
    pub(crate) database_kind: DatabaseKind,
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) database: Option<String>,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<Secret>,
    pub(crate) tls: Tls,
    /// PostgreSQL's `search_path`.
    pub(crate) current_schema: Option<String>,
    /// PostgreSQL's `application_name`.
    pub(crate) application: Option<String>,
    /// How long a sink waits for the server.
    pub(crate) socket_timeout: Option<Duration>,
    /// Whether PostgreSQL may keep named statements, which a transaction pooler cannot route.
    pub(crate) named_statements: bool,
}

impl Url {
    pub(crate) fn parse(text: &str) -> Result<Url, UrlError> {
        let (scheme, rest) = text.trim().split_once("://").ok_or(UrlError::Scheme)?;
        let (database_kind, default_port) = match scheme.to_ascii_lowercase().as_str() {
            "jdbc:postgresql" => (DatabaseKind::Postgres, 5432),
            "jdbc:mysql" | "jdbc:mariadb" => (DatabaseKind::MySql, 3306),
            _ => return Err(UrlError::Scheme),
        };
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
        // These are the rest of a password, or parameters after a wrong separator: they must not be
        // shown as a database's name.
        if database.contains(['@', '/', ';', '&', '=']) {
            return Err(UrlError::Escapes);
        }
        let (login, server) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        reject_password_in(user)?;
        let (host, port) = host_and_port(server, default_port).ok_or(UrlError::Server)?;
        let mut url = Url {
            database_kind,
            host: host.to_owned(),
            port,
            database: decode(database)?,
            user: decode(user)?,
            password: decode(password)?.map(Secret),
            tls: Tls { mode: TlsMode::Prefer, authority: None },
            current_schema: None,
            application: None,
            socket_timeout: None,
            named_statements: true,
        };
        parameters::apply(&mut url, query)?;
        Ok(url)
    }
}

/// After a wrong separator the password is part of another value, which the server may quote in an
/// error.
fn reject_password_in(value: &str) -> Result<(), UrlError> {
    if value.to_ascii_lowercase().contains("password=") { Err(UrlError::Escapes) } else { Ok(()) }
}

fn host_and_port(server: &str, default_port: u16) -> Option<(&str, u16)> {
    let (host, port) = match server.strip_prefix('[') {
        Some(rest) => rest.split_once(']')?,
        None => server.split_at(server.find(':').unwrap_or(server.len())),
    };
    let port = if port.is_empty() { default_port } else { port.strip_prefix(':')?.parse().ok()? };
    let is_valid_host = host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:".contains(c));
    (is_valid_host && !host.is_empty()).then_some((host, port))
}

/// None for empty text.
fn decode(text: &str) -> Result<Option<String>, UrlError> {
    let decoded = percent_decode_str(text).decode_utf8().map_err(|_| UrlError::Escapes)?;
    Ok((!decoded.is_empty()).then(|| decoded.into_owned()))
}
