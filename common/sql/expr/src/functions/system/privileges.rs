//! Privileges. The user may read every object of the catalog, and may change none.
//!
//! The catalog lists the topics that the user may describe. Whether the user may also read one is
//! only known when a query reads it.

use sql_types::{Datum, Error, ObjectKind, Result, SqlState};

use super::{NAME, OID};
use crate::environment::{DATABASE, Environment, undefined_object};
use crate::functions::{BOOL, INT2, TEXT};
use crate::table::{Category, Entry};
use crate::{Args, Param, ScalarFn};

/// The privileges on one kind of object.
struct Privileges {
    granted: &'static [&'static str],
    denied: &'static [&'static str],
}

const TABLE: Privileges = Privileges {
    granted: &["SELECT"],
    denied: &["INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "RULE"],
};
const COLUMN: Privileges =
    Privileges { granted: &["SELECT"], denied: &["INSERT", "UPDATE", "REFERENCES"] };
const SCHEMA: Privileges = Privileges { granted: &["USAGE"], denied: &["CREATE"] };
const CONNECTION: Privileges =
    Privileges { granted: &["CONNECT"], denied: &["CREATE", "TEMPORARY", "TEMP"] };
const FUNCTION: Privileges = Privileges { granted: &["EXECUTE"], denied: &[] };
const TYPE: Privileges = Privileges { granted: &["USAGE"], denied: &[] };
const ROLE: Privileges = Privileges { granted: &["USAGE", "MEMBER"], denied: &[] };

pub(super) fn register(category: &mut Category) {
    let entry = category
        .add(
            "has_table_privilege",
            "Returns true for `SELECT`. A query also needs the topic's ACL.",
        )
        .example("has_table_privilege('orders', 'INSERT')", "f");
    add_overloads(entry, &[], |args| on_object(args, ObjectKind::Relation, &TABLE));

    let functions: [(_, ScalarFn); 6] = [
        ("has_any_column_privilege", |args| on_object(args, ObjectKind::Relation, &COLUMN)),
        ("has_schema_privilege", |args| on_object(args, ObjectKind::Schema, &SCHEMA)),
        ("has_function_privilege", |args| on_object(args, ObjectKind::Function, &FUNCTION)),
        ("has_type_privilege", |args| on_object(args, ObjectKind::Type, &TYPE)),
        ("pg_has_role", on_role),
        ("has_database_privilege", on_database),
    ];
    for (name, body) in functions {
        add_overloads(category.add(name, "Returns whether the user has a privilege."), &[], body);
    }
    let entry = category.add("has_column_privilege", "Returns whether the user has a privilege.");
    add_overloads(entry, &[TEXT], on_column);
    add_overloads(entry, &[INT2], on_column);
}

/// Adds the overloads of `([role,] object, [column,] privileges)`.
fn add_overloads(entry: &mut Entry, column: &[Param], body: ScalarFn) {
    for role in [None, Some(NAME), Some(OID)] {
        for object in [TEXT, OID] {
            let params = [role.as_slice(), &[object], column, &[TEXT]].concat();
            entry.scalar(&params, BOOL, body);
        }
    }
}

fn on_object(args: Args<'_>, kind: ObjectKind, privileges: &Privileges) -> Result<Datum> {
    let [object, requested] = without_role(args)?;
    let exists = resolve(object, kind, args.environment()?)?.is_some();
    Ok(exists.then_some(privileges.include(requested)?).into())
}

fn on_role(args: Args<'_>) -> Result<Datum> {
    match without_role(args)? {
        // The user has none of PostgreSQL's predefined roles, such as `pg_read_all_stats`.
        [Datum::Text(name), _] if name.starts_with("pg_") => Ok(false.into()),
        _ => on_object(args, ObjectKind::Role, &ROLE),
    }
}

fn on_database(args: Args<'_>) -> Result<Datum> {
    let [database, requested] = without_role(args)?;
    if let Datum::Text(name) = database
        && name != DATABASE
    {
        let error = Error::new(SqlState::InvalidCatalogName, "database does not exist");
        return Err(error.with_value(name));
    }
    CONNECTION.include(requested).map(Datum::from)
}

fn on_column(args: Args<'_>) -> Result<Datum> {
    let [relation, column, requested] = without_role(args)?;
    let environment = args.environment()?;
    let Some(oid) = resolve(relation, ObjectKind::Relation, environment)? else {
        return Ok(Datum::Null);
    };
    let names = environment.columns(oid)?.unwrap_or_default();
    let exists = match column {
        Datum::Text(name) if names.iter().any(|other| other == name) => true,
        Datum::Text(name) => {
            let error = Error::new(SqlState::UndefinedColumn, "column does not exist");
            return Err(error.with_value(name));
        }
        number => {
            usize::try_from(number.as_int2()?).is_ok_and(|it| (1..=names.len()).contains(&it))
        }
    };
    Ok(exists.then_some(COLUMN.include(requested)?).into())
}

/// Checks the optional first argument, and returns the others.
fn without_role<const N: usize>(args: Args<'_>) -> Result<[&Datum; N]> {
    let (role, others) = (args.values.split_last_chunk())
        .ok_or_else(|| Error::internal("a privilege function lacks an argument"))?;
    if let [Datum::Text(name)] = role
        && name != args.environment()?.user()
        && name != "public"
    {
        return Err(undefined_object(ObjectKind::Role, name));
    }
    Ok(*others)
}

/// Returns the OID of an object. As in PostgreSQL, only an unknown name is an error.
fn resolve(object: &Datum, kind: ObjectKind, environment: &dyn Environment) -> Result<Option<u32>> {
    let Datum::Text(name) = object else {
        let oid = object.as_oid()?;
        return Ok(environment.name(kind, oid)?.map(|_| oid));
    };
    // The name of a schema or a role is not SQL text here, so it keeps its case.
    let sql = match kind {
        ObjectKind::Schema | ObjectKind::Role => crate::quote::identifier(name),
        _ => name.to_string(),
    };
    environment.find(kind, &sql)?.map(Some).ok_or_else(|| undefined_object(kind, name))
}

impl Privileges {
    /// Returns whether any privilege of a list such as `SELECT, UPDATE` is granted.
    fn include(&self, requested: &Datum) -> Result<bool> {
        let mut is_granted = false;
        for privilege in requested.as_text()?.split(',') {
            let privilege = privilege.trim().to_ascii_uppercase();
            let delegated = (privilege.strip_suffix(" WITH GRANT OPTION"))
                .or_else(|| privilege.strip_suffix(" WITH ADMIN OPTION"));
            let name = delegated.unwrap_or(&privilege);
            if !self.granted.contains(&name) && !self.denied.contains(&name) {
                let message = "unrecognized privilege type";
                return Err(Error::new(SqlState::InvalidParameterValue, message).with_value(name));
            }
            is_granted |= delegated.is_none() && self.granted.contains(&name);
        }
        Ok(is_granted)
    }
}
