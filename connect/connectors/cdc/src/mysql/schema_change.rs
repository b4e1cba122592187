//! The records of the schema change topic.
//!
//! A table's structure comes from the catalog, so it can be newer than the statement.

use std::sync::LazyLock;

use connect_api::{ConnectRecord, DataError, Schema, SchemaBuilder, Value};

use super::declared::{ColumnDeclaration, ColumnDefault, arguments};
use super::session::{Session, quote_table};
use super::statement::ddl::Ddl;
use super::{Options, catalog};
use crate::envelope::{Origin, Source, build_struct, named_struct, now_us};
use crate::error::CdcError;
use crate::output::Output;
use crate::selection::TableName;
use crate::settings::Settings;

static COLUMN: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("io.debezium.connector.schema.Column")
        .field("name", Schema::string())
        .field("jdbcType", Schema::int32())
        .field("nativeType", Schema::optional_int32())
        .field("typeName", Schema::string())
        .field("typeExpression", Schema::optional_string())
        .field("charsetName", Schema::optional_string())
        .field("length", Schema::optional_int32())
        .field("scale", Schema::optional_int32())
        .field("position", Schema::int32())
        .field("optional", Schema::optional_boolean())
        .field("autoIncremented", Schema::optional_boolean())
        .field("generated", Schema::optional_boolean())
        .field("comment", Schema::optional_string())
        .field("defaultValueExpression", Schema::optional_string())
        .field("enumValues", SchemaBuilder::array(Schema::string()).optional().build())
        .build()
});

static TABLE: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("io.debezium.connector.schema.Table")
        .optional()
        .field("defaultCharsetName", Schema::optional_string())
        .field("primaryKeyColumnNames", SchemaBuilder::array(Schema::string()).optional().build())
        .field("columns", SchemaBuilder::array(COLUMN.clone()).build())
        .field("comment", Schema::optional_string())
        .build()
});

static CHANGE: LazyLock<Schema> = LazyLock::new(|| {
    named_struct("io.debezium.connector.schema.Change")
        .field("type", Schema::string())
        .field("id", Schema::string())
        .field("table", TABLE.clone())
        .build()
});

/// Returns whether the topic has the changes of a table or database.
pub(super) fn is_reported(
    settings: &Settings,
    options: &Options,
    target: &TableName,
) -> Result<bool, CdcError> {
    if !options.reports_schema_changes {
        Ok(false)
    } else if options.reports_only_captured && !target.name.is_empty() {
        settings.selection.has_table(target)
    } else {
        settings.selection.has_namespace(&target.namespace)
    }
}

/// Sends the `CREATE TABLE` of each captured table.
pub(super) async fn snapshot(
    settings: &Settings,
    options: &Options,
    session: &mut Session,
    output: &mut Output,
) -> Result<(), CdcError> {
    if !options.reports_schema_changes {
        return Ok(());
    }
    let details = super::snapshot_details(output);
    let origin =
        Origin { time_us: now_us(), snapshot: "true", sequence: &Value::Null, details: &details };
    for name in catalog::tables(session, "BASE TABLE").await? {
        if settings.selection.has_table(&name)? {
            let ddl = Ddl {
                sql: show_create(session, &name).await?,
                table_change: Some("CREATE"),
                targets: Vec::new(),
                effects: Vec::new(),
            };
            output.push(record(settings, session, &ddl, &name, &origin).await?);
            output.send_batch_if_full().await;
        }
    }
    Ok(())
}

async fn show_create(session: &mut Session, name: &TableName) -> Result<String, CdcError> {
    let sql = format!("SHOW CREATE TABLE {}", quote_table(name));
    Ok(session.rows(&sql).await?.pop().map_or_default(|[_, sql]| sql))
}

pub(super) async fn record(
    settings: &Settings,
    session: &mut Session,
    ddl: &Ddl,
    target: &TableName,
    origin: &Origin<'_>,
) -> Result<ConnectRecord, CdcError> {
    let mut changes = Vec::new();
    if let Some(type_) = ddl.table_change {
        let table = if type_ == "DROP" { Value::Null } else { table(session, target).await? };
        let id = format!("\"{}\".\"{}\"", target.namespace, target.name);
        changes.push(
            build_struct(&CHANGE, vec![Value::string(type_), Value::string(&id), table])?.value,
        );
    }
    let schema_builder = |part| {
        named_struct(format!(
            "io.debezium.connector.{}.SchemaChange{part}",
            settings.database_kind.name()
        ))
    };
    let source = Source::new(settings, target);
    let database = Value::string(&target.namespace);
    let schema = schema_builder("Value")
        .field("source", source.schema.clone())
        .field("ts_ms", Schema::int64())
        .field("databaseName", Schema::optional_string())
        .field("schemaName", Schema::optional_string())
        .field("ddl", Schema::optional_string())
        .field("tableChanges", SchemaBuilder::array(CHANGE.clone()).build());
    let values = vec![
        source.value(origin)?,
        Value::Int64(now_us() / 1000),
        database.clone(),
        Value::Null,
        Value::string(&ddl.sql),
        Value::Array(changes),
    ];
    Ok(ConnectRecord {
        topic: (&settings.prefix).into(),
        kafka_partition: Some(0),
        key: build_struct(
            &schema_builder("Key").field("databaseName", Schema::string()).build(),
            vec![database],
        )?,
        value: build_struct(&schema.build(), values)?,
        ..ConnectRecord::default()
    })
}

/// Describes a table, or returns null if it no longer exists.
async fn table(session: &mut Session, name: &TableName) -> Result<Value, CdcError> {
    // A statement is logged before it is visible. This waits for its lock, or fails without a
    // table.
    show_create(session, name).await.ok();
    let sql = format!(
        "SELECT SUBSTRING_INDEX(TABLE_COLLATION, '_', 1) FROM information_schema.TABLES WHERE {}",
        catalog::table_condition(name)
    );
    let Some([charset]) = session.rows(&sql).await?.pop() else { return Ok(Value::Null) };
    let table = catalog::describe(session, name.clone()).await?;
    let key = table.key.iter().map(|name| Value::string(name)).collect();
    let columns = table.declared.iter().zip(1..).map(column).collect::<Result<_, _>>()?;
    Ok(build_struct(
        &TABLE,
        vec![Value::string(&charset), Value::Array(key), Value::Array(columns), Value::Null],
    )?
    .value)
}

fn column((column, position): (&ColumnDeclaration, i32)) -> Result<Value, DataError> {
    let type_ = column.source_type();
    let default = match (&column.default, &*column.type_) {
        (Some(ColumnDefault::Literal(bits)), "bit") => {
            Value::string(bits.trim_matches(['b', '\'']))
        }
        (Some(ColumnDefault::Literal(text)), _) => Value::string(text),
        (Some(ColumnDefault::Expression), "timestamp" | "datetime") => {
            Value::string("1970-01-01 00:00:00")
        }
        _ => Value::Null,
    };
    let quoted = |label: &String| Value::string(&format!("'{}'", label.replace('\'', "''")));
    let labels: Vec<_> =
        catalog::labels(arguments(&column.declaration)).iter().map(quoted).collect();
    let values = vec![
        Value::string(&column.name),
        Value::Int32(jdbc_type(&column.type_)),
        Value::Null,
        Value::string(&type_.name),
        Value::string(&type_.name),
        if column.charset.is_empty() { Value::Null } else { Value::string(&column.charset) },
        type_.length.map_or(Value::Null, Value::Int32),
        type_.scale.map_or(Value::Null, Value::Int32),
        Value::Int32(position),
        Value::Boolean(!column.is_required),
        Value::Boolean(column.is_auto_increment),
        Value::Boolean(column.is_auto_increment),
        Value::Null,
        default,
        if labels.is_empty() { Value::Null } else { Value::Array(labels) },
    ];
    Ok(build_struct(&COLUMN, values)?.value)
}

/// Returns the constant of `java.sql.Types` that Debezium uses.
fn jdbc_type(type_: &str) -> i32 {
    match type_ {
        "bit" => -7,
        "bigint" => -5,
        "varbinary" => -3,
        "binary" => -2,
        "char" | "enum" | "set" => 1,
        "decimal" => 3,
        "mediumint" | "int" | "year" => 4,
        "tinyint" | "smallint" => 5,
        "float" => 6,
        "double" => 8,
        "varchar" | "tinytext" | "text" | "mediumtext" | "longtext" => 12,
        "date" => 91,
        "time" => 92,
        "datetime" => 93,
        "tinyblob" | "blob" | "mediumblob" | "longblob" => 2004,
        "timestamp" => 2014,
        _ => 1111,
    }
}
