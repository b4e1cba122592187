//! Parsed statements. Their names are folded, but not resolved.

use sql_types::Location;
use sqlparser::ast;

use crate::relation::{Format, TopicOption};

#[derive(Debug)]
pub(crate) struct Statement {
    pub(crate) kind: StatementKind,
    pub(crate) location: Option<Location>,
}

#[derive(Debug)]
pub(crate) enum StatementKind {
    CreateSource(Box<CreateSource>),
    CreateView(CreateView),
    CreateSink(CreateSink),
    /// `SET TIME ZONE 'name'` or `SET timezone = 'name'`. `DEFAULT` and `LOCAL` give `UTC`.
    SetTimeZone(String),
    Explain(Box<ast::Query>),
    Query(Box<ast::Query>),
}

/// A folded identifier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name {
    pub(crate) text: String,
    pub(crate) location: Option<Location>,
}

impl From<&ast::Ident> for Name {
    fn from(identifier: &ast::Ident) -> Self {
        Self { text: super::fold(identifier), location: super::start(identifier.span) }
    }
}

/// `CREATE SOURCE` or `CREATE TABLE`.
#[derive(Debug)]
pub(crate) struct CreateSource {
    pub(crate) name: Name,
    pub(crate) is_table: bool,
    pub(crate) columns: Vec<ColumnDefinition>,
    /// The index in `columns` at which the columns of the registered schema belong: that of `*`,
    /// or 0 if the statement has no list of columns.
    pub(crate) wildcard: Option<usize>,
    /// The columns of the only `PRIMARY KEY`, whether it follows a column or stands alone.
    pub(crate) primary_key: Option<Vec<Name>>,
    pub(crate) watermark: Option<WatermarkDefinition>,
    pub(crate) includes: Vec<Include>,
    pub(crate) is_append_only: bool,
    pub(crate) encoding: Encoding,
}

/// A column, which has a type, an expression, or both.
#[derive(Debug)]
pub(crate) struct ColumnDefinition {
    pub(crate) name: Name,
    pub(crate) data_type: Option<ast::DataType>,
    pub(crate) generated: Option<ast::Expr>,
    pub(crate) is_not_null: bool,
}

/// `WATERMARK FOR column AS column [- delay]`.
#[derive(Debug)]
pub(crate) struct WatermarkDefinition {
    pub(crate) column: Name,
    pub(crate) delay: Option<ast::Expr>,
}

/// `INCLUDE part [AS alias]`.
#[derive(Debug)]
pub(crate) struct Include {
    pub(crate) part: Included,
    pub(crate) alias: Option<Name>,
    pub(crate) location: Option<Location>,
}

/// A part of a record that becomes a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Included {
    Key,
    Value,
    Partition,
    Offset,
    Timestamp,
    Headers,
}

/// `[WITH (name = value, ...)] [FORMAT row_format ENCODE format [(name = value, ...)]]`.
#[derive(Debug, Default)]
pub(crate) struct Encoding {
    /// The options of both lists. Their names are folded and distinct, and may contain dots.
    pub(crate) options: Vec<TopicOption>,
    pub(crate) format: Option<(RowFormat, Format)>,
}

/// The word after `FORMAT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowFormat {
    Plain,
    Upsert,
    Debezium,
}

#[derive(Debug)]
pub(crate) struct CreateView {
    pub(crate) name: Name,
    pub(crate) is_materialized: bool,
    /// The names of the first columns.
    pub(crate) columns: Vec<Name>,
    pub(crate) options: Vec<TopicOption>,
    pub(crate) query: Box<ast::Query>,
    pub(crate) emits_on_close: bool,
}

#[derive(Debug)]
pub(crate) struct CreateSink {
    pub(crate) name: Name,
    pub(crate) input: SinkInput,
    pub(crate) emits_on_close: bool,
    pub(crate) encoding: Encoding,
}

#[derive(Debug)]
pub(crate) enum SinkInput {
    Relation(Name),
    Query(Box<ast::Query>),
}
