use super::limits::{MAX_EXPRESSION_DEPTH, MAX_QUERY_CHAIN, MAX_QUERY_DEPTH, MAX_TEXT_BYTES};
use super::*;
use crate::relation::Format;

fn only(sql: &str) -> StatementKind {
    let mut statements = parse(sql).unwrap_or_else(|error| panic!("{sql}: {error}"));
    assert_eq!(statements.len(), 1, "{sql}");
    statements.remove(0).kind
}

fn relation(from: &str) -> ast::TableFactor {
    let StatementKind::Query(query) = only(&format!("SELECT * FROM {from}")) else { panic!() };
    let ast::SetExpr::Select(mut select) = *query.body else { panic!() };
    select.from.remove(0).relation
}

fn nest(prefix: &str, core: &str, suffix: &str, levels: usize) -> String {
    format!("{}{core}{}", prefix.repeat(levels), suffix.repeat(levels))
}

#[test]
fn parses_a_source() {
    let sql = "CREATE TABLE Orders (
            id bigint PRIMARY KEY, *, item STRUCT<a int, b ARRAY<STRUCT<c text>>> NOT NULL,
            at timestamp(3) with time zone, total AS price * 2,
            tax numeric GENERATED ALWAYS AS (price / 5) STORED,
            WATERMARK FOR at AS at - INTERVAL '5' SECOND
        ) INCLUDE offset AS position INCLUDE key APPEND ONLY
        WITH (topic = 'o', scan.limit = -1) FORMAT UPSERT ENCODE CSV (delimiter = ';');";
    let StatementKind::CreateSource(source) = only(sql) else { panic!() };
    assert_eq!(source.name.text, "orders");
    assert!(source.is_table && source.is_append_only);
    let names: Vec<_> = source.columns.iter().map(|column| column.name.text.as_str()).collect();
    assert_eq!(names, ["id", "item", "at", "total", "tax"]);
    assert!(source.columns[1].is_not_null && source.columns[4].generated.is_some());
    assert_eq!(source.wildcard, Some(1));
    assert_eq!(source.primary_key.unwrap()[0].text, "id");
    assert!(source.watermark.unwrap().delay.is_some());
    assert_eq!(source.includes[1].part, Included::Key);
    let options = source.encoding.options.iter();
    let options: Vec<_> =
        options.map(|option| format!("{}={}", option.name, option.value)).collect();
    assert_eq!(options, ["topic=o", "scan.limit=-1", "delimiter=;"]);
    assert_eq!(source.encoding.format, Some((RowFormat::Upsert, Format::Csv)));
}

#[test]
fn a_query_ends_at_the_next_clause_of_its_statement() {
    let sql = "CREATE MATERIALIZED VIEW v (a) AS SELECT x FROM t EMIT ON WINDOW CLOSE";
    let StatementKind::CreateView(view) = only(sql) else { panic!() };
    assert!(view.is_materialized && view.emits_on_close);
    assert_eq!(view.query.to_string(), "SELECT x FROM t");

    let sql = "CREATE SINK s AS SELECT x FROM t WITH (topic = 'out') FORMAT PLAIN ENCODE JSON";
    let StatementKind::CreateSink(sink) = only(sql) else { panic!() };
    assert_eq!(sink.encoding.options.len(), 1);
    assert!(
        matches!(sink.input, SinkInput::Query(query) if query.to_string() == "SELECT x FROM t")
    );
}

#[test]
fn reads_time_windows_in_both_forms() {
    for (from, partition) in [
        ("TUMBLE(t, ts, INTERVAL '1 minute')", 0),
        ("TABLE(HOP(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE, INTERVAL '1' HOUR)) w", 0),
        ("TABLE(SESSION(TABLE t PARTITION BY (a, b), DESCRIPTOR(ts), INTERVAL '1' HOUR))", 2),
    ] {
        let ast::TableFactor::Table { name, args: Some(args), .. } = relation(from) else {
            panic!()
        };
        let call = TimeWindowCall::recognize(&name, &args.args).unwrap().unwrap();
        assert_eq!(call.time.text, "ts");
        assert_eq!(call.partition.len(), partition);
    }
    let temporal = relation("t FOR SYSTEM_TIME AS OF PROCTIME() AS u");
    assert!(matches!(temporal, ast::TableFactor::Table { version: Some(_), alias: Some(_), .. }));
}

#[test]
fn accepts_valid_text() {
    for sql in [
        "\u{feff}SELECT\u{a0}1 -- comment\r\n;;",
        "SELECT top, convert, member, div FROM account_types at, samples sample",
        "SELECT ((SELECT 1) + 2), ((SELECT 1) UNION (SELECT 2)), 1 IN (((SELECT 1)))",
        "SELECT 'a'\n'b' /* nested /* comment */ */",
        "SET TIME ZONE 'Europe/Prague'",
        "EXPLAIN (SELECT 1)",
        "SELECT 1 FROM t WINDOW tumbling AS (ORDER BY a)",
    ] {
        only(sql);
    }
}

#[test]
fn errors_name_the_place_and_the_remedy() {
    for (sql, expected) in [
        ("SELECT ‘a’", "line 1, column 8: unexpected character '‘' (U+2018); replace"),
        ("SELECT 1,\r\n  2 +", "line 2, column 6: syntax error: expected an expression"),
        (
            "SELECT * FROM (SELECT 1 FROM t GROUP BY a b) s",
            "column 43: syntax error: expected \")\"",
        ),
        ("SELECT INTERVAL '5' MINUTES", "INTERVAL '5 minutes'"),
        ("SELECT a, order FROM t", "needs double quotes"),
        ("CREATE VIEW v AS SELECT 1 CREATE VIEW", "separate statements with a semicolon"),
        ("CREATE TABLE t (a int PRIMARY KEY, PRIMARY KEY (a))", "only one PRIMARY KEY"),
        ("CREATE SOURCE s (t timestamp, WATERMARK FOR t AS now())", "watermark is not supported"),
        ("CREATE TABLE t (a int) WITH ('connector' = 'upsert-kafka')", "remove the option"),
        ("SELECT a FROM t WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY a", "write FROM TUMBLE("),
        ("INSERT INTO t VALUES (1)", "INSERT is not supported"),
    ] {
        let message = parse(sql).unwrap_err().to_string();
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn limits_the_depth_of_trees() {
    let depth = MAX_EXPRESSION_DEPTH - 1;
    for (start, prefix, core, suffix, limit) in [
        ("SELECT ", "(", "1", ")", depth),
        ("SELECT ", "", "1", " + 1", depth),
        ("SELECT ", "NOT ", "true", "", depth),
        ("SELECT ", "(SELECT ", "1", ")", MAX_QUERY_DEPTH),
        ("", "SELECT * FROM (", "SELECT 1", ") s", MAX_QUERY_DEPTH),
        ("", "", "SELECT 1", " UNION SELECT 1", MAX_QUERY_CHAIN),
        ("", "", "SELECT 1 FROM t", " JOIN t ON true", MAX_QUERY_CHAIN),
        ("", "", "SELECT 1 FROM t", ", t", MAX_QUERY_CHAIN),
    ] {
        only(&format!("{start}{}", nest(prefix, core, suffix, limit)));
        for levels in [limit + 1, 10_000] {
            let error =
                parse(&format!("{start}{}", nest(prefix, core, suffix, levels))).unwrap_err();
            assert_eq!(error.state(), SqlState::StatementTooComplex, "{prefix}{core}{suffix}");
        }
    }
    let error = parse(&" ".repeat(MAX_TEXT_BYTES + 1)).unwrap_err();
    assert_eq!(error.state(), SqlState::ProgramLimitExceeded);
}

#[test]
fn random_tokens_parse_or_fail_with_a_location() {
    let starts = ["SELECT", "SELECT 1 FROM", "CREATE TABLE t (", "CREATE SINK s AS SELECT"];
    let words = "( ) ( ) [ ] , . :: : * - < >> = a t 1 'x' SELECT FROM AS NOT IN IS NULL AND CASE \
        WHEN THEN END BETWEEN ANY ARRAY STRUCT TABLE tumble INTERVAL OVER JOIN ON UNION WITH trim";
    let words: Vec<_> = words.split(' ').collect();
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..2_000 {
        let mut sql = vec![starts[rng.usize(..starts.len())]];
        for _ in 0..rng.usize(1..12) {
            sql.push(words[rng.usize(..words.len())]);
        }
        let sql = sql.join(" ");
        if let Err(error) = parse(&sql) {
            assert!(error.location().is_some(), "{sql}: {error}");
        }
    }
}

#[test]
fn shallow_statement_parses_on_half_of_an_ordinary_stack() {
    let casts = "CAST ".repeat(28);
    for condition in ["a IN (1 IN (1))", "(a AND (b))", "NOT NOT a", "CASE CASE a", "- -1", &casts]
    {
        let text = format!("SELECT * FROM t WHERE {condition}");
        let tokens = tokens::statements(&text).unwrap();
        assert!(limits::is_shallow(tokens[0].iter().map(|it| &it.token)), "{text}");
        let thread = std::thread::Builder::new().stack_size(1 << 20);
        thread.spawn(move || drop(parse(&text))).unwrap().join().unwrap();
    }
}

#[test]
fn statement_that_can_nest_deeply_is_not_shallow() {
    for text in
        ["SELECT 1 WHERE (SELECT 1)", "SELECT * FROM (a)", "SELECT NOT NOT NOT a", "TABLE a"]
    {
        let tokens = tokens::statements(text).unwrap();
        assert!(!limits::is_shallow(tokens[0].iter().map(|it| &it.token)), "{text}");
    }
}
