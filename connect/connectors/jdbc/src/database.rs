//! The database that a configuration names, and connecting to it.

use std::time::Duration;

use connect_api::config::ConfigProblem;

use crate::dialect::{self, Dialect, Purpose, Session};
use crate::error::Failure;
use crate::keys::{ATTEMPTS, BACKOFF, DIALECT, PASSWORD, QUOTE, TIMEZONE, URL, USER, Values};
use crate::time::Zone;
use crate::url::{Product, Secret, Url};

/// Timeout for connecting and authenticating.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// Timeout for the connector's queries, as opposed to its tasks'.
const LOOK_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(crate) struct Database {
    pub(crate) url: Url,
    pub(crate) dialect: &'static dyn Dialect,
    pub(crate) zone: Zone,
    /// Whether names are interpreted as unquoted identifiers.
    pub(crate) unquoted: bool,
    pub(crate) attempts: usize,
    pub(crate) backoff: Duration,
    purpose: Purpose,
}

impl Database {
    pub(crate) fn new(values: &Values, purpose: Purpose) -> Result<Database, ConfigProblem> {
        let url = Url::parse(values.text(URL).unwrap_or_default());
        let mut url = url.map_err(|error| ConfigProblem::invalid(URL, error))?;
        url.user = url.user.or(values.text(USER).map(str::to_owned));
        url.password = url.password.or(values.text(PASSWORD).map(|text| Secret(text.to_owned())));
        if url.user.is_none() {
            return Err(ConfigProblem::invalid(USER, "name the user, here or in the URL"));
        }
        let dialects = [
            ("PostgreSqlDatabaseDialect", Product::Postgres),
            ("MySqlDatabaseDialect", Product::MySql),
        ];
        if values.text(DIALECT).is_some() && values.choice(DIALECT, &dialects)? != url.product {
            return Err(ConfigProblem::invalid(
                DIALECT,
                "the URL is that of another kind of database",
            ));
        }
        let zone = Zone::parse(values.text(TIMEZONE).unwrap_or("UTC"));
        Ok(Database {
            dialect: dialect::of(url.product),
            url,
            zone: zone.ok_or_else(|| {
                ConfigProblem::invalid(TIMEZONE, "give a zone such as UTC, Europe/Prague or +02:00")
            })?,
            unquoted: values.choice(QUOTE, &[("always", false), ("never", true)])?,
            attempts: values.count(ATTEMPTS),
            backoff: values.duration(BACKOFF),
            purpose,
        })
    }

    pub(crate) async fn connect(&self) -> Result<Box<dyn Session>, Failure> {
        let Url { host, port, .. } = &self.url;
        let session = within(CONNECT_TIMEOUT, self.dialect.connect(&self.url, self.purpose)).await;
        session.map_err(|failure| {
            Failure::Passing(format!("failed to connect to {host}:{port}: {failure}"))
        })
    }

    /// Runs a query on a temporary connection. Blocks, and can be called from any thread.
    pub(crate) fn look<T: Send>(
        &self,
        ask: impl AsyncFnOnce(&mut dyn Session) -> Result<T, Failure> + Send,
    ) -> Result<T, Failure> {
        let asking = async || {
            let mut session = self.connect().await?;
            let answer = ask(&mut *session).await;
            session.close().await;
            answer
        };
        connect_databases::block_on(async || within(LOOK_TIMEOUT, asking()).await)
            .map_err(|error| Failure::Passing(error.to_string()))?
    }
}

pub(crate) async fn within<T>(
    time: Duration,
    call: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let late = |_| Failure::Passing(format!("the server did not respond within {time:?}"));
    tokio::time::timeout(time, call).await.map_err(late)?
}
