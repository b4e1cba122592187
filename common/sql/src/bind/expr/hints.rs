//! Suggestions for names that are misspelt, or that come from another dialect.

use protocol::suggest;
use sql_expr::Table;
use sql_types::{Error, SqlState};

use crate::Catalog;

/// Functions of PostgreSQL that we lack, and what replaces them. A final `*` matches any suffix.
const UNSUPPORTED_FUNCTIONS: &[(&[&str], &str)] = &[
    (&["to_json", "row_to_json", "array_to_json"], "to_jsonb(x)"),
    (&["jsonb_path_*"], "->, #>, @> or jsonb_array_elements"),
    (
        &["jsonb_to_record*", "jsonb_populate_record*", "json_to_record*", "json_populate_record*"],
        "->> and a cast for each field, after jsonb_array_elements for an array",
    ),
    (&["jsonb_set_lax"], "jsonb_set with coalesce(value, 'null')"),
    (&["array_fill"], "ARRAY(SELECT x FROM generate_series(1, n))"),
    (&["sind", "cosd", "tand", "cotd"], "radians(), as in sin(radians(x))"),
    (&["asind", "acosd", "atand", "atan2d"], "degrees(), as in degrees(asin(x))"),
    (&["setseed"], "md5 of a key for a repeatable pseudorandom value"),
    (&["nextval", "currval", "lastval", "setval"], "row_number() or gen_random_uuid()"),
    (&["normalize", "is_normalized", "to_ascii"], "translate or a user-defined function"),
    (&["unistr"], "chr(code) or a literal such as E'\\u017e'"),
    (&["to_number"], "a cast to numeric, after replace or translate has removed the separators"),
    (&["convert"], "convert_from or convert_to with UTF8"),
    (&["timeofday"], "now()::text"),
    (&["like", "notlike", "similar_escape"], "LIKE or SIMILAR TO"),
    (&["to_tsvector", "json_to_tsvector", "jsonb_to_tsvector", "setweight", "ts_*"], TEXT_SEARCH),
    (&["to_tsquery", "plainto_tsquery", "phraseto_tsquery", "websearch_to_tsquery"], TEXT_SEARCH),
    (&["int4range", "int8range", "numrange", "daterange", "tsrange", "tstzrange"], RANGE_BOUNDS),
    (&["isempty", "lower_inc", "lower_inf", "upper_inc", "upper_inf"], RANGE_BOUNDS),
    (&["range_agg", "range_intersect_agg", "range_merge", "multirange"], RANGE_BOUNDS),
    (&["enum_first", "enum_last", "enum_range"], "an array of text"),
    (&["xml*", "xpath*"], "a user-defined function"),
    (&["point", "line", "lseg", "box", "path", "polygon", "circle"], "a column per coordinate"),
    (&["host", "hostmask", "masklen", "netmask", "network", "inet_*"], "split_part on text"),
];

const TEXT_SEARCH: &str = "ILIKE or a regular expression";
const RANGE_BOUNDS: &str = "a column per bound, with BETWEEN or OVERLAPS";

/// Functions of other systems, and what replaces them.
const FOREIGN_FUNCTIONS: &[(&[&str], &str)] = &[
    (&["ifnull", "nvl", "isnull"], "coalesce(x, default)"),
    (&["if", "iff", "iif", "nvl2"], "CASE WHEN condition THEN x ELSE y END"),
    (&["datediff", "date_diff", "timestampdiff"], "a subtraction, as in extract(epoch FROM b - a)"),
    (
        &["dateadd", "date_add", "date_sub", "timestampadd"],
        "an addition, as in t + INTERVAL '1 day'",
    ),
    (&["year", "month", "day", "hour", "minute", "second", "week"], "extract(field FROM t)"),
    (&["date_format", "strftime", "format_timestamp"], "to_char(t, 'YYYY-MM-DD')"),
    (&["str_to_date", "strptime", "parse_timestamp"], "to_timestamp(text, format)"),
    (&["from_unixtime", "to_timestamp_ltz"], "to_timestamp(seconds)"),
    (&["unix_timestamp"], "extract(epoch FROM t)"),
    (&["getdate", "sysdate", "curdate"], "now() or current_date"),
    (&["proctime"], "INCLUDE TIMESTAMP on the source"),
    (&["tumble", "hop", "session"], "it in FROM, and group by window_start and window_end"),
    (&["tumble_start", "tumble_end", "hop_start", "hop_end"], "window_start or window_end"),
    (&["group_concat", "listagg"], "string_agg(x, ',')"),
    (&["collect", "collect_list", "collect_set"], "array_agg(x)"),
    (&["approx_count_distinct", "count_distinct"], "count(DISTINCT x)"),
    (&["count_if", "countif"], "count(*) FILTER (WHERE condition)"),
    (&["median"], "percentile_cont(0.5) WITHIN GROUP (ORDER BY x)"),
    (&["explode", "flatten"], "unnest(array)"),
    (&["array_contains"], "x = ANY (array)"),
    (&["size", "array_size"], "cardinality(array)"),
    (&["len"], "length(text)"),
    (&["instr", "locate", "charindex"], "strpos(text, part)"),
    (&["lcase", "ucase"], "lower(text) or upper(text)"),
    (&["split"], "string_to_array(text, delimiter)"),
    (&["split_index"], "split_part(text, delimiter, n), which counts from 1"),
    (&["regexp_extract"], "(regexp_match(text, pattern))[n]"),
    (&["json_value", "json_query", "json_extract", "get_json_object"], "-> or ->> on jsonb"),
    (&["rand"], "random()"),
];

/// Types of PostgreSQL that we lack, and what replaces them.
const UNSUPPORTED_TYPES: &[(&[&str], &str)] = &[
    (&["json"], "jsonb"),
    (&["timetz"], "time or timestamptz"),
    (&["money"], "numeric"),
    (&["serial", "smallserial", "bigserial", "oid"], "bigint"),
    (&["bit", "varbit"], "bytea or boolean"),
    (&["record"], "STRUCT<name type, ...>"),
    (&["name", "char", "xml", "inet", "cidr", "macaddr", "jsonpath"], "text"),
    (&["reg*", "int2vector", "oidvector"], "text"),
    (&["tsvector", "tsquery", "point", "int4range", "int8range", "tsrange", "tstzrange"], "text"),
];

/// Types of other systems, and what replaces them.
const FOREIGN_TYPES: &[(&[&str], &str)] = &[
    (&["string", "nvarchar", "varchar2", "clob"], "text"),
    (&["double", "float64"], "double precision"),
    (&["tinyint"], "smallint"),
    (&["long", "int64"], "bigint"),
    (&["number"], "numeric"),
    (&["datetime", "timestamp_ntz"], "timestamp"),
    (&["timestamp_ltz"], "timestamptz"),
    (&["bytes", "binary", "varbinary", "blob"], "bytea"),
    (&["map", "variant", "object"], "jsonb"),
    (&["row", "struct"], "STRUCT<name type, ...>"),
];

#[rustfmt::skip]
const TYPE_NAMES: [&str; 16] = [
    "bigint", "boolean", "bytea", "date", "decimal", "integer", "interval", "jsonb", "numeric",
    "real", "smallint", "text", "timestamp", "timestamptz", "uuid", "varchar",
];

/// Adds a hint to `error` if `name` is a plausible misspelling of one of the candidates.
pub(crate) fn did_you_mean(
    error: Error,
    name: &str,
    candidates: impl IntoIterator<Item = impl AsRef<str>>,
) -> Error {
    let candidates: Vec<_> = candidates.into_iter().collect();
    match suggest::nearest(name, candidates.iter().map(AsRef::as_ref)) {
        Some(nearest) if nearest.eq_ignore_ascii_case(name) => error.with_hint(format!(
            "did you mean \"{nearest}\"? Only a name in double quotes keeps its case"
        )),
        Some(nearest) => error.with_hint(format!("did you mean \"{nearest}\"?")),
        None => error,
    }
}

fn replacement(table: &[(&[&str], &str)], name: &str) -> Option<String> {
    let matches = |pattern: &&str| match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => name == *pattern,
    };
    let entry = table.iter().find(|(patterns, _)| patterns.iter().any(matches));
    entry.map(|(_, replacement)| format!("use {replacement}"))
}

/// Returns the error for a function that has no overload at all.
pub(super) fn undefined_function(name: &str, catalog: &dyn Catalog) -> Error {
    let table = Table::get();
    if let Some(suffix) = name.strip_prefix("json_")
        && !table.overloads(&format!("jsonb_{suffix}")).is_empty()
    {
        return Error::unsupported(format!("function {name}"), format!("use jsonb_{suffix}"));
    }
    if let Some(alternative) = replacement(UNSUPPORTED_FUNCTIONS, name) {
        return Error::unsupported(format!("function {name}"), alternative);
    }
    let error = Error::new(SqlState::UndefinedFunction, format!("function {name} does not exist"));
    if let Some(hint) = replacement(FOREIGN_FUNCTIONS, name) {
        return error.with_hint(hint);
    }
    let mut names = catalog.names();
    names.retain(|name| catalog.function(name).is_some());
    let documented = table.entries().iter().filter(|entry| entry.example.is_some());
    names.extend(documented.map(|entry| entry.name.to_owned()));
    names.extend(["coalesce", "nullif"].map(str::to_owned));
    did_you_mean(error, name, names)
}

/// Returns the error for a function that only an ad-hoc query can call.
pub(super) fn needs_session(name: &str) -> Error {
    match name {
        "current_user" | "session_user" | "user" | "current_role" | "current_catalog" => {
            let feature = format!("{} in a view", name.to_uppercase());
            Error::unsupported(feature, "a column with this name needs double quotes")
        }
        "json_build_object" => {
            Error::unsupported("function json_build_object", "use jsonb_build_object")
        }
        _ => Error::unsupported(
            format!("function {name} in a view"),
            "use a literal; only an ad-hoc query has a session and a system catalog",
        ),
    }
}

pub(super) fn undefined_type(name: &str) -> Error {
    if let Some(alternative) = replacement(UNSUPPORTED_TYPES, name) {
        return Error::unsupported(format!("type {name}"), alternative);
    }
    let error = Error::new(SqlState::UndefinedObject, format!("type \"{name}\" does not exist"));
    match replacement(FOREIGN_TYPES, name) {
        Some(hint) => error.with_hint(hint),
        None => did_you_mean(error, name, TYPE_NAMES),
    }
}
