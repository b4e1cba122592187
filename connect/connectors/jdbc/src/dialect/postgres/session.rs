//! A connection to PostgreSQL.

use std::error::Error as _;

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config};
use tokio_util::task::AbortOnDropHandle;

use super::{activity, pipeline, tls, unnamed, wire};
use crate::cell::{Cell, Column};
use crate::dialect::{
    AccessMode, Activity, CursorKind, DbFuture, KEEPALIVE, Rows, SOURCE_TAG, Session, Statement,
};
use crate::error::DbError;
use crate::url::{TlsMode, Url};

/// For each column of a table: its name, whether it is `NOT NULL`, and whether a sequence numbers
/// it.
const ATTRIBUTES: &str = "
    SELECT a.attname::text, a.attnotnull, a.attidentity <> '' OR coalesce(pg_get_expr(d.adbin, d.adrelid) LIKE 'nextval(%', false)
    FROM pg_attribute a LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
    WHERE a.attrelid = $1::text::regclass AND a.attnum > 0";

struct Connection {
    client: Client,
    named_statements: bool,
    /// Moves the bytes. Dropping it closes the socket, also in the middle of a result.
    socket: AbortOnDropHandle<Result<(), tokio_postgres::Error>>,
}

pub(super) async fn connect(
    url: &Url,
    access_mode: AccessMode,
) -> Result<Box<dyn Session>, DbError> {
    let mut config = Config::new();
    config
        .host(&url.host)
        .port(url.port)
        .keepalives_idle(KEEPALIVE)
        .tcp_user_timeout(4 * KEEPALIVE);
    config.user(url.user.as_deref().unwrap_or_default());
    config.application_name(match (access_mode, &url.application) {
        (AccessMode::Read, None) => SOURCE_TAG.to_owned(),
        (AccessMode::Read, Some(name)) => format!("{SOURCE_TAG} {name}"),
        (AccessMode::Write, name) => name.as_deref().unwrap_or("vltava-jdbc-sink").to_owned(),
    });
    config.ssl_mode(match url.tls.mode {
        TlsMode::Disable => SslMode::Disable,
        TlsMode::Prefer => SslMode::Prefer,
        _ => SslMode::Require,
    });
    if let Some(database) = &url.database {
        config.dbname(database);
    }
    if let Some(password) = &url.password {
        config.password(&password.0);
    }
    if let Some(schema) = &url.current_schema {
        let escaped: String = schema.chars().flat_map(|c| ['\\', c]).collect();
        config.options(format!("-c search_path={escaped}"));
    }
    let (client, socket) = config.connect(tls::Connector::new(url)?).await.map_err(to_db_error)?;
    let socket = AbortOnDropHandle::new(tokio::spawn(socket));
    Ok(Box::new(Connection { client, named_statements: url.named_statements, socket }))
}

impl Connection {
    fn stream<'a>(
        &'a mut self,
        sql: &'a str,
        parameters: &'a [Cell],
        classify: fn(tokio_postgres::Error) -> DbError,
    ) -> DbFuture<'a, Rows<'a>> {
        Box::pin(async move {
            let rows = if self.named_statements {
                self.client.query_raw(sql, parameters).await
            } else {
                unnamed::query(&self.client, sql, parameters).await
            };
            let rows = rows.map_err(classify)?;
            Ok(rows.map(move |row| row.and_then(|row| wire::cells(&row)).map_err(classify)).boxed())
        })
    }
}

impl Session for Connection {
    fn run<'a>(&'a mut self, sql: &'a str) -> DbFuture<'a, ()> {
        Box::pin(async move { self.client.batch_execute(sql).await.map_err(to_db_error) })
    }

    fn execute<'a>(&'a mut self, statements: &'a [Statement<'a>]) -> DbFuture<'a, Vec<u64>> {
        Box::pin(async move {
            pipeline::execute(&self.client, statements, self.named_statements)
                .await
                .map_err(to_db_error)
        })
    }

    fn query<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> DbFuture<'a, Rows<'a>> {
        self.stream(sql, parameters, to_db_error)
    }

    fn lookup<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> DbFuture<'a, Rows<'a>> {
        self.stream(sql, parameters, to_lookup_error)
    }

    fn columns<'a>(&'a mut self, from: &'a str, is_table: bool) -> DbFuture<'a, Vec<Column>> {
        Box::pin(async move {
            let mut columns = if self.named_statements {
                let statement = self.client.prepare(&format!("SELECT * FROM {from} t")).await;
                statement.map_err(to_db_error)?.columns().iter().map(wire::column).collect()
            } else {
                unnamed::columns(&self.client, from).await.map_err(to_db_error)?
            };
            if is_table {
                for row in self.rows(ATTRIBUTES, &[Cell::Text(from.to_owned().into())]).await? {
                    if let [
                        Cell::Text(name),
                        Cell::Boolean(is_required),
                        Cell::Boolean(is_generated),
                    ] = &row[..]
                        && let Some(column) = columns.iter_mut().find(|column| *name == column.name)
                    {
                        column.nullable = !is_required;
                        column.is_generated = *is_generated;
                    }
                }
            }
            Ok(columns)
        })
    }

    fn activity(&mut self, cursor_kind: CursorKind) -> DbFuture<'_, Activity> {
        Box::pin(activity::list(self, cursor_kind))
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        let Connection { client, socket, .. } = *self;
        drop(client);
        Box::pin(async move { drop(socket.await) })
    }
}

fn to_lookup_error(error: tokio_postgres::Error) -> DbError {
    let code = error.code().map(|state| format!("SQLSTATE {}", state.code()));
    to_db_error(error).redacted(code)
}

/// Leaves out the error's detail, which quotes the whole row.
fn to_db_error(error: tokio_postgres::Error) -> DbError {
    let Some(server) = error.as_db_error() else {
        if error.source().is_some_and(|cause| cause.is::<std::fmt::Error>()) {
            return DbError::Row(
                "a date or timestamp is beyond the years -9999 to 9999".to_owned(),
            );
        }
        let cause = error.source().map_or_default(|cause| format!(": {cause}"));
        return DbError::Retriable(format!("{error}{cause}"));
    };
    let code = server.code().code();
    let message = server.message().to_owned();
    match (code, code.get(..2)) {
        ("42P01", _) => DbError::NoTable(message),
        ("42P10", _) if server.routine() == Some("infer_arbiter_indexes") => {
            DbError::Retriable(format!(
                "{message}; add a primary key or unique index on the key columns of the records, \
                 or if their key has changed, write them to a new topic and table"
            ))
        }
        // A sequence is used up.
        ("2200H", _) => DbError::Retriable(message),
        // A value is too large for its index. The server has the same code for taking no more
        // writes at all.
        ("54000", _) if server.table().is_some() || message.starts_with("index row") => {
            DbError::Row(message)
        }
        // A key twice in a statement, length, division by zero; constraints, a view's check. The
        // server's messages for these quote no value.
        ("21000" | "22001" | "22012", _) | (_, Some("23" | "44"))
            if server.routine() != Some("exec_stmt_raise") =>
        {
            DbError::Row(message)
        }
        ("P0001" | "21000", _) | (_, Some("22" | "23" | "44")) => DbError::value(code, message),
        _ => DbError::Retriable(message),
    }
}
