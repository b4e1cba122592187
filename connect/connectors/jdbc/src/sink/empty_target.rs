//! Reports a table that already has rows when the sink starts to copy a SQL view into it.
//!
//! The view's topic has no tombstones for rows that an earlier run of the pipeline wrote, so the
//! table would keep them. Only a sink with one task checks, because otherwise another task can have
//! written the rows.

use std::collections::{HashMap, HashSet};

use connect_api::config::Config;
use connect_api::logical::VIEW_NAMESPACE;
use connect_api::{OpenedPartition, Schema, SinkRecord, data_problem};
use protocol::Str;

use super::settings::{Action, Settings};
use crate::database::with_timeout;
use crate::dialect::Session;
use crate::error::DbError;
use crate::table::TableName;

#[derive(Debug)]
pub(super) struct EmptyTargetCheck {
    is_only_task: bool,
    /// The topics that have no committed offsets, and whose table is yet to be checked.
    new_topics: HashSet<Str>,
    /// The topic for which each table was checked. Other topics that share the table find its rows.
    first_topics: HashMap<TableName, Str>,
}

impl EmptyTargetCheck {
    pub(super) fn new(config: &Config) -> Self {
        let is_only_task = config.get("tasks.max").is_none_or(|tasks| tasks.trim() == "1");
        Self { is_only_task, new_topics: HashSet::new(), first_topics: HashMap::new() }
    }

    pub(super) fn open(&mut self, opened: &[OpenedPartition]) {
        if !self.is_only_task {
            return;
        }
        // Partitions that are added to a topic have no offsets either, but partition 0 is not new.
        let first = opened.iter().filter(|opened| opened.partition.partition == 0);
        self.new_topics.extend(first.map(|opened| opened.partition.topic.clone()));
        for opened in opened.iter().filter(|opened| opened.committed.is_some()) {
            self.new_topics.remove(&opened.partition.topic);
        }
    }

    /// Returns whether `record` is the first one of a topic that is read from its start.
    pub(super) fn is_unchecked(&self, record: &SinkRecord) -> bool {
        self.new_topics.contains(&record.original.topic)
    }

    /// Checks `table` before the first record of a topic is written to it.
    pub(super) async fn check(
        &mut self,
        settings: &Settings,
        session: &mut dyn Session,
        table: &TableName,
        record: &SinkRecord,
    ) -> Result<(), DbError> {
        let topic = &record.original.topic;
        let is_first = self.first_topics.entry(table.clone()).or_insert(topic.clone()) == topic;
        // An upsert already requires the SELECT privilege.
        if is_first && settings.action == Action::Upsert && is_from_updating_view(record) {
            let sql = format!("SELECT 1 FROM {} LIMIT 1", settings.database.dialect.table(table));
            let rows = with_timeout(settings.timeout(), session.rows(&sql, &[])).await;
            let rows =
                rows.map_err(|error| error.context(format_args!("read the table {table}")))?;
            if !rows.is_empty() {
                let message = format!(
                    "the table had rows before the sink had offsets for {topic}, so it can keep rows \
                     that the view lacks. If an earlier pipeline wrote them, stop the sink, delete \
                     these rows and reset the sink's offsets. Otherwise, dismiss this problem"
                );
                data_problem::report("TargetNotEmpty", &table.to_string(), message);
            }
        }
        self.new_topics.remove(topic);
        Ok(())
    }
}

fn is_from_updating_view(record: &SinkRecord) -> bool {
    let name = record.record.key.schema.as_ref().and_then(Schema::name);
    name.is_some_and(|name| name.starts_with(VIEW_NAMESPACE) && name.ends_with(".Key"))
}
