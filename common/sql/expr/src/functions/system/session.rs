//! The user, the database and the settings.

use sql_types::{Datum, Error, Result, SqlState, Type};

use super::{NAME, flag};
use crate::environment::{CATALOG_SCHEMA, DATABASE, ENCODING, PUBLIC_SCHEMA};
use crate::functions::{BOOL, INT4, TEXT, array_of};
use crate::table::Category;
use crate::{Args, Param, Rows, quote};

pub(super) fn register(category: &mut Category) {
    category
        .add("version", "Returns the version of Vltava, after that of PostgreSQL that it follows.")
        .example("left(version(), 13)", "PostgreSQL 15")
        .scalar(&[], TEXT, |args| Ok(args.environment()?.version().into()));
    category
        .add("current_user", "Returns the name of the user. It is called without parentheses.")
        .example("current_user", "alice")
        .scalar(&[], NAME, user);
    for name in ["session_user", "current_role", "user"] {
        category.add(name, "The same as `current_user`.").scalar(&[], NAME, user);
    }
    category
        .add("current_database", "Returns the name of the only database.")
        .example("current_database()", DATABASE)
        .scalar(&[], NAME, |_| Ok(DATABASE.into()));
    category
        .add("current_catalog", "The same as `current_database()`.")
        .scalar(&[], NAME, |_| Ok(DATABASE.into()));
    category
        .add("current_schema", "Returns the schema of all topics and views.")
        .example("current_schema()", PUBLIC_SCHEMA)
        .scalar(&[], NAME, |_| Ok(PUBLIC_SCHEMA.into()));
    category
        .add("current_schemas", "Returns the search path; with `true`, including `pg_catalog`.")
        .example("current_schemas(true)", "{pg_catalog,public}")
        .scalar(&[BOOL], array_of(Type::Name), search_path);
    category
        .add("current_setting", "Returns a setting; with `true`, null if there is no such setting.")
        .example("current_setting('TimeZone')", "UTC")
        .scalar(&[TEXT], TEXT, current_setting)
        .scalar(&[TEXT, BOOL], TEXT, current_setting);
    category
        .add("set_config", "Confirms the value of a setting. Only `SET` can change it.")
        .scalar(&[TEXT, TEXT, BOOL], TEXT, set_config);
    category
        .add("pg_backend_pid", "Returns the ID of the process, which all its sessions share.")
        .scalar(&[], INT4, |_| Ok(std::process::id().cast_signed().into()));
    // Connection pools call it. PostgreSQL returns `void`, whose text is empty.
    category
        .add("pg_advisory_unlock_all", "Does nothing, because a session holds no locks.")
        .scalar(&[], TEXT, |_| Ok("".into()));
    category
        .add("pg_is_in_recovery", "Returns false, because the server is not a standby.")
        .scalar(&[], BOOL, |_| Ok(false.into()));
    for name in ["getdatabaseencoding", "pg_client_encoding"] {
        category
            .add(name, "Returns the only encoding.")
            .scalar(&[], NAME, |_| Ok(ENCODING.0.into()));
    }
    category.add("pg_encoding_to_char", "Returns the name of an encoding.").scalar(
        &[INT4],
        NAME,
        |args| Ok(if args[0].as_int4()? == ENCODING.1 { ENCODING.0 } else { "" }.into()),
    );
    category.add("pg_char_to_encoding", "Returns the number of an encoding, or -1.").scalar(
        &[NAME],
        INT4,
        |args| Ok(if args[0].as_text()? == ENCODING.0 { ENCODING.1 } else { -1 }.into()),
    );
    category
        .add("pg_get_keywords", "Returns the words that `quote_ident` treats as reserved.")
        .set(&[], Param::Any, keywords)
        .columns(&[
            ("word", TEXT),
            ("catcode", Param::Exact(Type::InternalChar)),
            ("barelabel", BOOL),
            ("catdesc", TEXT),
            ("baredesc", TEXT),
        ]);
}

fn user(args: Args<'_>) -> Result<Datum> {
    Ok(args.environment()?.user().into())
}

fn search_path(args: Args<'_>) -> Result<Datum> {
    let implicit = flag(args, 0)?.then_some(CATALOG_SCHEMA);
    Ok(Datum::Array(implicit.into_iter().chain([PUBLIC_SCHEMA]).map(Datum::from).collect()))
}

fn current_setting(args: Args<'_>) -> Result<Datum> {
    if flag(args, 1)? {
        return Ok(args.environment()?.setting(args[0].as_text()?).into());
    }
    setting(args).map(Datum::from)
}

fn set_config(args: Args<'_>) -> Result<Datum> {
    let value = setting(args)?;
    if value != args[1].as_text()? {
        return Err(Error::unsupported("changing a setting with set_config", "use SET"));
    }
    Ok(value.into())
}

/// Returns the setting that the first argument names.
fn setting(args: Args<'_>) -> Result<String> {
    let name = args[0].as_text()?;
    args.environment()?.setting(name).ok_or_else(|| {
        Error::new(SqlState::UndefinedObject, "unrecognized configuration parameter")
            .with_value(name)
    })
}

fn keywords(_: Args<'_>) -> Result<Rows> {
    let rows = quote::KEYWORDS.split(' ').map(|word| {
        let row = [word.into(), "R".into(), false.into(), "reserved".into(), "requires AS".into()];
        Ok(Datum::Record(row.into()))
    });
    Ok(Box::new(rows))
}
