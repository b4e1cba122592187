//! Connections and required server settings.

use std::collections::HashMap;
use std::time::Duration;

use connect_databases::mysql::Connection;
use mysql_async::prelude::Queryable;
use mysql_async::{Error, OptsBuilder, Row, Value};

use crate::error::{CdcError, RESPONSE_TIMEOUT, with_timeout};
use crate::selection::TableName;
use crate::settings::Server;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const KEEPALIVE: Duration = Duration::from_secs(30);

/// An update event holds a row twice, so it may exceed the server's packet limit.
const MAX_PACKET: usize = 1 << 30;

/// Matches value formats to the binlog, allows a task to pause for a day, and disables snapshot
/// timeouts.
const SETUP: [&str; 2] = [
    "SET NAMES utf8mb4, autocommit = 1, time_zone = '+00:00', sql_mode = '', sql_select_limit = 18446744073709551615, \
     net_write_timeout = 86400 /*!80000 , max_execution_time = 0 */ /*M! , max_statement_time = 0 */",
    "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
];

/// Variable name, required value, and whether every server has the variable.
const REQUIRED: [(&str, &str, bool); 7] = [
    ("log_bin", "ON", true),
    ("binlog_format", "ROW", true),
    ("binlog_row_image", "FULL", true),
    ("binlog_row_metadata", "FULL", true),
    ("binlog_row_value_options", "", false),
    ("binlog_transaction_compression", "OFF", false),
    ("log_bin_compress", "OFF", false),
];

pub(crate) struct Session {
    pub(super) connection: Connection,
    variables: HashMap<String, String>,
}

impl From<Error> for CdcError {
    fn from(error: Error) -> CdcError {
        match error {
            // The position is unreadable. The same code is used when another replica replaces this
            // one.
            Error::Server(server)
                if server.code == 1236 && !server.message.contains("same server_") =>
            {
                CdcError::LogGap(format!(
                    "the server does not have its binary log at the connector's offset ({})",
                    server.message
                ))
            }
            Error::Server(server) => CdcError::server(&server.state, server.message),
            other => CdcError::Retriable(other.to_string()),
        }
    }
}

impl Session {
    pub(super) async fn open(server: &Server) -> Result<Session, CdcError> {
        let options = OptsBuilder::default()
            .ip_or_hostname(&server.host)
            .tcp_port(server.port)
            .tcp_keepalive(Some(KEEPALIVE))
            .max_allowed_packet(Some(MAX_PACKET))
            .user(Some(&server.user))
            .pass(server.password.as_ref().map(|password| &password.0))
            .init(server.initial_statements.iter().map(String::as_str).chain(SETUP).collect());
        let connection =
            with_timeout(CONNECT_TIMEOUT, Connection::open(options, &server.tls)).await?;
        let mut session = Session { connection, variables: HashMap::new() };
        let names = REQUIRED.map(|(name, ..)| name).join("', '");
        let sql = format!(
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'server_id', 'lower_case_table_names', 'log_slave_updates', 'log_replica_updates', '{names}')"
        );
        session.variables =
            session.rows(&sql).await?.into_iter().map(|[name, value]| (name, value)).collect();
        Ok(session)
    }

    pub(super) fn check_settings(&self) -> Result<(), CdcError> {
        for (name, required, is_always_defined) in REQUIRED {
            let problem = match self.variables.get(name) {
                Some(value) if !value.eq_ignore_ascii_case(required) => {
                    format!("the server has {name}={value}")
                }
                None if is_always_defined => format!(
                    "the server is older than MySQL 8.0 and MariaDB 10.5, and has no {name}"
                ),
                _ => continue,
            };
            return Err(CdcError::Fatal(format!(
                "{problem}; change data capture needs {name}='{required}'"
            )));
        }
        Ok(())
    }

    pub(super) fn is_mariadb(&self) -> bool {
        self.variables.get("version").is_some_and(|version| version.contains("MariaDB"))
    }

    pub(super) fn has_lower_case_names(&self) -> bool {
        self.variables.get("lower_case_table_names").is_some_and(|value| value == "1")
    }

    pub(super) fn logs_replicated_changes(&self) -> bool {
        let is_on = |name: &&str| self.variables.get(*name).is_some_and(|value| value == "ON");
        ["log_slave_updates", "log_replica_updates"].iter().any(is_on)
    }

    pub(super) fn server_id(&self) -> Option<u64> {
        self.variables.get("server_id")?.parse().ok()
    }

    /// Returns the first `N` columns of each row, with null as an empty string.
    pub(super) async fn rows<const N: usize>(
        &mut self,
        sql: &str,
    ) -> Result<Vec<[String; N]>, CdcError> {
        self.rows_with_timeout(sql, RESPONSE_TIMEOUT).await
    }

    pub(super) async fn rows_with_timeout<const N: usize>(
        &mut self,
        sql: &str,
        timeout: Duration,
    ) -> Result<Vec<[String; N]>, CdcError> {
        let rows: Vec<Row> = with_timeout(timeout, self.connection.conn()?.query(sql)).await?;
        let text = |row: &Row, index| match row.as_ref(index) {
            Some(Value::Bytes(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
            _ => String::new(),
        };
        Ok(rows.iter().map(|row| std::array::from_fn(|index| text(row, index))).collect())
    }

    pub(super) async fn run(&mut self, sql: &str) -> Result<(), CdcError> {
        self.rows::<0>(sql).await.map(drop)
    }
}

pub(super) fn quote(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

pub(super) fn quote_table(table: &TableName) -> String {
    format!("{}.{}", quote(&table.namespace), quote(&table.name))
}
