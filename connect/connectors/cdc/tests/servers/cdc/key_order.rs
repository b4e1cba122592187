//! Incremental snapshots of keys that a plain comparison orders differently than `ORDER BY`.

use serde_json::json;

use super::database::{Database, Engine, shared};
use super::incremental::{request, with_signals};
use super::task::{Task, field, show};

on!([mariadb = MariaDb, mysql = MySql]: reads_mysql_keys, reads_surrogate_keys_without_exact_order);

const NAMES: &str = "'ant'|'Bee'|'cat'|'Dog'|'elk'|'Yak'";

/// Creates a table for each type, with three rows for each value. Returns the rows' labels.
fn create_tables(db: &Database, primary_key: &str, keys: &[(&str, &str)]) -> Vec<String> {
    let setup = if db.engine == Engine::Postgres { "" } else { "SET sql_mode = '';" };
    let mut labels = Vec::new();
    for (table, (type_, values)) in keys.iter().enumerate() {
        let mut rows = Vec::new();
        for (n, value) in values.split('|').flat_map(|value| [value; 3]).enumerate() {
            let label = format!("t{table:02}:{n:02}");
            rows.push(format!("({value}, {n}, '{label}')"));
            labels.push(label);
        }
        db.run(&format!(
            "{setup} CREATE TABLE t{table:02} (k {type_} NOT NULL, n int, label text, PRIMARY KEY ({primary_key}));
             INSERT INTO t{table:02} VALUES {}",
            rows.join(",")
        ));
    }
    labels
}

fn assert_reads(task: &mut Task, labels: &[String]) {
    for table in labels.chunk_by(|a, b| a[..3] == b[..3]) {
        let mut read: Vec<_> =
            task.take(table.len()).iter().map(|row| show(field(row, "after.label"))).collect();
        read.sort();
        assert_eq!(read, table);
    }
}

#[test]
fn reads_postgres_keys_with_and_without_access_to_their_operators() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext; CREATE EXTENSION ltree SCHEMA ext;
         CREATE EXTENSION hstore SCHEMA ext; CREATE DOMAIN email AS ext.citext;
         CREATE TYPE size AS ENUM ('s', 'm', 'l'); CREATE DOMAIN fit AS size; CREATE TYPE pair AS (a int, b text);
         CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
         CREATE DOMAIN reversed AS text; CREATE FUNCTION less(reversed, reversed) RETURNS bool RETURN text_lt($1, $2);
         CREATE OPERATOR > (leftarg = reversed, rightarg = reversed, function = less)",
    );
    let keys = [
        ("ext.citext", NAMES),
        ("email", NAMES),
        ("reversed", NAMES),
        ("varchar(9) COLLATE caseless", NAMES),
        ("char(4)", r"'a'|E'a\t'|''"),
        ("ext.citext[]", "'{a}'|'{B,NULL}'|'{}'"),
        ("ext.ltree", "'a.b'|'a'|'a_b'"),
        ("ext.hstore", "'b=>1'|'a=>22'|''"),
        ("size", "'s'|'m'|'l'"),
        ("fit", "'s'|'m'|'l'"),
        ("pair", "'(10,a)'|'(9,)'|'(,)'"),
        ("int4range", "'empty'|'[10,)'|'[9,11)'"),
        ("cidr", "'10.0.0.0/8'|'9.0.0.0/8'|'::/0'"),
        ("float8", "'NaN'|'-Infinity'|0.1"),
        ("jsonb", "'null'|'[1]'|'10'"),
        ("bytea", r"''|'\x00'|'\x5c27'"),
    ];
    let labels = create_tables(&db, "k, n", &keys);
    let pairs = format!(
        "{};include.unknown.datatypes=true;database.user=sorter;database.password=p",
        with_signals(&db)
    );
    db.run(
        "CREATE USER sorter REPLICATION PASSWORD 'p'; GRANT SELECT ON ALL TABLES IN SCHEMA public TO sorter;
         CREATE PUBLICATION dbz_publication FOR ALL TABLES",
    );
    let (mut task, _) =
        Task::from_now(&db, &format!("{pairs};publication.autocreate.mode=disabled"));
    request(&db, "");
    assert_reads(&mut task, &labels);
    db.run("GRANT USAGE ON SCHEMA ext TO sorter");
    request(&db, "");
    assert_reads(&mut task, &labels);
}

/// Each overload matches better than the function or operator that the connector needs.
#[test]
fn ignores_overloads_in_search_path_and_in_schema_of_extension() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE EXTENSION citext; CREATE DOMAIN email AS citext; CREATE TYPE size AS ENUM ('s', 'm', 'l');
         CREATE FUNCTION wanted(int) RETURNS bool RETURN true",
    );
    let keys = [
        ("varchar(9)", NAMES),
        ("citext", r"'a,''b'|'B\'|'c'"),
        ("email", NAMES),
        ("size", "'s'|'m'|'l'"),
        ("int[]", "'{1,2}'|'{}'"),
    ];
    let labels = create_tables(&db, "k, n", &keys);
    let fails = "LANGUAGE plpgsql AS 'BEGIN RAISE ''an overload ran''; END'";
    db.run(&format!("CREATE FUNCTION public.concat_ws(text, text, text) RETURNS text {fails}"));
    for (left, right) in
        [("varchar", "text"), ("email", "citext"), ("size", "size"), ("int[]", "int[]")]
    {
        let operators = ["<", "<=", ">=", ">"].map(|name| {
            format!(
                "CREATE OPERATOR {name} (leftarg = {left}, rightarg = {right}, function = fail)"
            )
        });
        db.run(&format!(
            "CREATE FUNCTION fail({left}, {right}) RETURNS bool {fails}; {}",
            operators.join("; ")
        ));
    }
    let (mut task, _) = Task::from_now(&db, &with_signals(&db));
    // A filter is still resolved in the user's search path.
    for filter in ["", "wanted(n)"] {
        request(&db, filter);
        assert_reads(&mut task, &labels);
    }
}

#[test]
fn ignores_overloads_of_functions_in_row_filter_of_publication() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE TABLE t (id int PRIMARY KEY, tags int[]); INSERT INTO t VALUES (1, '{7}'), (2, '{}');
         CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (cardinality(tags) > 0);
         CREATE FUNCTION public.cardinality(int[]) RETURNS int RETURN 0",
    );
    assert_eq!(Task::start(&db, "", None).summaries(1), ["1 r 1,[7]"]);
}

#[test]
fn restarts_table_whose_stored_bounds_were_compared_as_text() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run("CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext");
    let labels = create_tables(&db, "k, n", &[("ext.citext", NAMES)]);
    let pairs = with_signals(&db);
    let (mut task, _) = Task::from_now(&db, &pairs);
    request(&db, "");
    let mut offset = task.take(3).remove(2).source_offset;
    drop(task);
    // Release 0.2 reaches these bounds without reading `ant`.
    let mut progress: serde_json::Value =
        serde_json::from_str(offset["incremental"].as_str().unwrap()).unwrap();
    progress["cursor"]["remaining"]["range"] =
        json!({"columns": ["\"k\"", "\"n\""], "after": "'Bee','4'", "last": "'Yak','17'"});
    offset.insert("incremental".to_owned(), progress.to_string().into());
    assert_reads(&mut Task::start(&db, &pairs, Some(&offset)), &labels);
}

fn reads_mysql_keys(engine: Engine) {
    let (db, _turn) = shared(engine);
    let padded = r"'a'|'a\t'|'a '|''|'B'";
    let mut keys = vec![
        ("varchar(9) COLLATE utf8mb4_bin", padded),
        ("varchar(9) CHARACTER SET utf16", NAMES),
        ("varchar(9) COLLATE utf8mb4_czech_ci", "'ch'|'h'|'i'|'č'"),
        ("varbinary(9)", "''|x'00'|x'0000'|x'ff'"),
        ("set('z', 'a')", "''|'z'|'a'|'z,a'"),
        ("bit(64)", "0|1|18446744073709551615"),
        ("bigint unsigned", "0|18446744073709551614|18446744073709551615"),
        ("decimal(40,20)", "1.00000000000000000001|1.00000000000000000002|-1"),
        ("float(7,2)", "0.1|0.7|12345.67"),
        ("double(9,3)", "0.1|0.7|-12345.678"),
        ("time(3)", "'-100:00:00'|'-00:00:00.5'|'99:00:00'|'100:00:00'"),
        ("year", "0|1901|2000"),
        ("date", "'0000-00-00'|'2020-00-00'|'2020-01-01'"),
        ("timestamp", "'0000-00-00'|'2020-01-01'"),
        ("char(4)", padded),
    ];
    if engine == Engine::MariaDb {
        keys.extend([
            (
                "uuid",
                "'ffffffff-0000-1000-8000-000000000001'|'00000000-0000-1000-8000-000000000002'",
            ),
            ("inet6", "'::a'|'::10'|'ff::'"),
        ]);
    }
    let labels = create_tables(&db, "k, n", &keys);
    let (mut task, _) = Task::from_now(&db, &with_signals(&db));
    request(&db, "");
    assert_reads(&mut task, &labels);
}

fn reads_surrogate_keys_without_exact_order(engine: Engine) {
    let (db, _turn) = shared(engine);
    // The values differ only beyond `max_sort_length`.
    let long = [2, 4, 1, 3].map(|end| format!("CONCAT(REPEAT('x', 2000), {end})")).join("|");
    let keys = [
        ("text COLLATE utf8mb4_general_ci", &*long),
        ("blob", &*long),
        ("json", "'{}'|'[1]'|'10'|'9'"),
        ("point", "POINT(1, 2)|POINT(-1, 0)"),
    ];
    let labels = create_tables(&db, "n", &keys);
    let (mut task, _) = Task::from_now(&db, &with_signals(&db));
    let data =
        r#"{"data-collections": [".*"], "surrogate-key": "k", "additional-conditions": null}"#;
    db.run(&format!("INSERT INTO signals VALUES ('1', 'execute-snapshot', '{data}')"));
    assert_reads(&mut task, &labels);
}
