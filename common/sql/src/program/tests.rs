use std::sync::Arc;

use sql_expr::Context;
use sql_expr::user::UserFunction;
use sql_types::{Datum, Field, Location, Result, Timestamp, Type, Zone, text};

use super::{Program, Query};
use crate::execute::{self, Limits, Row, Scan, Sources};
use crate::relation::{Definition, Envelope, Format, Origin, Source, Topic};
use crate::{Catalog, Relation};

/// Has the table `t (id PRIMARY KEY, a, name)` and the streams `u (id, a)` and `clicks (at)`.
struct Topics;

impl Catalog for Topics {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        let integer = |name: &str| Field::new(name, Type::Int4);
        let (columns, primary_key) = match name {
            "t" => {
                (vec![integer("id"), integer("a"), Field::new("name", Type::Text)], Some(vec![0]))
            }
            "u" => (vec![integer("id"), integer("a")], None),
            "clicks" => (vec![Field::new("at", Type::Timestamp)], None),
            _ => return Ok(None),
        };
        let source = Source {
            topic: Topic {
                name: name.to_owned(),
                key_format: None,
                value_format: Some(Format::Avro),
                envelope: Envelope::None,
                options: Vec::new(),
            },
            origins: vec![Origin::Field; columns.len()],
            not_null: primary_key.clone().unwrap_or_default(),
            primary_key,
            watermark: None,
            inferred_key: None,
            inferred_value: None,
            zone: None,
            is_view: false,
        };
        let definition = Definition::Source(source);
        Ok(Some(Relation {
            name: name.to_owned(),
            columns,
            hidden_columns: 0,
            definition,
            location: None,
        }))
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        ["t", "u", "clicks"].map(str::to_owned).into()
    }
}

impl Sources for Topics {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        let Scan { relation, columns, .. } = scan;
        let lines: &[&str] = match relation.name.as_str() {
            "t" => &["1|10|w", "2|10|x", "3|20|y", "4||z"],
            "u" => &["1|10", "2|10", "3|", "4|30"],
            _ => &["2020-01-01 00:01", "2020-01-01 00:04", "2020-01-01 00:12"],
        };
        for line in lines {
            let values: Vec<_> = line.split('|').collect();
            let row = columns.iter().map(|&column| match values[column] {
                "" => Ok(Datum::Null),
                value => text::parse(value, &relation.columns[column].ty, &Zone::default()),
            });
            sink(&row.collect::<Result<Row>>()?)?;
        }
        Ok(())
    }
}

fn rows(sql: &str) -> Result<String> {
    let query = Query::compile(sql, &Topics)?;
    let context = Context::new(query.zone);
    let mut lines = Vec::new();
    for row in execute::run(&query.plan, &Topics, &context, Limits::default())? {
        let values = row.iter().map(|value| match value {
            Datum::Null => Ok("NULL".to_owned()),
            value => text::to_string(value, context.zone()),
        });
        lines.push(values.collect::<Result<Vec<_>>>()?.join("|"));
    }
    Ok(lines.join("; "))
}

fn assert_results<'a>(cases: impl IntoIterator<Item = (&'a str, &'a str)>) {
    let mut failures = Vec::new();
    for (sql, expected) in cases {
        let result = rows(sql);
        let actual =
            result.clone().unwrap_or_else(|error| format!("error {}", error.state().code()));
        if actual != expected {
            failures.push(format!("{sql}\n  expected {expected}\n  got {result:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn queries_have_the_results_of_postgresql() {
    let lines = include_str!("testdata/queries.txt").lines();
    let lines: Vec<_> = lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
    assert_results(lines.chunks(2).map(|case| (case[0], case[1].trim_start_matches("=>").trim())));
}

#[test]
fn time_windows_assign_rows() {
    let count = |input: &str| {
        format!(
            "SELECT window_start::time, window_end::time, count(*) FROM {input} \
             GROUP BY window_start, window_end ORDER BY 1"
        )
    };
    let tumbling = "00:00:00|00:10:00|2; 00:10:00|00:20:00|1";
    assert_results([
        (count("TUMBLE(clicks, at, INTERVAL '10 minutes')").as_str(), tumbling),
        (&count("TABLE(TUMBLE(TABLE clicks, DESCRIPTOR(at), INTERVAL '10' MINUTE))"), tumbling),
        (
            &count("HOP(clicks, at, INTERVAL '10 min', INTERVAL '5 min', INTERVAL '2 min')"),
            "00:02:00|00:07:00|1; 00:12:00|00:17:00|1",
        ),
        (
            &count("TABLE(SESSION(TABLE clicks, DESCRIPTOR(at), INTERVAL '5' MINUTE))"),
            "00:01:00|00:09:00|2; 00:12:00|00:17:00|1",
        ),
        (&count("TUMBLE(clicks, at, INTERVAL '1 month')"), "error 22023"),
        (&count("TUMBLE(clicks, at, INTERVAL '0')"), "error 22023"),
        (&count("TUMBLE(t, id, INTERVAL '1 day')"), "error 42804"),
    ]);
}

#[test]
fn current_time_is_a_constant_of_a_query() {
    let mut context = Context::default();
    context.set_now(Timestamp(3_600_000_000));
    let sql = "SELECT * FROM clicks WHERE at > now()::timestamp - INTERVAL '10 minutes'";
    let plan = Query::plan(sql, &Topics, &context, &[]).unwrap().plan.to_string();
    assert!(plan.starts_with("Filter #0 > '1970-01-01 00:50:00'"), "{plan}");
}

#[test]
fn rejects_unsupported_queries() {
    let queries = [
        "WITH RECURSIVE r AS (SELECT * FROM s), s AS (SELECT 1) SELECT * FROM r",
        "SELECT * FROM t FOR UPDATE",
        "SELECT * FROM t TABLESAMPLE SYSTEM (10)",
        "SELECT * FROM t LIMIT (SELECT 1)",
        "SELECT * FROM t FOR SYSTEM_TIME AS OF PROCTIME()",
        "SELECT 1 FROM u JOIN t FOR SYSTEM_TIME AS OF u.id ON t.id = u.id",
    ];
    assert_results(queries.map(|sql| (sql, "error 0A000")));
}

#[test]
fn limits_the_growth_of_inlined_queries() {
    let doubled =
        |n: usize| format!(", s{} AS (SELECT * FROM s{n} UNION ALL SELECT * FROM s{n})", n + 1);
    let nested = |n: usize| format!(", s{} AS (SELECT * FROM s{n})", n + 1);
    let lists: [String; 2] = [(0..40).map(doubled).collect(), (0..400).map(nested).collect()];
    for list in lists {
        assert_results([(format!("WITH s0 AS (SELECT 1){list} SELECT 1").as_str(), "error 54001")]);
    }
}

#[test]
fn errors_have_a_location_and_suggest_a_name() {
    for (sql, line, column, suggestion) in [
        ("SELECT id,\n  nme FROM t", 2, 3, "\"name\""),
        ("SELECT 1 FROM click", 1, 15, "\"clicks\""),
    ] {
        let error = Query::compile(sql, &Topics).unwrap_err();
        assert_eq!(error.location(), Some(Location { line, column }), "{error}");
        assert!(error.hint().is_some_and(|hint| hint.contains(suggestion)), "{error}");
    }
}

#[test]
fn program_lists_relations_and_sinks_in_order() {
    let sql = "CREATE VIEW large AS SELECT * FROM t WHERE a > 10;
        CREATE MATERIALIZED VIEW totals (a, n) AS SELECT a, count(*) FROM large GROUP BY a;
        CREATE SINK export FROM totals WITH (topic = 'totals.v2', primary_key = 'a');
        CREATE SINK ids AS SELECT id FROM u";
    let program = Program::compile(sql, &Topics).unwrap();
    let names: Vec<_> = program.relations.iter().map(|relation| relation.name.as_str()).collect();
    assert_eq!(names, ["t", "totals", "u", "ids"]);
    let sinks =
        program.sinks.iter().map(|sink| (sink.view.name.as_str(), sink.topic.name.as_str()));
    assert!(sinks.eq([("totals", "totals"), ("totals", "totals.v2"), ("ids", "ids")]));
    assert_eq!(program.sinks[1].primary_key, Some(vec![0]));
    assert_eq!(program.relations[1].columns[1], Field::new("n", Type::Int8));
}

#[test]
fn declaration_extends_a_registered_schema() {
    let sql = "CREATE TABLE items (twice AS a * 2, *) INCLUDE timestamp AS ts WITH (topic = 't')";
    let program = Program::compile(sql, &Topics).unwrap();
    let relation = &program.relations[0];
    let names: Vec<_> = relation.columns.iter().map(|column| column.name.as_str()).collect();
    assert_eq!(names, ["twice", "id", "a", "name", "ts"]);
    let Definition::Source(source) = &relation.definition else { panic!("not a source") };
    assert_eq!(source.primary_key, Some(vec![1]));
    assert_eq!(source.topic.value_format, Some(Format::Avro));
    assert!(matches!(&source.origins[0], Origin::Generated(value) if value.columns() == [2]));
    assert_eq!(source.origins[4], Origin::Timestamp);
}

#[test]
fn rejects_invalid_declarations() {
    for (sql, code) in [
        ("CREATE SOURCE s", "42P01"),
        (
            "CREATE MATERIALIZED VIEW v AS \
             WITH RECURSIVE r (n) AS (SELECT id FROM t UNION SELECT n FROM r) SELECT n FROM r",
            "0A000",
        ),
        ("CREATE SOURCE s (a int, a int)", "42701"),
        ("CREATE SOURCE s (a int); CREATE SOURCE s (a int)", "42P07"),
        ("CREATE SOURCE s (a int, WATERMARK FOR a AS a)", "42804"),
        ("CREATE SOURCE s (a int) WITH ('idle.timeout' = '1 s')", "42P16"),
        (
            "CREATE SOURCE s (a timestamp, WATERMARK FOR a AS a) WITH ('idle.timeout' = '5')",
            "22023",
        ),
        ("CREATE SOURCE s (a int, b AS now())", "42P17"),
        ("CREATE SOURCE s (a int) WITH (format = 'jsn')", "22023"),
        ("CREATE TABLE s (a int) FORMAT DEBEZIUM ENCODE JSON", "42P16"),
        ("CREATE TABLE s (a int, PRIMARY KEY (b))", "42703"),
        ("CREATE MATERIALIZED VIEW v AS SELECT random() FROM t", "0A000"),
        ("CREATE MATERIALIZED VIEW v AS SELECT * FROM t, u", "42701"),
        ("CREATE MATERIALIZED VIEW t AS SELECT * FROM t", "42P07"),
        ("CREATE SINK s FROM t WITH (topic = 't')", "42P17"),
        ("CREATE SOURCE s (a int); SET TIME ZONE 'UTC'", "0A000"),
        ("SELECT 1", "0A000"),
    ] {
        let error = Program::compile(sql, &Topics).unwrap_err();
        assert_eq!(error.state().code(), code, "{sql}: {error}");
        assert!(error.location().is_some(), "{sql}: {error}");
    }
}
