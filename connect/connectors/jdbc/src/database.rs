//! The database that a configuration names, and connecting to it.

use std::time::Duration;

use connect_api::config::ConfigProblem;

use crate::dialect::{self, AccessMode, Dialect, Session};
use crate::error::DbError;
use crate::keys::{ATTEMPTS, BACKOFF, DIALECT, PASSWORD, QUOTE, TIMEZONE, URL, USER, Values};
use crate::time::Zone;
use crate::url::{DatabaseKind, Secret, Url};

/// Timeout for connecting and authenticating.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// Timeout for the connector's queries, as opposed to its tasks'.
const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(crate) struct Database {
    pub(crate) url: Url,
    pub(crate) dialect: &'static dyn Dialect,
    pub(crate) zone: Zone,
    /// Whether names are interpreted as unquoted identifiers.
    pub(crate) unquoted: bool,
    pub(crate) attempts: usize,
    pub(crate) backoff: Duration,
    access_mode: AccessMode,
}

impl Database {
    pub(crate) fn new(values: &Values, access_mode: AccessMode) -> Result<Database, ConfigProblem> {
        let url = Url::parse(values.text(URL).unwrap_or_default());
        let mut url = url.map_err(|error| ConfigProblem::invalid(URL, error))?;
        url.user = url.user.or(values.text(USER).map(str::to_owned));
        url.password = url.password.or(values.text(PASSWORD).map(|text| Secret(text.to_owned())));
        if url.user.is_none() {
            return Err(ConfigProblem::invalid(USER, "name the user, here or in the URL"));
        }
        let dialects = [
            ("PostgreSqlDatabaseDialect", DatabaseKind::Postgres),
            ("MySqlDatabaseDialect", DatabaseKind::MySql),
        ];
        if values.text(DIALECT).is_some() && values.choice(DIALECT, &dialects)? != url.database_kind
        {
            return Err(ConfigProblem::invalid(
                DIALECT,
                "the URL is that of another kind of database",
            ));
        }
        let zone = Zone::parse(values.text(TIMEZONE).unwrap_or("UTC"));
        Ok(Database {
            dialect: dialect::for_database(url.database_kind),
            url,
            zone: zone.ok_or_else(|| {
                ConfigProblem::invalid(TIMEZONE, "give a zone such as UTC, Europe/Prague or +02:00")
            })?,
            unquoted: values.choice(QUOTE, &[("always", false), ("never", true)])?,
            attempts: values.count(ATTEMPTS),
            backoff: values.duration(BACKOFF),
            access_mode,
        })
    }

    pub(crate) async fn connect(&self) -> Result<Box<dyn Session>, DbError> {
        let Url { host, port, .. } = &self.url;
        let session =
            with_timeout(CONNECT_TIMEOUT, self.dialect.connect(&self.url, self.access_mode)).await;
        session.map_err(|error| {
            DbError::Retriable(format!("failed to connect to {host}:{port}: {error}"))
        })
    }

    /// Runs a query on a temporary connection. Blocks, and can be called from any thread.
    pub(crate) fn query_once<T: Send>(
        &self,
        request: impl AsyncFnOnce(&mut dyn Session) -> Result<T, DbError> + Send,
    ) -> Result<T, DbError> {
        let query_future = async || {
            let mut session = self.connect().await?;
            let response = request(&mut *session).await;
            session.close().await;
            response
        };
        connect_databases::block_on(async || with_timeout(QUERY_TIMEOUT, query_future()).await)
            .map_err(|error| DbError::Retriable(error.to_string()))?
    }
}

pub(crate) async fn with_timeout<T>(
    timeout: Duration,
    call: impl Future<Output = Result<T, DbError>>,
) -> Result<T, DbError> {
    let timed_out =
        |_| DbError::Retriable(format!("the server did not respond within {timeout:?}"));
    tokio::time::timeout(timeout, call).await.map_err(timed_out)?
}
