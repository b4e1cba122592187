//! A database of one test, and the test's own connections to it.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use connect_api::config::Config;
use connect_testing::PATIENCE;
use mysql_async::prelude::Queryable;
use tokio_postgres::SimpleQueryMessage;

use crate::server::{MYSQL, POSTGRES, Server};

pub(crate) struct Database {
    pub(crate) server: &'static Server,
    pub(crate) name: String,
    pub(crate) is_postgres: bool,
}

pub(crate) enum Client {
    Postgres(tokio_postgres::Client),
    MySql(mysql_async::Conn),
}

impl Database {
    pub(crate) async fn postgres() -> Database {
        Database::create(Database {
            server: &POSTGRES,
            name: "postgres".to_owned(),
            is_postgres: true,
        })
        .await
    }

    pub(crate) async fn mysql() -> Database {
        Database::mysql_on(&MYSQL).await
    }

    pub(crate) async fn mysql_on(server: &'static Server) -> Database {
        Database::create(Database { server, name: "mysql".to_owned(), is_postgres: false }).await
    }

    async fn create(system: Database) -> Database {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("test{}", COUNT.fetch_add(1, Ordering::Relaxed));
        system.run(&format!("CREATE DATABASE {name}")).await;
        Database { name, ..system }
    }

    pub(crate) fn either<T>(&self, postgres: T, mysql: T) -> T {
        if self.is_postgres { postgres } else { mysql }
    }

    pub(crate) fn url(&self, host: &str, parameters: &str) -> String {
        format!(
            "jdbc:{}://{host}:{}/{}?{parameters}",
            self.either("postgresql", "mysql"),
            self.server.port,
            self.name
        )
    }

    pub(crate) fn config(&self, pairs: &str) -> Config {
        let usual = format!(
            "connection.url={}; connection.user={}; connection.backoff.ms=20; poll.interval.ms=20; retry.backoff.ms=20; {pairs}",
            self.url("127.0.0.1", "sslmode=disable"),
            self.either("admin", "root"),
        );
        let pairs = usual.split(';').filter_map(|pair| pair.trim().split_once('='));
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// Waits for a server that is still starting.
    pub(crate) async fn client(&self) -> Client {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.connect().await {
                Ok(client) => return client,
                Err(error) if Instant::now() > deadline => {
                    panic!(
                        "no connection: {error}\n{:?}",
                        std::fs::read_to_string(self.server.dir.join("log"))
                    )
                }
                Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }

    async fn connect(&self) -> Result<Client, Box<dyn std::error::Error + Send + Sync>> {
        let place = format!("127.0.0.1:{}/{}", self.server.port, self.name);
        if self.is_postgres {
            let (client, socket) = tokio_postgres::connect(
                &format!("postgres://admin@{place}"),
                tokio_postgres::NoTls,
            )
            .await?;
            tokio::spawn(socket);
            return Ok(Client::Postgres(client));
        }
        let mut conn =
            mysql_async::Conn::from_url(format!("mysql://root@{place}?prefer_socket=false"))
                .await?;
        conn.query_drop("SET sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES'").await?;
        Ok(Client::MySql(conn))
    }

    pub(crate) async fn run(&self, sql: &str) -> Vec<String> {
        self.client().await.run(sql).await
    }

    /// Ends the connectors' sessions, as a restart of the server would.
    pub(crate) async fn end_sessions(&self) {
        let mut client = self.client().await;
        let list = self.either(
            "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'vltava%'",
            "SELECT ID FROM information_schema.PROCESSLIST WHERE DB = DATABASE() AND ID <> CONNECTION_ID()",
        );
        let ids = client.run(list).await;
        assert!(!ids.is_empty(), "the connector has no session");
        if let Client::MySql(conn) = &mut client {
            for id in ids {
                // It may already have ended.
                let _ = conn.query_drop(format!("KILL {id}")).await;
            }
        }
    }
}

impl Client {
    /// Runs statements, in which `SERIAL_KEY` and `MOMENT` stand for each database's own words.
    /// Gives the rows, with `|` between values.
    pub(crate) async fn run(&mut self, sql: &str) -> Vec<String> {
        let line = |values: Vec<Option<String>>| {
            values
                .iter()
                .map(|value| value.as_deref().unwrap_or("NULL"))
                .collect::<Vec<_>>()
                .join("|")
        };
        match self {
            Client::Postgres(client) => {
                let sql = sql
                    .replace("SERIAL_KEY", "serial PRIMARY KEY")
                    .replace("MOMENT", "timestamp(6)");
                let messages = client
                    .simple_query(&sql)
                    .await
                    .unwrap_or_else(|error| panic!("{sql}: {error:?}"));
                let rows = messages.iter().filter_map(|message| match message {
                    SimpleQueryMessage::Row(row) => {
                        Some((0..row.len()).map(|at| row.get(at).map(str::to_owned)).collect())
                    }
                    _ => None,
                });
                rows.map(line).collect()
            }
            Client::MySql(conn) => {
                let sql = sql
                    .replace("SERIAL_KEY", "int AUTO_INCREMENT PRIMARY KEY")
                    .replace("MOMENT", "datetime(6)");
                let mut lines = Vec::new();
                for sql in sql.split(";\n").flat_map(|sql| sql.split("; ")) {
                    let rows: Vec<mysql_async::Row> =
                        conn.query(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
                    lines.extend(rows.into_iter().map(|row| {
                        line(row.unwrap().into_iter().map(mysql_async::from_value).collect())
                    }));
                }
                lines
            }
        }
    }
}
