//! The configuration keys of the sink.

use connect_api::config::{ConfigDef, ConfigType};
use connect_databases::placeholder;

use crate::keys::{MAX_BATCH_ROWS, MAX_NUMBER, define, flag, number, optional, text};

pub(super) const INSERT_MODE: &str = "insert.mode";
pub(super) const DELETE: &str = "delete.enabled";
pub(super) const TABLE: &str = "table.name.format";
pub(super) const PK_MODE: &str = "pk.mode";
pub(super) const PK_FIELDS: &str = "pk.fields";
pub(super) const WHITELIST: &str = "fields.whitelist";
pub(super) const CREATE: &str = "auto.create";
pub(super) const EVOLVE: &str = "auto.evolve";
pub(super) const DEFAULTS: &str = "replace.null.with.default";
pub(super) const BATCH: &str = "batch.size";
pub(super) const RETRIES: &str = "max.retries";
pub(super) const RETRY_BACKOFF: &str = "retry.backoff.ms";
pub(super) const DATE_ZONE: &str = "date.timezone";
pub(super) const TIMESTAMP_FIELDS: &str = "timestamp.fields.list";
pub(super) const TIMESTAMP_UNIT: &str = "timestamp.precision.mode";
pub(super) const STRING_COLUMN: &str = "string.output.value.column.name";

pub(super) fn def() -> ConfigDef {
    define([
        text(INSERT_MODE, "insert", "`insert`, `upsert` or `update`."),
        flag(
            DELETE,
            false,
            "Whether a record without a value deletes its row. It needs `pk.mode=record_key`.",
        ),
        text(
            TABLE,
            "${topic}",
            "The table, as `name` or `schema.name`. Within double quotes, a dot is part of the name.",
        ),
        text(
            "table.types",
            "TABLE",
            "Differs: whatever has the name is written to, also a view or a partitioned table.",
        ),
        text(
            PK_MODE,
            "none",
            "Where the primary key comes from: `none`, `kafka`, `record_key` or `record_value`.",
        ),
        optional(
            PK_FIELDS,
            ConfigType::List,
            "The key's fields, by default all; the column of a primitive key; or the three columns of `kafka`.",
        ),
        optional(WHITELIST, ConfigType::List, "The value's fields to write, by default all."),
        flag(
            CREATE,
            false,
            "Whether to create a missing table. Differs: columns get no `DEFAULT`; MySQL's text and bytes are `LONGTEXT` and `LONGBLOB`.",
        ),
        flag(
            EVOLVE,
            false,
            "Whether to add missing columns. Differs: also for required fields; rows that were there have null in them.",
        ),
        flag(DEFAULTS, true, "Whether a null field is written as its schema's default."),
        number(BATCH, 3000, (0, MAX_BATCH_ROWS), "Most records in a transaction."),
        number(
            RETRIES,
            10,
            (0, MAX_NUMBER),
            "How often a failed write is tried again before the task fails. Differs: a rejected row is reported immediately.",
        ),
        number(RETRY_BACKOFF, 3000, (0, MAX_NUMBER), "The wait before that."),
        flag(
            "trim.sensitive.log",
            false,
            "Differs: errors never quote a statement or a whole row; the server's message may name one value.",
        ),
        text(
            DATE_ZONE,
            "DB_TIMEZONE",
            "`DB_TIMEZONE` or `UTC`. Differs: neither shifts a date to another day.",
        ),
        optional(
            TIMESTAMP_FIELDS,
            ConfigType::List,
            "The int64 or string fields to write as timestamps.",
        ),
        text(
            TIMESTAMP_UNIT,
            "microseconds",
            "The unit of those fields: `microseconds` or `nanoseconds`.",
        ),
        text(STRING_COLUMN, "record_value", "The column for a record whose value is a string."),
        text(
            placeholder::KEY,
            placeholder::DEFAULT,
            "The source's placeholder for an unchanged large (TOAST) value. A field that holds it is not written. If empty, all fields are written.",
        ),
        flag("mssql.use.merge.holdlock", true, "Applies only to SQL Server."),
    ])
}
