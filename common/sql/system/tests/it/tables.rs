use std::sync::atomic::Ordering;

use sql::Parameter;
use sql_system::SystemCatalog;
use sql_types::{Datum, Error, SqlState, Type, Zone, text};

use crate::check;
use crate::fixture::Session;

#[test]
fn lists_sources_and_tables_as_ordinary_tables() {
    check(&[
        (
            "SELECT relname, relkind, obj_description(c.oid, 'pg_class')
             FROM pg_catalog.pg_class c JOIN pg_namespace n ON n.oid = relnamespace
             WHERE relkind IN ('r', 'p', '') AND pg_table_is_visible(c.oid)
               AND nspname OPERATOR(pg_catalog.!~) '^pg_' COLLATE pg_catalog.default
             ORDER BY relname COLLATE \"C\"",
            "clicks|r|source; orders|r|table; shop.public.Items|r|table",
        ),
        (
            "SELECT table_name, table_type FROM vltava.information_schema.tables
             WHERE information_schema.tables.table_schema = current_schema ORDER BY 1",
            "clicks|BASE TABLE; orders|BASE TABLE; shop.public.Items|BASE TABLE",
        ),
        ("SELECT datname, pg_encoding_to_char(encoding) FROM pg_database", "vltava|UTF8"),
        ("SELECT tableoid::regclass, * FROM pg_am WHERE amtype = 'i'", "pg_am|403|btree|-|i"),
        ("SELECT 1 FROM public.pg_class", "42P01"),
        ("SELECT 1 FROM tables", "42P01"),
    ]);
}

#[test]
fn describes_columns() {
    check(&[
        (
            "SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute
             WHERE attrelid = 'orders'::regclass AND attnum > 0 ORDER BY attnum",
            "id|bigint|t; customer|character varying(20)|t; total|numeric(10,2)|f; \
             tags|text[]|f; doc|jsonb|f; at|timestamp with time zone|f",
        ),
        (
            "SELECT format_type(atttypid, atttypmod) FROM pg_attribute
             WHERE attrelid = '\"shop.public.Items\"'::regclass AND atttypmod >= 0 ORDER BY attnum",
            "character(3); time(3) without time zone; timestamp(0) without time zone; \
             character varying(5)[]; interval(2)",
        ),
        (
            "SELECT concat_ws(' ', data_type, udt_name, is_nullable, character_maximum_length,
                 numeric_precision, numeric_scale, datetime_precision)
             FROM information_schema.columns WHERE table_name = 'orders' ORDER BY ordinal_position",
            "bigint int8 NO 64 0; character varying varchar NO 20; numeric numeric YES 10 2; \
             ARRAY _text YES; jsonb jsonb YES; timestamp with time zone timestamptz YES 6",
        ),
    ]);
}

#[test]
fn describes_a_key_in_its_own_order() {
    let index = "FROM pg_index WHERE indrelid = '\"shop.public.Items\"'::regclass";
    check(&[
        (
            &format!("SELECT indkey, indkey[0], indkey[2], array_upper(indkey, 1) {index}"),
            "2 1|2|NULL|1",
        ),
        (&format!("SELECT 1 = ANY (indkey), array_position(indkey, 1::int2) {index}"), "t|1"),
        (&format!("SELECT unnest(indkey), generate_subscripts(indkey, 1) {index}"), "2|0; 1|1"),
        (&format!("SELECT (information_schema._pg_expandarray(indkey)).* {index}"), "2|1; 1|2"),
        (&format!("SELECT pg_get_indexdef(indexrelid, 2, true) {index}"), "a"),
        (
            "SELECT conname, conkey, pg_get_constraintdef(oid) FROM pg_constraint ORDER BY 1",
            "orders_pkey|{1}|PRIMARY KEY (id); shop.public.Items_pkey|{2,1}|PRIMARY KEY (b, a)",
        ),
        (
            "SELECT indexdef FROM pg_indexes WHERE tablename = 'orders'",
            "CREATE UNIQUE INDEX orders_pkey ON public.orders USING btree (id)",
        ),
        (
            "SELECT column_name FROM information_schema.table_constraints
             NATURAL JOIN information_schema.key_column_usage
             WHERE table_name LIKE 'shop%' ORDER BY ordinal_position",
            "b; a",
        ),
    ]);
}

#[test]
fn finds_the_element_types_of_arrays_recursively() {
    let sql = "
        WITH RECURSIVE needed (oid, depth) AS (
            SELECT oid, 0 FROM pg_type WHERE oid = ANY ($1::oid[])
            UNION ALL
            SELECT typelem, depth + 1 FROM needed JOIN pg_type USING (oid) WHERE typelem <> 0)
        SELECT oid::regtype, typinput = 'pg_catalog.array_in'::regproc, typreceive
        FROM needed JOIN pg_type USING (oid) ORDER BY depth DESC";
    let rows = Session::new().query(sql, &[Parameter::Text("{2951}".to_owned())]).unwrap();
    assert_eq!(rows, ["uuid|f|uuid_recv", "uuid[]|t|array_recv"]);
}

#[test]
fn every_reference_leads_to_a_row() {
    for (table, column, target) in [
        ("pg_attribute", "attrelid", "pg_class"),
        ("pg_attribute", "atttypid", "pg_type"),
        ("pg_attribute", "attcollation", "pg_collation"),
        ("pg_class", "relnamespace", "pg_namespace"),
        ("pg_class", "relowner", "pg_roles"),
        ("pg_class", "relam", "pg_am"),
        ("pg_constraint", "conindid", "pg_class"),
        ("pg_database", "dattablespace", "pg_tablespace"),
        ("pg_index", "indclass[0]", "pg_opclass"),
        ("pg_proc", "prorettype", "pg_type"),
        ("pg_proc", "prolang", "pg_language"),
        ("pg_type", "typarray", "pg_type"),
        ("pg_type", "typsend", "pg_proc"),
    ] {
        let sql = format!(
            "SELECT bool_and({column} IN (SELECT oid FROM {target})) FROM {table} WHERE {column} <> 0"
        );
        check(&[(&sql, "t")]);
    }
}

#[test]
fn every_value_has_the_type_of_its_column() {
    let session = Session::new();
    let names = "SELECT table_schema || '.' || table_name FROM information_schema.tables
                 WHERE table_schema <> 'public'";
    let catalog = SystemCatalog::new(session.clone());
    let mut checked = 0;
    for name in session.query(names, &[]).unwrap() {
        let relation = SystemCatalog::relation(&name).unwrap();
        for row in catalog.rows(&relation).unwrap() {
            assert_eq!(row.len(), relation.columns.len(), "{name}");
            for (value, field) in row.iter().zip(&relation.columns) {
                let text = match value {
                    Datum::Null => continue,
                    _ if matches!(field.ty, Type::Reg(_)) => value.as_oid().unwrap().to_string(),
                    _ => text::to_string(value, Zone::utc()).unwrap(),
                };
                let parsed = text::parse(&text, &field.ty, Zone::utc());
                assert_eq!(parsed.as_ref(), Ok(value), "{name}.{}", field.name);
                checked += 1;
            }
        }
    }
    assert!(checked > 0);
}

#[test]
fn lists_relations_once_and_only_if_needed() {
    let session = Session::new();
    let sql = "SELECT version(), 'pg_class'::regclass, format_type(oid, NULL) FROM pg_type";
    session.query(sql, &[]).unwrap();
    assert_eq!(session.listings.load(Ordering::Relaxed), 0);

    let sql = "SELECT 'orders'::regclass FROM pg_class c JOIN pg_index ON indrelid = c.oid";
    session.query(sql, &[]).unwrap();
    assert_eq!(session.listings.load(Ordering::Relaxed), 1);
}

#[test]
fn shows_only_the_relations_of_the_session() {
    let oid = Session::new().query("SELECT 'orders'::regclass::oid", &[]).unwrap().remove(0);
    let sql = format!("SELECT {oid}::regclass, to_regclass('orders'), obj_description({oid})");
    let rows = Session::with(Ok([].into())).query(&sql, &[]).unwrap();
    assert_eq!(rows, [format!("{oid}|NULL|NULL")]);
}

#[test]
fn fails_if_relations_cannot_be_listed() {
    let session = Session::with(Err(Error::new(SqlState::ConnectionFailure, "no broker")));
    for sql in ["SELECT count(*) FROM pg_tables", "SELECT to_regclass('orders')"] {
        assert_eq!(session.query(sql, &[]).unwrap_err().state(), SqlState::ConnectionFailure);
    }
}
