//! A blocking session with PostgreSQL. It creates only temporary objects.

use std::env;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use e2e::postgres::Postgres as Server;
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::{Client, Config, NoTls, Row, SimpleQueryMessage};

use crate::outcome::{Failure, MAX_VALUE_BYTES, Outcome, TextRow};

/// The major version that defines our results.
pub(crate) const VERSION: &str = "15";

const SETTINGS: &str = "SET statement_timeout = '10s'; SET jit = off; SET DateStyle = 'ISO, MDY';
    SET IntervalStyle = postgres; SET extra_float_digits = 1; SET client_min_messages = error";

const EVALUATE_ALL: &str = "
    SELECT state, message, type_name, texts
    FROM unnest($1::text[]) WITH ORDINALITY AS queries (query, n), pg_temp.evaluate(query, $2, $3)
    ORDER BY n";

/// The result of a query with one column.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Column {
    pub(crate) type_name: String,
    pub(crate) texts: Vec<Option<String>>,
}

#[derive(Debug)]
pub(crate) struct Postgres {
    client: Client,
    runtime: Runtime,
    _server: Option<Server>,
}

impl Postgres {
    /// Connects to the server of `VLTAVA_SQL_POSTGRES`, or else to a temporary one.
    pub(crate) fn connect() -> Result<Self> {
        let (config, server) = match env::var("VLTAVA_SQL_POSTGRES") {
            Ok(text) => (text.parse::<Config>().context("invalid VLTAVA_SQL_POSTGRES")?, None),
            Err(_) => {
                let server = Server::start_from(programs()?, "C.UTF-8")?;
                let mut config = Config::new();
                config.host("127.0.0.1").port(server.port()).user("admin").dbname("postgres");
                (config, Some(server))
            }
        };
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (client, connection) = runtime.block_on(config.connect(NoTls))?;
        let version = connection.parameter("server_version").unwrap_or_default();
        ensure!(version.starts_with(VERSION), "PostgreSQL has version {version}, not {VERSION}");
        runtime.spawn(connection);

        let postgres = Self { client, runtime, _server: server };
        let collation =
            postgres.runtime.block_on(postgres.client.query_one("SHOW lc_collate", &[]));
        let collation: String = collation?.try_get(0)?;
        ensure!(collation.starts_with("C.UTF"), "the collation is {collation}, not C.UTF-8");
        postgres.execute(SETTINGS)?;
        postgres.execute(include_str!("evaluate.sql"))?;
        Ok(postgres)
    }

    pub(crate) fn execute(&self, statements: &str) -> Result<()> {
        Ok(self.runtime.block_on(self.client.batch_execute(statements))?)
    }

    pub(crate) fn rows(&self, query: &str) -> Result<Outcome<Vec<TextRow>>> {
        let messages = match self.runtime.block_on(self.client.simple_query(query)) {
            Ok(messages) => messages,
            Err(error) => return Ok(Err(failure(error, query)?)),
        };
        let mut rows = Vec::<TextRow>::new();
        for message in messages {
            if let SimpleQueryMessage::Row(row) = message {
                rows.push((0..row.len()).map(|index| row.get(index).map(str::to_owned)).collect());
            }
        }
        Ok(Ok(rows))
    }

    /// Runs queries with one column, usually in one round trip.
    pub(crate) fn evaluate(&self, queries: &[&str], max_rows: u32) -> Result<Vec<Outcome<Column>>> {
        let row_limit = i64::from(max_rows);
        let text_limit = i32::try_from(MAX_VALUE_BYTES)?;
        let result = self
            .runtime
            .block_on(self.client.query(EVALUATE_ALL, &[&queries, &row_limit, &text_limit]));
        match (result, queries) {
            (Ok(rows), _) => rows.iter().map(outcome).collect(),
            (Err(error), [query]) => Ok(vec![Err(failure(error, query)?)]),
            // A timeout cancels the whole batch, so find the query that caused it.
            (Err(_), _) => {
                let mut outcomes = Vec::new();
                for query in queries.chunks(1) {
                    outcomes.extend(self.evaluate(query, max_rows)?);
                }
                Ok(outcomes)
            }
        }
    }
}

/// Returns the directory of the server's binaries, and installs them if the system lacks them.
fn programs() -> Result<PathBuf> {
    let system = PathBuf::from(format!("/usr/lib/postgresql/{VERSION}/bin"));
    if system.join("initdb").exists() {
        return Ok(system);
    }
    test_install::conda("postgresql", VERSION)
}

fn outcome(row: &Row) -> Result<Outcome<Column>> {
    Ok(match row.try_get::<_, Option<String>>("state")? {
        Some(state) => Err(Failure { state, message: row.try_get("message")? }),
        None => Ok(Column { type_name: row.try_get("type_name")?, texts: row.try_get("texts")? }),
    })
}

/// Returns the server's error for a query. A broken connection ends the test instead.
fn failure(error: tokio_postgres::Error, query: &str) -> Result<Failure> {
    let Some(reported) = error.as_db_error() else {
        return Err(error).with_context(|| format!("cannot run {query}"));
    };
    Ok(Failure { state: reported.code().code().to_owned(), message: reported.message().to_owned() })
}
