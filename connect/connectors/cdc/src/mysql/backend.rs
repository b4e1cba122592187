//! The [`Backend`] for MySQL and MariaDB.

use connect_api::{OffsetMap, Value};
use mysql_async::prelude::Queryable;

use super::field::CapturedTable;
use super::session::{Session, quote_table};
use super::{Options, catalog, commits, start};
use crate::backend::Backend;
use crate::coverage::SelectedTable;
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT, RESPONSE_TIMEOUT, with_timeout};
use crate::incremental::Watermark;
use crate::output::Output;
use crate::selection::TableName;
use crate::settings::Settings;

impl Backend for Options {
    type Session = Session;
    type Scan = CapturedTable;

    async fn read(&self, settings: &Settings, output: &mut Output) -> Result<(), CdcError> {
        super::read(settings, self, output).await
    }

    async fn connect(&self, settings: &Settings) -> Result<Session, CdcError> {
        Session::open(&settings.server).await
    }

    async fn execute(session: &mut Session, sql: &str) -> Result<(), CdcError> {
        session.run("SET sql_mode = DEFAULT, time_zone = DEFAULT").await?;
        with_timeout(RESPONSE_TIMEOUT, session.connection.conn()?.query_drop(sql)).await
    }

    async fn tables(
        &self,
        settings: &Settings,
        session: &mut Session,
    ) -> Result<Vec<SelectedTable>, CdcError> {
        let mut tables = Vec::new();
        for name in catalog::tables(session, "BASE TABLE").await? {
            if settings.selection.reads_table(&name)? {
                tables.push(SelectedTable { name, skip_reason: None });
            }
        }
        Ok(tables)
    }

    async fn begin_chunk(
        settings: &Settings,
        session: &mut Session,
        _: &[u32],
    ) -> Result<(), CdcError> {
        with_timeout(RESPONSE_TIMEOUT, commits::wait_until_visible(settings, session)).await?;
        session.run("START TRANSACTION READ ONLY").await
    }

    async fn scan(
        &self,
        settings: &Settings,
        session: &mut Session,
        name: &TableName,
        _: Option<&OffsetMap>,
    ) -> Result<Option<CapturedTable>, CdcError> {
        // The lock keeps the columns as they are described.
        let sql = format!("SELECT 1 FROM {} LIMIT 0", quote_table(name));
        let locked = session.rows_with_timeout::<0>(&sql, LONG_OPERATION_TIMEOUT).await;
        let description = catalog::describe(session, name.clone()).await?;
        if description.fields.is_empty() {
            return Ok(None);
        }
        locked.and_then(|_| CapturedTable::new(settings, self, description)).map(Some)
    }

    async fn end_chunk(session: &mut Session) -> Result<Watermark, CdcError> {
        session.run("COMMIT").await?;
        let log_position = start::end_of_log(session).await?;
        Ok(Watermark {
            details: super::details_at(Some(&log_position)).to_vec(),
            sequence: Value::Null,
            log_position,
        })
    }
}
