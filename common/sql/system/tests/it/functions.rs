use sql::Program;
use sql_expr::{Example, Table};
use sql_types::SqlState;

use crate::check;
use crate::fixture::SystemTables;

#[test]
fn examples_have_their_documented_results() {
    let entries = Table::get().entries().iter();
    let entries = entries.filter(|entry| entry.overloads.iter().any(|it| it.needs_session));
    let examples: Vec<_> = entries.filter_map(|entry| entry.example).collect();
    assert!(!examples.is_empty());
    for Example { sql, result } in examples {
        check(&[(&format!("SELECT {sql}"), result)]);
    }
}

#[test]
fn reads_the_session() {
    check(&[
        ("SELECT user, session_user, current_catalog, current_schema", "alice|alice|vltava|public"),
        ("SELECT current_setting('timezone'), current_setting('nothing', true)", "UTC|NULL"),
        ("SELECT current_setting('nothing')", "42704"),
        ("SELECT set_config('jit', 'off', false)", "off"),
        // PostgreSQL would change the setting.
        ("SELECT set_config('jit', 'on', false)", "0A000"),
        ("SELECT pg_advisory_unlock_all(), pg_backend_pid() > 0", "|t"),
        ("SELECT pg_typeof(coalesce('a'::varchar, user)), user = 'alice'::varchar", "name|t"),
        ("SELECT pg_get_userbyid(10), pg_get_userbyid(99)", "alice|unknown (OID=99)"),
    ]);
}

#[test]
fn converts_between_names_and_oids() {
    check(&[
        ("SELECT 'vltava.public.ORDERS'::regclass, regclass('pg_type')::int", "orders|1247"),
        ("SELECT 'information_schema.tables'::regclass::text", "information_schema.tables"),
        ("SELECT 0::regclass, 99::regclass, '1259'::regclass", "-|99|pg_class"),
        ("SELECT '{pg_class,1247}'::regclass[]", "{pg_class,pg_type}"),
        ("SELECT 'nothing'::regclass", "42P01"),
        ("SELECT 'a b'::regclass", "42602"),
        ("SELECT 'pg_catalog.int4'::regtype, 'numeric(3,1)[]'::regtype", "integer|numeric[]"),
        ("SELECT to_regtype('hstore'), to_regtype('\"char\"')", "NULL|\"char\""),
        ("SELECT 'trigger'::regtype::oid, 'public'::regnamespace::oid", "2279|2200"),
        ("SELECT format_type(1042, -1), format_type(1042, NULL)", "bpchar|character"),
        ("SELECT (-1)::oid, '4294967295'::oid::int, min(1::oid)", "4294967295|-1|1"),
        ("SELECT 4294967296::oid", "22003"),
    ]);
}

#[test]
fn grants_only_reading() {
    check(&[
        ("SELECT has_table_privilege('alice', 'orders', 'insert, Select')", "t"),
        ("SELECT has_any_column_privilege('public.orders', 'UPDATE')", "f"),
        ("SELECT has_table_privilege('orders', 'SELECT WITH GRANT OPTION')", "f"),
        ("SELECT has_column_privilege('orders', 'id', 'SELECT')", "t"),
        ("SELECT has_column_privilege('orders'::regclass, 9::int2, 'SELECT')", "NULL"),
        ("SELECT has_schema_privilege(user, 'public', 'USAGE')", "t"),
        ("SELECT has_database_privilege('vltava', 'CREATE')", "f"),
        ("SELECT pg_has_role('pg_read_all_stats', 'USAGE')", "f"),
        ("SELECT has_table_privilege(99::oid, 'SELECT')", "NULL"),
        ("SELECT has_table_privilege('nothing', 'SELECT')", "42P01"),
        ("SELECT has_table_privilege('bob', 'orders', 'SELECT')", "42704"),
        ("SELECT has_table_privilege('orders', 'FLY')", "22023"),
    ]);
}

#[test]
fn formats_sizes_and_json() {
    check(&[
        ("SELECT pg_size_pretty(10239), pg_size_pretty(-10752)", "10239 bytes|-11 kB"),
        ("SELECT pg_size_pretty(10485247), pg_size_pretty(10485248)", "10239 kB|10 MB"),
        ("SELECT json_build_object('b', 1, 'a', NULL)", r#"{"b" : 1, "a" : null}"#),
        (r#"SELECT '{"b":1,"a":2}'::json::jsonb"#, r#"{"a": 2, "b": 1}"#),
    ]);
}

#[test]
fn views_reject_the_session_and_the_types_of_the_catalog() {
    for statement in [
        "CREATE MATERIALIZED VIEW v AS SELECT current_user::text",
        "CREATE MATERIALIZED VIEW v AS SELECT version()",
        "CREATE MATERIALIZED VIEW v AS SELECT word FROM pg_get_keywords()",
        "CREATE MATERIALIZED VIEW v AS SELECT json_build_object('a', 1)",
        "CREATE MATERIALIZED VIEW v AS SELECT 'v'::regclass",
        "CREATE MATERIALIZED VIEW v AS SELECT '{1}'::oid[]",
        "CREATE SOURCE s (a name)",
        "CREATE SOURCE s (a STRUCT<b json>)",
        "CREATE SOURCE s (a int, b AS current_setting('TimeZone'))",
    ] {
        let error = Program::compile(statement, &SystemTables).unwrap_err();
        assert_eq!(error.state(), SqlState::FeatureNotSupported, "{statement}: {error}");
    }
}
