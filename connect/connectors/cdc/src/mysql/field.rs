//! A column's type, and its schema.

mod values;

use std::sync::Arc;

use connect_api::{Schema, SchemaBuilder, Type, Value, logical};

use super::Options;
use super::charset::Charset;
use super::declared::{ColumnDeclaration, ColumnDefault};
use crate::error::CdcError;
use crate::mapping::time::{TimeMode, Unit};
use crate::mapping::{Binary, Decimal, Modes, bits, enumeration, in_column, semantic};
use crate::output::Output;
use crate::postgres::key;
use crate::selection::TableName;
use crate::settings::Settings;
use crate::table::{Column, Definition, Table};

/// MariaDB adds such a column for each `UNIQUE` index on long values. Only the log has it.
const HIDDEN_HASH: &str = "DB_ROW_HASH_";

/// Column type. Temporal types carry their fractional seconds precision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Integer {
        bytes: usize,
        is_unsigned: bool,
    },
    Float,
    Double,
    Decimal {
        precision: usize,
        scale: usize,
    },
    Bit(usize),
    Year,
    Date,
    Time(usize),
    DateTime(usize),
    Timestamp(usize),
    Text,
    /// The binlog omits the trailing zeros of a `BINARY`.
    Binary {
        padded_to: usize,
    },
    Json,
    Enum(Vec<String>),
    Set(Vec<String>),
    Geometry,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) charset: Charset,
    pub(super) is_required: bool,
    /// Size in the binlog of a length prefix or an `ENUM` or `SET` value.
    pub(super) width: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Description {
    pub(super) name: TableName,
    pub(super) fields: Vec<Field>,
    pub(super) key: Vec<String>,
    /// The current columns, which may be newer than `fields`.
    pub(super) declared: Vec<ColumnDeclaration>,
}

/// Target representation of a column, where the type alone does not determine it.
#[derive(Debug)]
pub(super) enum Representation {
    Plain(Type),
    Decimal(Decimal),
    Time(Unit),
    Binary(Binary),
    Struct(Schema),
}

#[derive(Debug)]
pub(crate) struct CapturedTable {
    pub(super) table: Arc<Table>,
    pub(super) fields: Vec<(Field, Representation)>,
}

impl CapturedTable {
    pub(super) fn new(
        settings: &Settings,
        options: &Options,
        description: Description,
    ) -> Result<CapturedTable, CdcError> {
        let mut columns = Vec::new();
        let mut fields = Vec::new();
        for field in description.fields {
            let (schema, form) = field.map(settings.modes, options);
            let declared = description.declared.iter().find(|column| column.name == field.name);
            // A column that was dropped or renamed since may have been added with a default.
            let default =
                declared.map_or(Some(&ColumnDefault::Expression), |column| column.default.as_ref());
            let default =
                default.and_then(|default| field.default(&form, &schema.clone().build(), default));
            columns.push(Column {
                name: field.name.clone(),
                schema: (!field.name.starts_with(HIDDEN_HASH)).then_some(schema),
                is_required: field.is_required,
                default,
                source_type: declared.map_or_default(ColumnDeclaration::source_type),
            });
            fields.push((field, form));
        }
        let table = Table::new(
            settings,
            Definition { name: description.name, columns, key: description.key },
        )?;
        Ok(CapturedTable { table: Arc::new(table), fields })
    }

    /// Stores the record key's columns in the table's offset, and reports if they have changed.
    pub(super) fn track_key(&self, output: &mut Output) {
        if self.table.is_captured() {
            let names = self.table.key().iter().map(|index| self.fields[*index].0.name.clone());
            key::track(output, self.table.name(), &names.collect::<Vec<_>>());
        }
    }

    /// Reports a value that differs from the stored one. Records keep it, as Debezium's do.
    pub(super) fn report_if_altered(&self, index: usize, value: &Value, is_invalid_date: bool) {
        let field = &self.fields[index].0;
        let problem = match (&field.kind, value) {
            (Kind::Integer { is_unsigned: true, .. }, Value::Int64(..0)) => {
                "a BIGINT UNSIGNED value of 2^63 or more is written as a negative number; \
                 set bigint.unsigned.handling.mode=precise"
            }
            _ if is_invalid_date => {
                "a zero, partial or invalid date is written as null, 1970-01-01 or another day, \
                 so such keys can collide; correct the dates"
            }
            _ => return,
        };
        self.table.report_altered(index, problem);
    }
}

impl Field {
    fn map(&self, modes: Modes, options: &Options) -> (SchemaBuilder, Representation) {
        let plain = |type_| (SchemaBuilder::new(type_), Representation::Plain(type_));
        let named = |type_, name| (semantic(type_, name), Representation::Plain(type_));
        let temporal = |(schema, unit)| (schema, Representation::Time(unit));
        let enum_type = |name, labels: &[String]| {
            let labels: Vec<String> =
                labels.iter().map(|label| label.replace(',', "\\,")).collect();
            (enumeration(name, &labels.join(",")), Representation::Plain(Type::String))
        };
        match &self.kind {
            Kind::Integer { bytes: 8, is_unsigned: true } if options.unsigned_as_decimal => {
                (logical::decimal(0), Representation::Decimal(Decimal::Scaled(0)))
            }
            Kind::Integer { bytes, is_unsigned } => {
                plain(match bytes + usize::from(*is_unsigned) {
                    ..=2 => Type::Int16,
                    3 | 4 => Type::Int32,
                    _ => Type::Int64,
                })
            }
            Kind::Float => plain(Type::Float32),
            Kind::Double => plain(Type::Float64),
            Kind::Decimal { precision, scale } => {
                let (schema, decimal) = modes.decimal.map(
                    Some(*precision as i32),
                    Some(*scale as i32),
                    self.is_required,
                );
                (schema, Representation::Decimal(decimal))
            }
            Kind::Bit(1) => plain(Type::Boolean),
            Kind::Bit(length) => (bits(*length as i32), Representation::Plain(Type::Bytes)),
            Kind::Year => named(Type::Int32, "time.Year"),
            Kind::Date if modes.time == TimeMode::Iso => {
                temporal((modes.time.date(), Unit::IsoDate))
            }
            Kind::Date => (modes.time.date(), Representation::Plain(Type::Int32)),
            Kind::Time(digits) => temporal(modes.time.time(*digits)),
            Kind::DateTime(digits) => temporal(modes.time.timestamp(*digits)),
            Kind::Timestamp(_) => named(Type::String, "time.ZonedTimestamp"),
            Kind::Text => plain(Type::String),
            Kind::Binary { .. } => (modes.binary.schema(), Representation::Binary(modes.binary)),
            Kind::Json => named(Type::String, "data.Json"),
            Kind::Enum(labels) => enum_type("Enum", labels),
            Kind::Set(labels) => enum_type("EnumSet", labels),
            Kind::Geometry => {
                let schema = semantic(Type::Struct, "data.geometry.Geometry")
                    .doc("Geometry")
                    .field("wkb", Schema::bytes())
                    .field("srid", Schema::optional_int32());
                (schema.clone(), Representation::Struct(in_column(schema, self.is_required)))
            }
        }
    }
}
