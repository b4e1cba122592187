//! The records of one change.

use connect_api::{ConnectRecord, Header, SchemaAndValue, Value};

use super::Output;
use crate::envelope::{Operation, Origin};
use crate::error::Failure;
use crate::table::Table;

/// A delete, its tombstone, and the row as it is afterwards.
const STEPS: u64 = 3;

/// Rows have a value for each column of their table.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Insert(Vec<Value>),
    Update { before: Option<Vec<Value>>, after: Vec<Value> },
    Delete(Vec<Value>),
    Truncate,
}

impl Output {
    /// Counts changes to uncaptured tables, so that positions do not depend on the filters.
    pub(crate) fn pass_changes(&mut self, count: usize) {
        self.changes += count as u64;
    }

    pub(crate) fn change(
        &mut self,
        table: &Table,
        change: Change,
        origin: &Origin<'_>,
    ) -> Result<(), Failure> {
        self.changes += 1;
        let (operation, before, after) = match change {
            Change::Insert(row) => (Operation::Create, None, Some(row)),
            Change::Update { before, after } => (Operation::Update, before, Some(after)),
            Change::Delete(row) => (Operation::Delete, Some(row), None),
            Change::Truncate => (Operation::Truncate, None, None),
        };
        if self.shared.settings.skipped.contains(&operation) {
            return Ok(());
        }
        match (before, after) {
            (Some(before), None) => {
                self.delete(table.record(operation, Some(before), None, origin)?);
            }
            (Some(before), Some(after)) if !table.has_same_key(&before, &after) => {
                let mut delete = table.record(Operation::Delete, Some(before), None, origin)?;
                let mut create = table.record(Operation::Create, None, Some(after), origin)?;
                delete
                    .headers
                    .push(Header { key: "__debezium.newkey".into(), value: create.key.clone() });
                create
                    .headers
                    .push(Header { key: "__debezium.oldkey".into(), value: delete.key.clone() });
                self.delete(delete);
                self.push_step(STEPS, create);
            }
            (before, after) => {
                self.push_step(STEPS, table.record(operation, before, after, origin)?);
            }
        }
        Ok(())
    }

    fn delete(&mut self, record: ConnectRecord) {
        let has_tombstone = self.shared.settings.tombstones && !record.key.value.is_null();
        let tombstone = has_tombstone.then(|| ConnectRecord {
            topic: record.topic.clone(),
            key: record.key.clone(),
            value: SchemaAndValue::NULL,
            headers: record.headers.clone(),
            ..ConnectRecord::default()
        });
        self.push_step(1, record);
        if let Some(tombstone) = tombstone {
            self.push_step(2, tombstone);
        }
    }

    /// Adds a record unless already delivered. After a restart the server resends the whole
    /// transaction.
    fn push_step(&mut self, step_of_change: u64, record: ConnectRecord) {
        let step = (self.changes - 1) * STEPS + step_of_change;
        if let Some(position) = self.position.as_mut().filter(|position| position.step < step) {
            position.step = step;
            self.push(record);
        }
    }
}
