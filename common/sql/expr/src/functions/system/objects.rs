//! The names, comments and sizes of the catalog's objects.

use sql_types::{Datum, Error, ObjectKind, Result, Type};

use super::{NAME, OID, null};
use crate::aggregate::AggregateKind;
use crate::environment::object;
use crate::functions::{BOOL, INT4, INT8, TEXT};
use crate::table::Category;
use crate::{Args, Body, Param, ScalarFn, quote};

pub(super) fn register(category: &mut Category) {
    register_names(category);
    register_visibility(category);
    register_comments(category);
    register_sizes(category);
    for (name, kind) in [("min", AggregateKind::Min), ("max", AggregateKind::Max)] {
        category.add(name, "Compares OIDs.").overload(&[OID], OID, Body::Aggregate(kind));
    }
}

fn register_names(category: &mut Category) {
    let reg = |kind| Param::Exact(Type::Reg(kind));
    category
        .add("to_regclass", "Returns the relation with a name, or null if there is none.")
        .example("to_regclass('public.orders')", "orders")
        .scalar(&[TEXT], reg(ObjectKind::Relation), |args| find(args, ObjectKind::Relation));
    category
        .add("to_regtype", "Returns the type with a name, or null if there is none.")
        .example("to_regtype('int8')", "bigint")
        .scalar(&[TEXT], reg(ObjectKind::Type), |args| find(args, ObjectKind::Type));
    let others: [(_, _, ScalarFn); 3] = [
        ("to_regproc", ObjectKind::Function, |args| find(args, ObjectKind::Function)),
        ("to_regnamespace", ObjectKind::Schema, |args| find(args, ObjectKind::Schema)),
        ("to_regrole", ObjectKind::Role, |args| find(args, ObjectKind::Role)),
    ];
    for (name, kind, body) in others {
        category.add(name, "Returns the object with a name.").scalar(&[TEXT], reg(kind), body);
    }
    category
        .add("format_type", "Returns the name of a type, given its OID and its modifier.")
        .example("format_type(1043, 24)", "character varying(20)")
        .scalar(&[OID, INT4], TEXT, format_type)
        .accepts_null();
    category.add("pg_get_userbyid", "Returns the name of a role.").scalar(&[OID], NAME, role_name);
}

fn register_visibility(category: &mut Category) {
    let functions: [(_, ScalarFn); 3] = [
        ("pg_table_is_visible", |args| is_visible(args, ObjectKind::Relation)),
        ("pg_type_is_visible", |args| is_in_catalog(args, ObjectKind::Type)),
        ("pg_function_is_visible", |args| is_in_catalog(args, ObjectKind::Function)),
    ];
    for (name, body) in functions {
        category.add(name, "Returns whether a name needs no schema.").scalar(&[OID], BOOL, body);
    }
    for name in [
        "pg_collation_is_visible",
        "pg_opclass_is_visible",
        "pg_operator_is_visible",
        "pg_opfamily_is_visible",
        "pg_conversion_is_visible",
        "pg_statistics_obj_is_visible",
    ] {
        category.add(name, "Returns true, because all such objects are in `pg_catalog`.").scalar(
            &[OID],
            BOOL,
            |_| Ok(true.into()),
        );
    }
    category
        .add("pg_is_other_temp_schema", "Returns false, because no schema is temporary.")
        .scalar(&[OID], BOOL, |_| Ok(false.into()));
    category.add("pg_my_temp_schema", "Returns 0, because no schema is temporary.").scalar(
        &[],
        OID,
        |_| Ok(Datum::oid(0)),
    );
}

fn register_comments(category: &mut Category) {
    category
        .add("obj_description", "Returns whether a relation is a source, a table or a view.")
        .example("obj_description('orders'::regclass, 'pg_class')", "table")
        .scalar(&[OID], TEXT, comment)
        .scalar(&[OID, NAME], TEXT, comment);
    category.add("col_description", "Returns null, because columns have no comments.").scalar(
        &[OID, INT4],
        TEXT,
        null,
    );
    category
        .add("shobj_description", "Returns null, because databases and roles have no comments.")
        .scalar(&[OID, NAME], TEXT, null);
}

fn register_sizes(category: &mut Category) {
    const UNKNOWN: &str = "Returns null, because the catalog has no statistics.";
    let relation = || Param::Exact(Type::Reg(ObjectKind::Relation));
    for name in ["pg_table_size", "pg_indexes_size", "pg_total_relation_size"] {
        category.add(name, UNKNOWN).scalar(&[relation()], INT8, null);
    }
    category.add("pg_relation_size", UNKNOWN).scalar(&[relation()], INT8, null).scalar(
        &[relation(), TEXT],
        INT8,
        null,
    );
    for name in ["pg_database_size", "pg_tablespace_size"] {
        category.add(name, UNKNOWN).scalar(&[OID], INT8, null).scalar(&[NAME], INT8, null);
    }
    category.add("pg_stat_get_numscans", UNKNOWN).scalar(&[OID], INT8, null);
    category
        .add("pg_size_pretty", "Writes a number of bytes with a unit.")
        .example("pg_size_pretty(20971520)", "20 MB")
        .scalar(&[INT8], TEXT, |args| Ok(pretty_size(args[0].as_int8()?).into()));
}

fn find(args: Args<'_>, kind: ObjectKind) -> Result<Datum> {
    let environment = args.environment()?;
    match environment.find(kind, args[0].as_text()?)? {
        Some(oid) => object(kind, oid, environment),
        None => Ok(Datum::Null),
    }
}

fn format_type(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    let typmod = if args[1].is_null() { None } else { Some(args[1].as_int4()?) };
    Ok(match args[0].as_oid()? {
        0 => "-".into(),
        oid => args.environment()?.format_type(oid, typmod).map_or("???".into(), Datum::from),
    })
}

fn role_name(args: Args<'_>) -> Result<Datum> {
    let oid = args[0].as_oid()?;
    let environment = args.environment()?;
    Ok(match environment.name(ObjectKind::Role, oid)? {
        // The user is the only role.
        Some(_) => environment.user().into(),
        None => format!("unknown (OID={oid})").into(),
    })
}

fn is_visible(args: Args<'_>, kind: ObjectKind) -> Result<Datum> {
    let Some(name) = args.environment()?.name(kind, args[0].as_oid()?)? else {
        return Ok(Datum::Null);
    };
    let parts = quote::parse_name(&name, true).map_err(Error::internal)?;
    Ok((parts.len() == 1).into())
}

/// Tests the visibility of a kind of object that exists only in `pg_catalog`.
fn is_in_catalog(args: Args<'_>, kind: ObjectKind) -> Result<Datum> {
    Ok(args.environment()?.name(kind, args[0].as_oid()?)?.map(|_| true).into())
}

fn comment(args: Args<'_>) -> Result<Datum> {
    if args.len() > 1 && args[1].as_text()? != "pg_class" {
        return Ok(Datum::Null);
    }
    Ok(args.environment()?.comment(args[0].as_oid()?)?.into())
}

/// Uses the smallest unit in which the number is below 10,240, and rounds half away from zero.
fn pretty_size(bytes: i64) -> String {
    const LIMIT: u64 = 10 << 10;
    if bytes.unsigned_abs() < LIMIT {
        return format!("{bytes} bytes");
    }
    let mut halves = bytes / 512;
    let mut unit = "kB";
    for larger in ["MB", "GB", "TB", "PB"] {
        if halves.unsigned_abs() < 2 * LIMIT - 1 {
            break;
        }
        halves /= 1024;
        unit = larger;
    }
    format!("{} {unit}", (halves + halves.signum()) / 2)
}
