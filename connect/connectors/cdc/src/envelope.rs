//! The change event envelope: `before`, `after`, `source`, `op` and timestamps.

use std::sync::LazyLock;
use std::time::{SystemTime, UNIX_EPOCH};

use connect_api::{DataError, Header, Schema, SchemaAndValue, SchemaBuilder, Struct, Value};

use crate::mapping::enumeration;
use crate::selection::TableName;
use crate::settings::{Database, Settings};
use crate::{mysql, postgres};

/// Debezium release whose record format is implemented.
const VERSION: &str = "3.6.0.Final";

const SNAPSHOT_MARKERS: &str =
    "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Read,
    Create,
    Update,
    Delete,
    Truncate,
}

/// Source position and time of a row.
#[derive(Debug)]
pub(crate) struct Origin<'a> {
    pub(crate) time_us: i64,
    pub(crate) snapshot: &'static str,
    pub(crate) sequence: &'a Value,
    /// The fields of `source` that follow `table`.
    pub(crate) details: &'a [Value],
}

/// Builds the `source` field for one table.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) schema: Schema,
    connector: &'static str,
    prefix: Value,
    database: Value,
    /// The schema name, if the database has schemas, and the table name.
    names: Vec<Value>,
}

impl Source {
    /// The table's name is empty for a change to a whole database.
    pub(crate) fn new(settings: &Settings, table: &TableName) -> Source {
        let connector = settings.database_kind.name();
        let snapshot_marker =
            enumeration("Enum", SNAPSHOT_MARKERS).optional().default_value(Value::string("false"));
        let source = SchemaBuilder::structure()
            .name(format!("io.debezium.connector.{connector}.Source"))
            .version(1)
            .field("version", Schema::string())
            .field("connector", Schema::string())
            .field("name", Schema::string())
            .field("ts_ms", Schema::int64())
            .field("snapshot", snapshot_marker.build())
            .field("db", Schema::string())
            .field("sequence", Schema::optional_string())
            .field("ts_us", Schema::optional_int64())
            .field("ts_ns", Schema::optional_int64());
        let (source, database, names) = match &settings.database {
            Database::Postgres(options) => (
                postgres::source_fields(source),
                &options.database,
                vec![&table.namespace, &table.name],
            ),
            Database::MySql(_) => {
                (mysql::source_fields(source), &table.namespace, vec![&table.name])
            }
        };
        let text = |name: &String| if name.is_empty() { Value::Null } else { Value::string(name) };
        Source {
            schema: source.build(),
            connector,
            prefix: Value::string(&settings.prefix),
            database: Value::string(database),
            names: names.into_iter().map(text).collect(),
        }
    }

    pub(crate) fn value(&self, origin: &Origin<'_>) -> Result<Value, DataError> {
        let text = |text: &'static str| Value::String(text.into());
        let [ms, us, ns] = timestamps(origin.time_us);
        let mut source = Vec::with_capacity(self.schema.fields().len());
        source.extend([
            text(VERSION),
            text(self.connector),
            self.prefix.clone(),
            ms,
            text(origin.snapshot),
        ]);
        source.extend([self.database.clone(), origin.sequence.clone(), us, ns]);
        source.extend_from_slice(&self.names);
        source.extend_from_slice(origin.details);
        Struct::new(self.schema.clone(), source).map(Value::Struct)
    }
}

#[derive(Debug)]
pub(crate) struct Envelope {
    schema: Schema,
    source: Source,
}

impl Envelope {
    pub(crate) fn new(
        settings: &Settings,
        table: &TableName,
        name: String,
        row: &Schema,
    ) -> Envelope {
        let source = Source::new(settings, table);
        Envelope { schema: schema(name, row, &source.schema), source }
    }

    pub(crate) fn wrap(
        &self,
        operation: Operation,
        [before, after]: [Value; 2],
        origin: &Origin<'_>,
        transaction: Value,
    ) -> Result<SchemaAndValue, DataError> {
        let source = self.source.value(origin)?;
        let code = match operation {
            Operation::Read => "r",
            Operation::Create => "c",
            Operation::Update => "u",
            Operation::Delete => "d",
            Operation::Truncate => "t",
        };
        let [ms, us, ns] = timestamps(now_us());
        build_struct(
            &self.schema,
            vec![before, after, source, transaction, Value::String(code.into()), ms, us, ns],
        )
    }
}

pub(crate) static TRANSACTION_BLOCK: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("event.block")
        .optional()
        .field("id", Schema::string())
        .field("total_order", Schema::int64())
        .field("data_collection_order", Schema::int64())
        .build()
});

fn schema(name: String, row: &Schema, source: &Schema) -> Schema {
    SchemaBuilder::structure()
        .name(name)
        .version(2)
        .field("before", row.clone())
        .field("after", row.clone())
        .field("source", source.clone())
        .field("transaction", TRANSACTION_BLOCK.clone())
        .field("op", Schema::string())
        .field("ts_ms", Schema::optional_int64())
        .field("ts_us", Schema::optional_int64())
        .field("ts_ns", Schema::optional_int64())
        .build()
}

pub(crate) fn build_struct(
    schema: &Schema,
    values: Vec<Value>,
) -> Result<SchemaAndValue, DataError> {
    Ok(SchemaAndValue::new(schema.clone(), Value::Struct(Struct::new(schema.clone(), values)?)))
}

/// Starts version 1 of a struct schema.
pub(crate) fn named_struct(name: impl Into<String>) -> SchemaBuilder {
    SchemaBuilder::structure().name(name).version(1)
}

/// Returns the headers that identify this run of the task, if they are enabled.
pub(crate) fn context_headers(settings: &Settings) -> Vec<Header> {
    let run_id = connect_databases::uuid(&fastrand::u128(..).to_be_bytes());
    let headers = [
        ("connectorLogicalName", &*settings.prefix),
        ("taskId", "0"),
        ("connectorName", settings.database_kind.name()),
        ("runId", &run_id),
    ];
    let header = |(name, value)| {
        Header::new(format!("__debezium.context.{name}"), Schema::string(), Value::string(value))
    };
    headers.into_iter().filter(|_| settings.has_context_headers).map(header).collect()
}

fn timestamps(us: i64) -> [Value; 3] {
    [us.div_euclid(1000), us, us.saturating_mul(1000)].map(Value::Int64)
}

pub(crate) fn now_us() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as i64)
}
