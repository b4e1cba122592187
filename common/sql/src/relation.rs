//! The relations that statements read and write.

use std::collections::BTreeMap;
use std::sync::Arc;

use sql_expr::Expr;
use sql_expr::user::UserFunction;
use sql_types::{Error, Field, Interval, Location, Result, Type, Zone};

use crate::Plan;

/// Describes what a statement can use without declaring it.
pub trait Catalog {
    /// Returns the relation of a topic whose registered schemas describe it, if there is one.
    fn topic(&self, name: &str) -> Result<Option<Relation>>;

    /// Returns a function of `spec.functions`.
    fn function(&self, name: &str) -> Option<Arc<UserFunction>>;

    /// Returns the names of relations and of functions to suggest for a misspelt one.
    fn names(&self) -> Vec<String>;
}

#[derive(Clone, Debug, PartialEq)]
pub struct Relation {
    pub name: String,
    pub columns: Vec<Field>,
    /// The number of last columns that `*`, column aliases and `NATURAL` joins omit. A statement can
    /// still name them.
    pub hidden_columns: usize,
    pub definition: Definition,
    pub location: Option<Location>,
}

impl Relation {
    /// Returns the columns of `*`.
    pub fn visible_columns(&self) -> &[Field] {
        &self.columns[..self.columns.len().saturating_sub(self.hidden_columns)]
    }
}

impl Relation {
    pub fn source(&self) -> Option<&Source> {
        if let Definition::Source(source) = &self.definition { Some(source) } else { None }
    }

    /// Returns the definition of a relation that the planner has given to a reader of topics.
    pub fn topic_source(&self) -> Result<&Source> {
        self.source().ok_or_else(|| Error::internal("a relation without a topic is read from one"))
    }

    /// Returns a source without its positions in SQL text, so that it can outlive that text.
    #[must_use]
    pub fn without_locations(mut self) -> Self {
        self.location = None;
        if let Definition::Source(source) = &mut self.definition {
            for option in &mut source.topic.options {
                option.location = None;
            }
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Definition {
    Source(Source),
    /// A materialized view. Plain views and common table expressions are inlined instead.
    View(View),
    /// A table of `pg_catalog` or `information_schema`. Only ad-hoc queries read one.
    System,
}

/// A relation whose rows come from a topic.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    pub topic: Topic,
    /// The origin of each column of the relation.
    pub origins: Vec<Origin>,
    /// The columns of `NOT NULL` and of the primary key. A record with a null in one is an error.
    pub not_null: Vec<usize>,
    /// With a key, a record replaces or deletes the row with that key. Without one, it adds a row.
    pub primary_key: Option<Vec<usize>>,
    pub watermark: Option<Watermark>,
    /// The columns that come from the registered schema of the key, and are not declared.
    pub inferred_key: Option<Inferred>,
    /// The same for the schema of the value.
    pub inferred_value: Option<Inferred>,
    /// The time zone in which a query decodes the records, if it is not that of the query. With it,
    /// a query has the same rows as the app that declares the relation.
    pub zone: Option<Zone>,
    /// Whether a view writes the topic. The bytes of a record's key then identify its row, and no
    /// value has a special meaning.
    pub is_view: bool,
}

/// Columns with the types that a registered schema gives them.
#[derive(Clone, Debug, PartialEq)]
pub struct Inferred {
    pub schema_id: i32,
    /// The highest id of the subject's recent versions. It is above `schema_id` after a rollback.
    pub highest_id: i32,
    pub columns: Vec<Field>,
    /// How the type of a column differs from that in the source database, by column name.
    pub differences: BTreeMap<String, &'static str>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Origin {
    /// The field with the column's name, in the record's value or else in its key.
    Field,
    /// A field that only the record's key has, at this position. Only a view's topic has one.
    KeyField(usize),
    /// The whole key of the record.
    Key,
    /// The whole value of the record.
    Value,
    /// A query's column `_key`. As text, it shows other bytes as a `bytea` does.
    RecordKey,
    /// A query's column `_value`. Unlike [`Origin::Value`], it does not make the fields optional.
    RecordValue,
    Partition,
    Offset,
    Timestamp,
    /// All headers, as a `jsonb` object.
    Headers,
    /// An expression over the relation's columns that are not generated.
    Generated(Expr),
}

/// `WATERMARK FOR column AS column - delay`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Watermark {
    pub column: usize,
    pub delay: Interval,
    /// The option `idle.timeout`: the time without records after which the clock advances it.
    pub idle_timeout: Option<Interval>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct View {
    pub plan: Plan,
    /// `EMIT ON WINDOW CLOSE`.
    pub emits_on_close: bool,
}

/// A topic and the encoding of its records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    pub name: String,
    /// If absent, the format follows the registry, or else the value's format.
    pub key_format: Option<Format>,
    /// If absent, the format follows the registry, or else is JSON.
    pub value_format: Option<Format>,
    pub envelope: Envelope,
    /// The other options of `WITH`, such as `delimiter`. The runtime rejects those it does not know.
    pub options: Vec<TopicOption>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicOption {
    pub name: String,
    pub value: String,
    pub location: Option<Location>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Json,
    Csv,
    /// One column, as UTF-8 text.
    Text,
    /// One `bytea` column.
    Bytes,
    Avro,
    Protobuf,
    JsonSchema,
}

impl Format {
    pub const ALL: [Self; 7] = [
        Self::Json,
        Self::Csv,
        Self::Text,
        Self::Bytes,
        Self::Avro,
        Self::Protobuf,
        Self::JsonSchema,
    ];

    /// Returns the value of the option `format`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Json => "json",
            Self::Csv => "csv",
            Self::Text => "text",
            Self::Bytes => "bytes",
            Self::Avro => "avro",
            Self::Protobuf => "protobuf",
            Self::JsonSchema => "json_schema",
        }
    }

    /// Returns the default type of a column that holds a whole key or value.
    pub fn whole_type(self) -> Type {
        match self {
            Self::Text | Self::Csv => Type::Text,
            Self::Bytes => Type::Bytea,
            Self::Json | Self::JsonSchema | Self::Avro | Self::Protobuf => Type::Jsonb,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Envelope {
    /// The value is the row. In a table, a tombstone deletes it.
    None,
    /// The value is a change event with `before`, `after` and `op`.
    Debezium,
}
