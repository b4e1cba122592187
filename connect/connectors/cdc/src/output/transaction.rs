//! Transaction metadata: the `transaction` field, and the `BEGIN` and `END` records.
//!
//! The counts are not stored, because a restart replays the whole transaction.

use std::sync::LazyLock;

use connect_api::{ConnectRecord, DataError, Schema, SchemaBuilder, Value};

use crate::envelope::{TRANSACTION_BLOCK, build_struct, named_struct};
use crate::selection::TableName;

static KEY: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("io.debezium.connector.common.TransactionMetadataKey")
        .field("id", Schema::string())
        .build()
});

static COLLECTION: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("event.collection")
        .optional()
        .field("data_collection", Schema::string())
        .field("event_count", Schema::int64())
        .build()
});

static VALUE: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("io.debezium.connector.common.TransactionMetadataValue")
        .field("status", Schema::string())
        .field("id", Schema::string())
        .field("event_count", Schema::optional_int64())
        .field("data_collections", SchemaBuilder::array(COLLECTION.clone()).optional().build())
        .field("ts_ms", Schema::int64())
        .build()
});

#[derive(Debug)]
pub(super) struct Transaction {
    topic: String,
    id: Value,
    time_us: i64,
    total: i64,
    tables: Vec<(TableName, i64)>,
}

impl Transaction {
    pub(super) fn new(topic: String, id: String, time_us: i64) -> Transaction {
        Transaction { topic, id: Value::String(id.into()), time_us, total: 0, tables: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == 0
    }

    /// Counts an event and returns its `transaction` field.
    pub(super) fn count(&mut self, table: &TableName) -> Result<Value, DataError> {
        let index = self.tables.iter().rposition(|(name, _)| name == table).unwrap_or_else(|| {
            self.tables.push((table.clone(), 0));
            self.tables.len() - 1
        });
        self.total += 1;
        self.tables[index].1 += 1;
        let values =
            vec![self.id.clone(), Value::Int64(self.total), Value::Int64(self.tables[index].1)];
        Ok(build_struct(&TRANSACTION_BLOCK, values)?.value)
    }

    pub(super) fn begin(&self) -> Result<ConnectRecord, DataError> {
        self.record("BEGIN", Value::Null, Value::Null)
    }

    pub(super) fn end(&self) -> Result<ConnectRecord, DataError> {
        let tables = self.tables.iter().map(|(name, count)| {
            let values = vec![Value::string(&name.to_string()), Value::Int64(*count)];
            Ok(build_struct(&COLLECTION, values)?.value)
        });
        self.record(
            "END",
            Value::Int64(self.total),
            Value::Array(tables.collect::<Result<_, DataError>>()?),
        )
    }

    fn record(
        &self,
        status: &str,
        count: Value,
        tables: Value,
    ) -> Result<ConnectRecord, DataError> {
        let time = Value::Int64(self.time_us.div_euclid(1000));
        Ok(ConnectRecord {
            topic: (&self.topic).into(),
            key: build_struct(&KEY, vec![self.id.clone()])?,
            value: build_struct(
                &VALUE,
                vec![Value::string(status), self.id.clone(), count, tables, time],
            )?,
            ..ConnectRecord::default()
        })
    }
}
