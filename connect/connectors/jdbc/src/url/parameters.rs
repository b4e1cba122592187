//! URL parameters of the PostgreSQL, MySQL and MariaDB JDBC drivers.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use super::{DatabaseKind, Secret, Tls, TlsMode, Url, UrlError, decode, reject_password_in};

/// Parameters that tune a Java driver, and have nothing to act on here.
const IGNORED_DRIVER_PARAMETERS: &str = "allowPublicKeyRetrieval autoReconnect cachePrepStmts characterEncoding connectTimeout \
    connectionTimeZone defaultFetchSize defaultRowFetchSize loginTimeout nullCatalogMeansCurrent prepStmtCacheSize \
    prepStmtCacheSqlLimit reWriteBatchedInserts rewriteBatchedStatements serverTimezone stringtype \
    tcpKeepAlive useCursorFetch useJDBCCompliantTimezoneShift useLegacyDatetimeCode useServerPrepStmts useUnicode zeroDateTimeBehavior";

const SUPPORTED_PARAMETERS: &str = "user password currentSchema ApplicationName sslmode ssl useSSL requireSSL verifyServerCertificate \
    trustServerCertificate sslrootcert serverSslCert socketTimeout prepareThreshold";

type UrlParameters = BTreeMap<&'static str, String>;

pub(super) fn apply(url: &mut Url, query: &str) -> Result<(), UrlError> {
    let mut provided = read(query)?;
    url.user = provided.remove("user").or(url.user.take());
    url.password = provided.remove("password").map(Secret).or(url.password.take());
    url.current_schema = provided.remove("currentSchema");
    url.application = provided.remove("ApplicationName");
    url.socket_timeout = provided
        .get("socketTimeout")
        .map(|text| socket_timeout(url.database_kind, text))
        .transpose()?;
    url.named_statements = provided.get("prepareThreshold").is_none_or(|count| count.trim() != "0");
    let authority = provided.remove("sslrootcert").or(provided.remove("serverSslCert"));
    let mode = match (tls_mode(url.database_kind, &provided)?, &authority) {
        (TlsMode::VerifyAuthority, None) => return Err(UrlError::NoAuthority),
        // A configured CA implies verification.
        (TlsMode::Prefer | TlsMode::Require, Some(_)) => TlsMode::VerifyAuthority,
        (mode, _) => mode,
    };
    url.tls = Tls { mode, authority: authority.map(PathBuf::from) };
    Ok(())
}

fn read(query: &str) -> Result<UrlParameters, UrlError> {
    let mut provided = UrlParameters::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, "true"));
        let mut known = SUPPORTED_PARAMETERS
            .split_whitespace()
            .chain(IGNORED_DRIVER_PARAMETERS.split_whitespace());
        match known.find(|known| known.eq_ignore_ascii_case(name.trim())) {
            Some(known) => {
                if known != "password" {
                    reject_password_in(value)?;
                }
                provided.extend(decode(&value.replace('+', " "))?.map(|value| (known, value)));
            }
            // It may be the rest of a password with a `&` or `?` in it.
            None if query.to_ascii_lowercase().contains("password") || query.contains('@') => {
                let position = query.split('&').take_while(|other| *other != pair).count() + 1;
                return Err(UrlError::Unsupported(format!("number {position}")));
            }
            None => return Err(UrlError::Unsupported(name.to_owned())),
        }
    }
    Ok(provided)
}

fn socket_timeout(database_kind: DatabaseKind, text: &str) -> Result<Duration, UrlError> {
    Ok(match (text.trim().parse().map_err(|_| UrlError::Value("socketTimeout"))?, database_kind) {
        (0, _) => Duration::MAX,
        (seconds, DatabaseKind::Postgres) => Duration::from_secs(seconds),
        (ms, DatabaseKind::MySql) => Duration::from_millis(ms),
    })
}

fn tls_mode(database_kind: DatabaseKind, provided: &UrlParameters) -> Result<TlsMode, UrlError> {
    if let Some(mode) = provided.get("sslmode") {
        return match mode.to_ascii_lowercase().replace('_', "-").as_str() {
            "disable" | "disabled" => Ok(TlsMode::Disable),
            "allow" | "prefer" | "preferred" => Ok(TlsMode::Prefer),
            "require" | "required" | "trust" => Ok(TlsMode::Require),
            "verify-ca" => Ok(TlsMode::VerifyAuthority),
            "verify-full" | "verify-identity" => Ok(TlsMode::VerifyHost),
            _ => Err(UrlError::Value("sslmode")),
        };
    }
    let flag = |name: &'static str| {
        let value = provided.get(name).map(|value| value.to_ascii_lowercase().parse::<bool>());
        value.transpose().map_err(|_| UrlError::Value(name))
    };
    let use_tls = flag("ssl")?.max(flag("useSSL")?).max(flag("requireSSL")?.filter(|on| *on));
    let verify_certificate =
        flag("verifyServerCertificate")?.or(flag("trustServerCertificate")?.map(|on| !on));
    Ok(match (use_tls, verify_certificate) {
        (Some(false), _) => TlsMode::Disable,
        (_, Some(true)) => TlsMode::VerifyHost,
        (Some(true), None) if database_kind == DatabaseKind::Postgres => TlsMode::VerifyHost,
        (Some(true), _) => TlsMode::Require,
        (None, _) => TlsMode::Prefer,
    })
}
