//! Reports a table that may have rows which the SQL view that is copied into it lacks.
//!
//! The view's topic has no tombstones for the rows of another writer, so the table would keep them.
//! There are two checks before a task writes its first record of a topic:
//!
//! - A sink without offsets expects an empty table. Only a sink with one task checks that, because
//!   otherwise another task can have written the rows.
//! - Any other sink expects that it was the table's last writer. With `auto.create`, sinks store
//!   their name in the table's comment, unless it has another comment. This check also runs when a
//!   topic is opened, because the view can be idle. It is repeated, because the sink can have been
//!   paused, or have failed to store its name.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use connect_api::config::Config;
use connect_api::logical::VIEW_NAMESPACE;
use connect_api::{OpenedPartition, Schema, SinkRecord, data_problem};
use protocol::Str;
use tokio::time::Instant;

use super::settings::{Action, Settings};
use super::writer_comment::WriterComment;
use crate::database::with_timeout;
use crate::dialect::Session;
use crate::error::DbError;
use crate::table::TableName;

const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Exceeds the time for which the statement that sets a comment waits for its lock.
const COMMENT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    Empty,
    SameWriter,
}

#[derive(Debug)]
pub(super) struct ViewTableCheck {
    connector: Arc<str>,
    is_only_task: bool,
    /// Whether a transformation can give a record another topic, and so another table.
    may_route: bool,
    /// The opened topics whose table is yet to be checked.
    unchecked: HashMap<Str, Expected>,
    /// The topics whose table's comment was checked since `recheck_at` was set.
    claimed: HashSet<Str>,
    recheck_at: Instant,
    /// The tables of resumed topics whose check has failed, and when to repeat it.
    retry: Option<(HashSet<TableName>, Instant)>,
    /// The topic for which each table was checked. Other topics that share the table find its rows.
    first_topics: HashMap<TableName, Str>,
}

impl ViewTableCheck {
    pub(super) fn new(connector: Arc<str>, config: &Config) -> Self {
        let is_only_task = config.get("tasks.max").is_none_or(|tasks| tasks.trim() == "1");
        Self {
            connector,
            is_only_task,
            may_route: config.get("transforms").is_some_and(|names| !names.trim().is_empty()),
            unchecked: HashMap::new(),
            claimed: HashSet::new(),
            recheck_at: Instant::now(),
            retry: None,
            first_topics: HashMap::new(),
        }
    }

    pub(super) fn open(&mut self, opened: &[OpenedPartition]) {
        for OpenedPartition { partition, .. } in opened {
            // Partitions that are added to a topic have no offsets either, but partition 0 is not new.
            if self.is_only_task && partition.partition == 0 {
                self.unchecked.insert(partition.topic.clone(), Expected::Empty);
            } else {
                self.unchecked.entry(partition.topic.clone()).or_insert(Expected::SameWriter);
            }
        }
        for opened in opened.iter().filter(|opened| opened.committed.is_some()) {
            self.unchecked.insert(opened.partition.topic.clone(), Expected::SameWriter);
        }
    }

    /// Checks the comments of the tables of the topics that have offsets.
    pub(super) async fn check_resumed(&mut self, settings: &Settings, opened: &[OpenedPartition]) {
        let stores_name = settings.auto_create
            && settings.action == Action::Upsert
            && settings.events.is_none()
            && settings.database.dialect.table_comment_query().is_some();
        if !stores_name || (self.may_route && settings.table_format().contains("${topic}")) {
            return;
        }
        let resumed = opened.iter().filter(|opened| opened.committed.is_some());
        let tables: HashSet<TableName> =
            resumed.filter_map(|opened| settings.table(&opened.partition.topic).ok()).collect();
        if !tables.is_empty() {
            self.check_comments(settings, tables).await;
        }
    }

    /// Returns when to call [`Self::retry`].
    pub(super) fn retry_at(&self) -> Option<Instant> {
        self.retry.as_ref().map(|(_, at)| *at)
    }

    /// Repeats a failed [`Self::check_resumed`].
    pub(super) async fn retry(&mut self, settings: &Settings) {
        if let Some((tables, _)) = self.retry.take() {
            self.check_comments(settings, tables).await;
        }
    }

    async fn check_comments(&mut self, settings: &Settings, tables: HashSet<TableName>) {
        self.retry = None;
        let check = async {
            let mut session = settings.database.connect().await?;
            let dialect = settings.database.dialect;
            for table in &tables {
                // The sink has no record yet, and may be paused, so it leaves the comment as it is.
                let read = WriterComment::read(dialect, &mut *session, table, &self.connector);
                if let Some(comment) = read.await? {
                    comment.report_writer(table);
                }
            }
            session.close().await;
            Ok(())
        };
        if let Err(error) = with_timeout(COMMENT_TIMEOUT, check).await {
            tracing::warn!(%error, "cannot check yet whether another sink has written the tables");
            self.retry = Some((tables, Instant::now() + RECHECK_INTERVAL));
        }
    }

    /// Makes the next record of each view check its table's comment again, if that is due.
    pub(super) fn recheck_if_due(&mut self, now: Instant) {
        if now < self.recheck_at {
            return;
        }
        self.recheck_at = now + RECHECK_INTERVAL;
        for topic in self.claimed.drain() {
            self.unchecked.entry(topic).or_insert(Expected::SameWriter);
        }
    }

    pub(super) fn is_unchecked(&self, record: &SinkRecord) -> bool {
        self.unchecked.contains_key(&record.original.topic)
    }

    /// Checks `table` before an [unchecked](Self::is_unchecked) record is written to it.
    pub(super) async fn check(
        &mut self,
        settings: &Settings,
        session: &mut dyn Session,
        table: &TableName,
        record: &SinkRecord,
    ) -> Result<(), DbError> {
        let topic = &record.original.topic;
        // An upsert already requires the SELECT privilege.
        if let Some(&expected) = self.unchecked.get(topic)
            && settings.action == Action::Upsert
            && is_from_updating_view(record)
        {
            if expected == Expected::Empty
                && self.first_topics.entry(table.clone()).or_insert(topic.clone()) == topic
            {
                check_empty(settings, session, table, topic).await?;
            }
            if settings.auto_create {
                // Only a timeout leaves the session in doubt. Other failures must not stop the sink.
                let claim = async { Ok(self.claim(settings, session, table, expected).await) };
                if let Err(error) =
                    with_timeout(settings.timeout().max(COMMENT_TIMEOUT), claim).await?
                {
                    tracing::warn!(%table, %error, "cannot store the sink's name in the comment");
                }
                self.claimed.insert(topic.clone());
            }
        }
        self.unchecked.remove(topic);
        // A retry would need a second connection, which the database may not have.
        if let Some((tables, _)) = &mut self.retry {
            tables.remove(table);
        }
        self.retry.take_if(|(tables, _)| tables.is_empty());
        Ok(())
    }

    /// Stores the sink's name in the table's comment, and reports an unexpected previous writer.
    async fn claim(
        &self,
        settings: &Settings,
        session: &mut dyn Session,
        table: &TableName,
        expected: Expected,
    ) -> Result<(), DbError> {
        let read = WriterComment::read(settings.database.dialect, session, table, &self.connector);
        let Some(comment) = read.await? else { return Ok(()) };
        if expected == Expected::SameWriter {
            comment.report_writer(table);
        }
        comment.replace(session).await
    }
}

async fn check_empty(
    settings: &Settings,
    session: &mut dyn Session,
    table: &TableName,
    topic: &str,
) -> Result<(), DbError> {
    let sql = format!("SELECT 1 FROM {} LIMIT 1", settings.database.dialect.table(table));
    let rows = with_timeout(settings.timeout(), session.rows(&sql, &[])).await;
    let rows = rows.map_err(|error| error.context(format_args!("read the table {table}")))?;
    if !rows.is_empty() {
        let message = format!(
            "the table had rows before the sink had offsets for {topic}, so it can keep rows that \
             the view lacks. If an earlier pipeline wrote them, stop the sink, delete these rows and \
             reset the sink's offsets. Otherwise, dismiss this problem"
        );
        data_problem::report("TargetNotEmpty", &table.to_string(), message);
    }
    Ok(())
}

fn is_from_updating_view(record: &SinkRecord) -> bool {
    let name = record.record.key.schema.as_ref().and_then(Schema::name);
    name.is_some_and(|name| name.starts_with(VIEW_NAMESPACE) && name.ends_with(".Key"))
}
