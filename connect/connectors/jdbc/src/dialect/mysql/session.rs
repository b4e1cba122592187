//! A connection to MySQL or MariaDB.

use connect_databases::mysql::Connection;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use mysql_async::prelude::Queryable;
use mysql_async::{Error, OptsBuilder, Row};

use super::{open_work, wire};
use crate::cell::{Cell, Column};
use crate::dialect::{
    Answer, KEEPALIVE, MAX_STATEMENTS, OpenWork, Purpose, Rows, Session, Statement, Watch,
};
use crate::error::Failure;
use crate::url::Url;

/// Tolerates an hour's pause, and reads only committed data.
const READING: [&str; 2] = [
    "SET autocommit = 1, net_write_timeout = 3600",
    "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
];

/// Rejects values instead of truncating them, and preserves an explicit key of 0.
const WRITING: [&str; 1] = [
    "SET sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES', 'NO_AUTO_VALUE_ON_ZERO')",
];

pub(super) async fn connect(url: &Url, purpose: Purpose) -> Result<Box<dyn Session>, Failure> {
    let options = OptsBuilder::default()
        .ip_or_hostname(&url.host)
        .tcp_port(url.port)
        .tcp_keepalive(Some(KEEPALIVE))
        .user(url.user.as_ref())
        .pass(url.password.as_ref().map(|password| &password.0))
        .db_name(url.database.as_ref())
        .stmt_cache_size(MAX_STATEMENTS)
        .init(if purpose == Purpose::Read { READING.to_vec() } else { WRITING.to_vec() });
    Ok(Box::new(Connection::open(options, &url.tls).await.map_err(failure)?))
}

impl Session for Connection {
    fn run<'a>(&'a mut self, sql: &'a str) -> Answer<'a, ()> {
        Box::pin(
            async move { self.conn().map_err(failure)?.query_drop(sql).await.map_err(failure) },
        )
    }

    fn execute<'a>(&'a mut self, statements: &'a [Statement<'a>]) -> Answer<'a, ()> {
        Box::pin(async move {
            for Statement { sql, parameters } in statements {
                let parameters = wire::parameters(parameters.iter().copied())?;
                self.conn()
                    .map_err(failure)?
                    .exec_drop(&**sql, parameters)
                    .await
                    .map_err(failure)?;
            }
            Ok(())
        })
    }

    fn query<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> Answer<'a, Rows<'a>> {
        Box::pin(async move {
            let parameters = wire::parameters(parameters.iter())?;
            let rows = self
                .conn()
                .map_err(failure)?
                .exec_stream::<Row, _, _>(sql, parameters)
                .await
                .map_err(failure)?;
            Ok(rows.map(|row| row.map(wire::cells).map_err(failure)).boxed())
        })
    }

    fn columns<'a>(&'a mut self, from: &'a str, is_table: bool) -> Answer<'a, Vec<Column>> {
        Box::pin(async move {
            let result = self
                .conn()
                .map_err(failure)?
                .query_iter(format!("SELECT * FROM {from} t LIMIT 0"))
                .await
                .map_err(failure)?;
            let columns =
                result.columns_ref().iter().map(|column| wire::column(column, is_table)).collect();
            result.drop_result().await.map_err(failure)?;
            Ok(columns)
        })
    }

    fn open_work(&mut self, watch: Watch) -> Answer<'_, OpenWork> {
        Box::pin(async move { open_work::list(self.conn().map_err(failure)?, watch).await })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { drop(self) })
    }
}

pub(super) fn failure(error: Error) -> Failure {
    let Error::Server(server) = error else { return Failure::Passing(error.to_string()) };
    match (server.code, server.state.get(..2)) {
        (1146, _) => Failure::NoTable(server.message),
        // These name only a column or a constraint: null, range, length, default, reference, check.
        (1048 | 1264 | 1265 | 1364 | 1406 | 1451 | 1452 | 3819 | 3988, _) => {
            Failure::Row(server.message)
        }
        // Not of the column's type or character set; data, constraints, a trigger's signal.
        (1366, _) | (_, Some("22" | "23" | "45")) => Failure::value(&server.state, server.message),
        _ => Failure::Passing(server.message),
    }
}
