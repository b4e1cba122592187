//! The definitions of the catalog's objects, as SQL text.

use std::iter;

use sql_types::{Datum, ObjectKind, Result, Type};

use super::{NAME, OID, flag, null};
use crate::functions::{BOOL, INT4, TEXT};
use crate::table::Category;
use crate::{Args, Param, quote};

/// Functions that take the OID of a kind of object that does not exist here, such as a trigger.
const OF_ABSENT_OBJECTS: [&str; 9] = [
    "pg_get_functiondef",
    "pg_get_function_sqlbody",
    "pg_get_partition_constraintdef",
    "pg_get_partkeydef",
    "pg_get_ruledef",
    "pg_get_statisticsobjdef",
    "pg_get_statisticsobjdef_columns",
    "pg_get_triggerdef",
    "pg_get_viewdef",
];

pub(super) fn register(category: &mut Category) {
    category
        .add("pg_get_constraintdef", "Returns the definition of a primary key.")
        .scalar(&[OID], TEXT, constraint)
        .scalar(&[OID, BOOL], TEXT, constraint);
    category
        .add("pg_get_indexdef", "Returns the definition of an index, or of one of its columns.")
        .scalar(&[OID], TEXT, index)
        .scalar(&[OID, INT4, BOOL], TEXT, index);
    category
        .add("pg_get_expr", "Returns an expression of the catalog, which stores it as SQL text.")
        .scalar(&[TEXT, OID], TEXT, |args| Ok(args[0].clone()))
        .scalar(&[TEXT, OID, BOOL], TEXT, |args| Ok(args[0].clone()));
    for name in ["pg_get_function_arguments", "pg_get_function_identity_arguments"] {
        category.add(name, "Returns the parameters of a function.").scalar(&[OID], TEXT, |args| {
            Ok(args.environment()?.signature(args[0].as_oid()?).map(|it| it.arguments).into())
        });
    }
    category.add("pg_get_function_result", "Returns the result type of a function.").scalar(
        &[OID],
        TEXT,
        |args| Ok(args.environment()?.signature(args[0].as_oid()?).map(|it| it.result).into()),
    );
    register_absent(category);
}

fn register_absent(category: &mut Category) {
    const ABSENT: &str = "Returns null, because there is no such object.";
    let relation = || Param::Exact(Type::Reg(ObjectKind::Relation));
    for name in OF_ABSENT_OBJECTS {
        category.add(name, ABSENT).scalar(&[OID], TEXT, null).scalar(&[OID, BOOL], TEXT, null);
    }
    category.add("pg_get_serial_sequence", ABSENT).scalar(&[TEXT, TEXT], TEXT, null);
    category.add("pg_tablespace_location", ABSENT).scalar(&[OID], TEXT, null);
    category
        .add("pg_relation_is_publishable", "Returns false, because there are no publications.")
        .scalar(&[relation()], BOOL, |_| Ok(false.into()));
    category
        .add("pg_partition_ancestors", "Returns no rows, because no relation is a partition.")
        .set(&[relation()], relation(), |_| Ok(Box::new(iter::empty())))
        .columns(&[("relid", relation())]);
    category
        .add("pg_available_extensions", "Returns no rows, because there are no extensions.")
        .set(&[], Param::Any, |_| Ok(Box::new(iter::empty())))
        .columns(&[("name", NAME), ("default_version", TEXT), ("comment", TEXT)]);
}

fn constraint(args: Args<'_>) -> Result<Datum> {
    let key = args.environment()?.primary_key(args[0].as_oid()?)?;
    Ok(key.map(|key| key.constraint_definition()).into())
}

fn index(args: Args<'_>) -> Result<Datum> {
    let Some(key) = args.environment()?.primary_key(args[0].as_oid()?)? else {
        return Ok(Datum::Null);
    };
    let position = args.get(1).map_or(Ok(0), |position| position.as_int4())?;
    if position != 0 {
        let column = usize::try_from(position).ok().and_then(|it| key.columns.get(it - 1));
        return Ok(column.map_or_default(|name| quote::identifier(name)).into());
    }
    let is_pretty = flag(args, 2)?;
    Ok(key.index_definition(!is_pretty).into())
}
