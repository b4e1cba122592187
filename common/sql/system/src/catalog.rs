//! The catalog as the planner and the executor use it.

use std::sync::Arc;

use sql::Relation;
use sql::relation::Definition;
use sql_expr::Context;
use sql_types::{Datum, Error, Field, Result, Type, Zone};

use crate::Server;
use crate::snapshot::Snapshot;
use crate::tables::Table;

/// The system tables for one statement, which all show the same relations.
#[derive(Clone, Debug)]
pub struct SystemCatalog {
    snapshot: Arc<Snapshot>,
}

impl SystemCatalog {
    pub fn new(server: Arc<dyn Server>) -> Self {
        Self { snapshot: Arc::new(Snapshot::new(server)) }
    }

    /// Returns the system table with a name such as `pg_class`, `pg_catalog.pg_class` or
    /// `information_schema.tables`. Its hidden column `tableoid` has its own OID.
    pub fn relation(name: &str) -> Option<Relation> {
        let table = Table::find(name)?;
        let mut columns = table.fields();
        columns.push(Field::new("tableoid", Type::Oid));
        Some(Relation {
            name: format!("{}.{}", table.schema, table.name),
            columns,
            hidden_columns: 1,
            definition: Definition::System,
            location: None,
        })
    }

    /// Returns all columns of the rows of a result of [`SystemCatalog::relation`].
    ///
    /// # Errors
    ///
    /// Returns the error of [`Server::relations`].
    pub fn rows(&self, relation: &Relation) -> Result<Vec<Vec<Datum>>> {
        let table = Table::find(&relation.name).ok_or_else(|| {
            Error::internal(format_args!("\"{}\" is not a system table", relation.name))
        })?;
        let mut rows = (table.rows)(&self.snapshot)?;
        for row in &mut rows {
            row.push(Datum::oid(table.oid));
        }
        Ok(rows)
    }

    /// Returns a context in which expressions can read the session and this catalog.
    pub fn context(&self, zone: Zone) -> Context {
        Context::with_environment(zone, self.snapshot.clone())
    }
}
