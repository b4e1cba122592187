//! The names that the items of `FROM` make visible.

use sql_expr::{Expr, ExprKind};
use sql_types::{Error, Field, Location, Result, SqlState, Type};
use sqlparser::ast;

use super::ColumnId;
use crate::syntax::{self, Name};

#[derive(Clone, Default)]
pub(super) struct Namespace {
    /// The relations that can qualify a name.
    pub(super) tables: Vec<Table>,
    /// The columns that an unqualified name can refer to, in the order of `*`.
    pub(super) columns: Vec<Column>,
    pub(super) keys: Vec<PrimaryKey>,
}

#[derive(Clone)]
pub(super) struct Table {
    pub(super) name: Name,
    pub(super) columns: Vec<Column>,
    pub(super) row: WholeRow,
}

/// The value of a table's name in an expression.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WholeRow {
    Record,
    /// The only column of a function.
    Scalar,
    /// A record, or null if an outer join has padded the table. The marker is null exactly then.
    Nullable {
        marker: Option<ColumnId>,
    },
}

/// A name for an expression. It is more than a column ID if `USING` has merged two columns.
#[derive(Clone)]
pub(super) struct Column {
    pub(super) field: Field,
    pub(super) expr: Expr,
    /// Whether only its name refers to it, and `*` does not.
    pub(super) is_hidden: bool,
}

/// The key of a table in `FROM`, which determines its other columns.
#[derive(Clone)]
pub(super) struct PrimaryKey {
    pub(super) key: Vec<ColumnId>,
    pub(super) columns: Vec<ColumnId>,
}

impl Namespace {
    pub(super) fn of_table(name: Option<Name>, columns: Vec<Column>) -> Self {
        let table =
            name.map(|name| Table { name, columns: columns.clone(), row: WholeRow::Record });
        Self { tables: table.into_iter().collect(), columns, keys: Vec::new() }
    }

    pub(super) fn table(&self, name: &str) -> Option<&Table> {
        self.tables.iter().find(|table| table.name.text == name)
    }

    /// Adds the names of another item of the same `FROM`.
    pub(super) fn extend(&mut self, other: Self) -> Result<()> {
        other.tables.into_iter().try_for_each(|table| self.add_table(table))?;
        self.columns.extend(other.columns);
        self.keys.extend(other.keys);
        Ok(())
    }

    /// Returns the names that a lateral item sees after the items of `self` and of `earlier`.
    pub(super) fn lateral(&self, earlier: &Self) -> Self {
        Self {
            tables: self.tables.iter().chain(&earlier.tables).cloned().collect(),
            columns: self.columns.iter().chain(&earlier.columns).cloned().collect(),
            keys: Vec::new(),
        }
    }

    pub(super) fn add_table(&mut self, table: Table) -> Result<()> {
        let Name { text, location } = &table.name;
        if self.table(text).is_some() {
            let message = format!("table name \"{text}\" specified more than once");
            let error = Error::new(SqlState::DuplicateAlias, message);
            return Err(error.with_hint("give one of them an alias").at(*location));
        }
        self.tables.push(table);
        Ok(())
    }
}

impl Column {
    pub(super) fn new(field: Field, expr: Expr) -> Self {
        Self { field, expr, is_hidden: false }
    }

    /// Returns the fields of a record as columns, or `None` for another type.
    pub(super) fn fields_of(record: &Expr) -> Option<Vec<Self>> {
        let Type::Record(fields) = &record.ty else { return None };
        let columns = fields.iter().enumerate().map(|(index, field)| {
            let kind = ExprKind::Field { record: Box::new(record.clone()), index };
            Self::new(field.clone(), Expr::new(kind, field.ty.clone()))
        });
        Some(columns.collect())
    }
}

/// Returns the columns of `*`.
pub(super) fn visible(columns: &[Column]) -> impl Iterator<Item = &Column> {
    columns.iter().filter(|column| !column.is_hidden)
}

/// Returns the only column with this name.
pub(super) fn find<'a>(columns: &'a [Column], name: &str) -> Result<Option<&'a Column>> {
    let mut matches = columns.iter().filter(|column| column.field.name == name);
    let first = matches.next();
    if matches.next().is_some() {
        let message = format!("column reference \"{name}\" is ambiguous");
        let error = Error::new(SqlState::AmbiguousColumn, message);
        return Err(error.with_hint("qualify it with its table, or rename one of the columns"));
    }
    Ok(first)
}

/// Builds a record whose fields are named.
pub(super) fn record(fields: Vec<Field>, values: Vec<Expr>) -> Expr {
    Expr::new(ExprKind::Record(values), Type::Record(fields.into()))
}

/// Renames the first of `fields` as in `AS alias (a, b)`, and returns the name of the alias.
pub(super) fn apply_alias(alias: &ast::TableAlias, fields: Vec<&mut Field>) -> Result<Name> {
    let ast::TableAlias { explicit: _, name, columns, at } = alias;
    let name = Name::from(name);
    let located = |error: Error| error.at(name.location);
    if at.is_some() || columns.iter().any(|column| column.data_type.is_some()) {
        let alternative = "list only the names of the columns, and use casts";
        return Err(located(Error::unsupported("a column definition list", alternative)));
    }
    if columns.len() > fields.len() {
        let message = format!(
            "table \"{}\" has {} columns available but {} columns specified",
            name.text,
            fields.len(),
            columns.len(),
        );
        return Err(located(Error::new(SqlState::InvalidColumnReference, message)));
    }
    for (field, column) in fields.into_iter().zip(columns) {
        field.name = syntax::fold(&column.name);
    }
    Ok(name)
}

/// Returns the location of an alias.
pub(super) fn alias_location(alias: Option<&ast::TableAlias>) -> Option<Location> {
    syntax::start(alias?.name.span)
}
