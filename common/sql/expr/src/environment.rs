//! The session and the system catalog, as functions and casts see them.

use std::fmt;

use sql_types::text::catalog::{parse_oid, unnamed_object};
use sql_types::{Datum, Error, ObjectKind, Result, SqlState};

use crate::quote;

/// The name of the only database.
pub const DATABASE: &str = "vltava";

/// The only encoding, and PostgreSQL's number for it.
pub const ENCODING: (&str, i32) = ("UTF8", 6);

/// The schema of all topics and views.
pub const PUBLIC_SCHEMA: &str = "public";

/// The schema of built-in functions and types, and of most system tables.
pub const CATALOG_SCHEMA: &str = "pg_catalog";

/// The schema of the system tables that the SQL standard defines.
pub const INFORMATION_SCHEMA: &str = "information_schema";

/// The state of a session. It is fixed for one statement, so the planner may fold calls that read
/// it. Only ad-hoc queries have one.
///
/// A method that takes an OID returns `None` if there is no such object.
pub trait Environment: fmt::Debug + Send + Sync {
    fn user(&self) -> &str;

    /// Returns the result of `version()`.
    fn version(&self) -> String;

    /// Returns the value of a setting. Its name is not case-sensitive.
    fn setting(&self, name: &str) -> Option<String>;

    /// Returns the OID of the object that `name` refers to in SQL.
    fn find(&self, kind: ObjectKind, name: &str) -> Result<Option<u32>>;

    /// Returns the name of an object in SQL, with a schema only if it needs one.
    fn name(&self, kind: ObjectKind, oid: u32) -> Result<Option<String>>;

    /// Returns the name of a type in SQL, with the modifier that `typmod` encodes.
    fn format_type(&self, oid: u32, typmod: Option<i32>) -> Option<String>;

    /// Returns the comment on a relation.
    fn comment(&self, relation: u32) -> Result<Option<String>>;

    /// Returns the names of the columns of a relation.
    fn columns(&self, relation: u32) -> Result<Option<Vec<String>>>;

    /// Returns the primary key whose index or constraint has this OID.
    fn primary_key(&self, oid: u32) -> Result<Option<PrimaryKey>>;

    /// Returns the signature of a function.
    fn signature(&self, function: u32) -> Option<Signature>;
}

/// A primary key. Its names are not quoted.
#[derive(Clone, Debug)]
pub struct PrimaryKey {
    pub name: String,
    pub relation: String,
    pub columns: Vec<String>,
}

impl PrimaryKey {
    pub(crate) fn constraint_definition(&self) -> String {
        format!("PRIMARY KEY ({})", self.column_list())
    }

    /// Returns the statement that would create the index in PostgreSQL.
    pub fn index_definition(&self, has_schema: bool) -> String {
        let name = quote::identifier(&self.name);
        let schema = if has_schema { format!("{PUBLIC_SCHEMA}.") } else { String::new() };
        let relation = quote::identifier(&self.relation);
        let columns = self.column_list();
        format!("CREATE UNIQUE INDEX {name} ON {schema}{relation} USING btree ({columns})")
    }

    fn column_list(&self) -> String {
        let names: Vec<_> = self.columns.iter().map(|name| quote::identifier(name)).collect();
        names.join(", ")
    }
}

/// The parameters and the result of a function, as SQL text.
#[derive(Clone, Debug)]
pub struct Signature {
    pub arguments: String,
    pub result: String,
}

/// Converts a name, a number or an array of them to a type such as `regclass`, or to its array.
pub fn cast_to_object(
    value: &Datum,
    kind: ObjectKind,
    environment: &dyn Environment,
) -> Result<Datum> {
    let oid = match value {
        Datum::Null => return Ok(Datum::Null),
        Datum::Array(items) => {
            let items = items.iter().map(|item| cast_to_object(item, kind, environment));
            return Ok(Datum::Array(items.collect::<Result<_>>()?));
        }
        Datum::Reg(_) => return Ok(value.clone()),
        Datum::Text(_) | Datum::Char(_) => match value.as_text()? {
            "-" => 0,
            digits if digits.parse::<u64>().is_ok() => parse_oid(digits)?,
            name => environment.find(kind, name)?.ok_or_else(|| undefined_object(kind, name))?,
        },
        _ => crate::cast::to_oid(value)?,
    };
    object(kind, oid, environment)
}

/// Returns the value of a type such as `regclass` for an OID.
pub(crate) fn object(kind: ObjectKind, oid: u32, environment: &dyn Environment) -> Result<Datum> {
    let name = environment.name(kind, oid)?;
    Ok(name.map_or_else(|| unnamed_object(oid), |name| Datum::object(oid, name)))
}

/// The name is attached as a value, because it can come from a record.
pub(crate) fn undefined_object(kind: ObjectKind, name: &str) -> Error {
    let (state, noun) = match kind {
        ObjectKind::Relation => (SqlState::UndefinedTable, "relation"),
        ObjectKind::Type => (SqlState::UndefinedObject, "type"),
        ObjectKind::Function => (SqlState::UndefinedFunction, "function"),
        ObjectKind::Schema => (SqlState::InvalidSchemaName, "schema"),
        ObjectKind::Role => (SqlState::UndefinedObject, "role"),
    };
    Error::new(state, format!("{noun} does not exist")).with_value(name)
}
