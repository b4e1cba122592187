//! The definitions of the system tables.

mod builtins;
mod cell;
mod empty;
mod relations;
mod session;
mod standard;

use sql_expr::environment::CATALOG_SCHEMA;
use sql_types::{Datum, Field, Result, Type};

use crate::snapshot::Snapshot;

/// In PostgreSQL, the system's relations with smaller OIDs are tables, and the others are views.
const FIRST_VIEW_OID: u32 = 12_000;

#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) schema: &'static str,
    pub(crate) name: &'static str,
    pub(crate) oid: u32,
    /// The name of each column, and the catalog's name of its type.
    columns: &'static [(&'static str, &'static str)],
    pub(crate) rows: fn(&Snapshot) -> Result<Vec<Vec<Datum>>>,
}

impl Table {
    pub(crate) fn all() -> impl Iterator<Item = &'static Self> {
        [relations::TABLES, builtins::TABLES, session::TABLES, standard::TABLES, empty::TABLES]
            .into_iter()
            .flatten()
    }

    /// Returns the table with this name, which needs no schema if it is in `pg_catalog`.
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        let (schema, name) = name.split_once('.').unwrap_or((CATALOG_SCHEMA, name));
        Self::all().find(|table| table.name == name && table.schema == schema)
    }

    pub(crate) fn is_view(&self) -> bool {
        self.oid >= FIRST_VIEW_OID
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        let field =
            |&(name, ty)| Field::new(name, Type::from_catalog_name(ty).unwrap_or(Type::Unknown));
        self.columns.iter().map(field).collect()
    }
}

/// Defines `TABLES`, from definitions such as this one:
///
/// ```text
/// pg_catalog.pg_namespace = 2615 for (name, oid) in schemas {
///     oid: oid = oid,
///     nspname: name = name,
///     nspacl: _text,
/// }
/// ```
///
/// The table with OID 2615 has a row for each item that the function `schemas` returns for a
/// [`Snapshot`]. A column has a name, a type and a value, which the function of [`cell`] for that
/// type converts. Without a value the column is null, and without `for` the table is empty.
///
/// The columns are those of PostgreSQL 15. Of the types that we lack, `xid` becomes `oid`, and the
/// others, such as `aclitem` and `pg_node_tree`, become `text`.
macro_rules! tables {
    ($(
        $schema:ident.$name:ident = $oid:literal $(for $item:pat in $items:ident)? { $($body:tt)* }
    )*) => {
        pub(super) static TABLES: &[super::Table] = &[$(super::Table {
            schema: stringify!($schema),
            name: stringify!($name),
            oid: $oid,
            columns: tables!(@columns $($body)*),
            rows: tables!(@rows [$($item in $items)?] $($body)*),
        }),*];
    };
    (@columns $($column:ident: $ty:ident $(= $value:expr)?,)*) => {
        &[$((stringify!($column), stringify!($ty))),*]
    };
    (@rows [] $($body:tt)*) => {
        |_| Ok(Vec::new())
    };
    (@rows [$item:pat in $items:ident] $($column:ident: $ty:ident $(= $value:expr)?,)*) => {
        |snapshot| {
            let items = $items(snapshot)?.into_iter();
            Ok(items.map(|$item| vec![$(tables!(@cell $ty $($value)?)),*]).collect())
        }
    };
    (@cell $ty:ident) => {
        sql_types::Datum::Null
    };
    (@cell $ty:ident $value:expr) => {
        super::cell::$ty($value)
    };
}

use tables;

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn tables_have_distinct_oids_and_known_types() {
        let mut oids = HashSet::new();
        for table in Table::all() {
            assert!(oids.insert(table.oid), "{}", table.name);
            for field in table.fields() {
                assert_ne!(field.ty, Type::Unknown, "{}.{}", table.name, field.name);
            }
        }
    }
}
