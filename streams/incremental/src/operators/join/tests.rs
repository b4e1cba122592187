//! Tests of all kinds of joins.

use sql_types::{Datum, Timestamp};

use crate::operator::{Context, Failures, Input};
use crate::plan::NodeKind;
use crate::tests::{Harness, check, plan};
use crate::{Batch, Dataflow, MemoryStorage, Node, Retention};

const KINDS: [&str; 4] = ["INNER", "LEFT", "RIGHT", "FULL"];

const TABLES: &str = "
    CREATE TABLE t (k int PRIMARY KEY, a int, b int);
    CREATE TABLE u (k int PRIMARY KEY, a int, b int);
    CREATE SOURCE s (k int, a int, b int);";

/// The delay is so long that only [`Harness::advance`] moves the watermark.
const WATERMARK: &str = ", WATERMARK FOR ts AS ts - INTERVAL '1 day'";

fn over_tables(query: &str) -> String {
    format!("{TABLES} CREATE MATERIALIZED VIEW v AS {query};")
}

fn over_events(query: &str, watermark: &str) -> String {
    format!(
        "CREATE SOURCE l (id int, k int, ts timestamp{watermark});
         CREATE SOURCE r (id int, k int, ts timestamp{watermark});
         CREATE TABLE rates (k int PRIMARY KEY, rate int, ts timestamp{watermark});
         CREATE MATERIALIZED VIEW v AS {query};"
    )
}

fn at(seconds: u32) -> String {
    format!("2020-01-01 00:{:02}:{:02}", seconds / 60, seconds % 60)
}

fn join_node(dataflow: &Dataflow) -> &Node {
    dataflow.nodes.iter().rfind(|node| node.title.to_lowercase().ends_with("join")).unwrap()
}

fn retention(dataflow: &Dataflow) -> Retention {
    dataflow.stores[join_node(dataflow).stores[0].0].retention
}

fn stored_keys(harness: &Harness) -> usize {
    harness.driver.stored_keys(join_node(harness.driver.dataflow()).stores[0])
}

#[test]
fn inner_and_outer_joins_equal_their_queries() {
    for kind in KINDS {
        for inputs in ["t x {} u y", "s x {} u y", "t x {} s y", "s x {} s y", "t x {} t y"] {
            let from = inputs.replace("{}", &format!("{kind} JOIN"));
            for condition in ["x.a = y.a", "x.a = y.k AND x.b < y.b"] {
                check(&format!("SELECT x.k, x.b, y.k AS yk, y.b AS yb FROM {from} ON {condition}"));
            }
        }
    }
}

#[test]
fn joins_match_nulls_on_request_and_need_no_keys() {
    for kind in ["INNER", "LEFT", "RIGHT"] {
        for condition in ["t.a IS NOT DISTINCT FROM u.a AND t.b = u.b", "t.a < u.a", "true"] {
            check(&format!("SELECT t.k, u.k AS uk FROM t {kind} JOIN u ON {condition}"));
        }
    }
}

#[test]
fn joins_multiply_identical_rows() {
    for kind in KINDS {
        check(&format!("SELECT s.a, u.a AS ua FROM s {kind} JOIN u ON s.a = u.a"));
    }
}

#[test]
fn semi_and_anti_joins_equal_their_queries() {
    for (left, right) in [("t", "u"), ("t", "s"), ("s", "u"), ("s", "s")] {
        for not in ["", "NOT"] {
            for test in [
                format!("{not} EXISTS (SELECT FROM {right} y WHERE y.a = x.a)"),
                format!("{not} EXISTS (SELECT FROM {right} y WHERE y.a = x.a AND y.b > x.b)"),
                format!("x.a {not} IN (SELECT b FROM {right})"),
            ] {
                check(&format!("SELECT x.a, x.b FROM {left} x WHERE {test}"));
            }
        }
    }
}

#[test]
fn padded_rows_are_repartitioned_for_later_operators() {
    for kind in KINDS {
        check(&format!("SELECT t.a, count(*) FROM t {kind} JOIN u ON t.a = u.a GROUP BY t.a"));
        check(&format!("SELECT u.a, count(*) FROM t {kind} JOIN u ON t.a = u.a GROUP BY u.a"));
    }
}

#[test]
fn left_join_restores_the_padded_row_after_an_update_and_a_deletion() {
    for seed in 0..4 {
        let sql = over_tables("SELECT t.k, u.b FROM t LEFT JOIN u ON t.a = u.k");
        let mut harness = Harness::new(&sql, seed);
        assert_eq!(harness.insert("t", "1, 7, 0").rows("v"), ["1, NULL"]);
        assert_eq!(harness.insert("u", "7, 0, 10").rows("v"), ["1, 10"]);
        assert_eq!(harness.insert("u", "7, 0, 11").rows("v"), ["1, 11"]);
        assert_eq!(harness.delete("u", "7").rows("v"), ["1, NULL"]);
    }
}

#[test]
fn changing_all_join_keys_loses_no_row() {
    for seed in 0..8 {
        let sql = over_tables("SELECT t.k, u.b FROM t JOIN u ON t.a = u.k");
        let mut harness = Harness::new(&sql, seed);
        for key in 0..10 {
            harness.insert("u", &format!("{key}, 0, {key}"));
        }
        for shift in 0..4 {
            for key in 0..6 {
                harness.insert("t", &format!("{key}, {}, 0", key + shift));
            }
            let expected: Vec<_> = (0..6).map(|key| format!("{key}, {}", key + shift)).collect();
            assert_eq!(harness.rows("v"), expected);
        }
    }
}

#[test]
fn correlated_exists_keeps_outer_rows_with_nulls() {
    let query = "SELECT k FROM t WHERE EXISTS (SELECT FROM u WHERE t.a IS NULL OR u.a = t.a)";
    let mut harness = Harness::new(&over_tables(query), 0);
    harness.insert("t", "1, NULL, 0").insert("t", "2, 5, 0").insert("u", "1, 6, 0");
    assert_eq!(harness.rows("v"), ["1"]);
}

#[test]
fn failing_pair_yields_no_row_and_is_reported_once() {
    for seed in 0..4 {
        let query = "SELECT t.k, u.k AS uk FROM t LEFT JOIN u ON t.a = u.a AND 6 / (t.b - u.b) > 0";
        let mut harness = Harness::new(&over_tables(query), seed);
        harness.insert("t", "1, 0, 2").insert("t", "2, 0, 3").insert("u", "9, 0, 2");
        assert_eq!(harness.rows("v"), ["2, 9"]);
        assert_eq!(harness.rejections(), ["division by zero"]);

        assert_eq!(harness.insert("u", "8, 0, 1").rows("v"), ["1, 8", "2, 8", "2, 9"]);
        assert_eq!(harness.delete("u", "8").delete("u", "9").rows("v"), ["1, NULL", "2, NULL"]);
        assert!(harness.rejections().is_empty());
        assert!(harness.delete("t", "1").delete("t", "2").rows("v").is_empty());
        assert_eq!(stored_keys(&harness), 0);
    }
}

#[test]
fn failing_pair_satisfies_neither_exists_nor_not_exists() {
    for not in ["", "NOT"] {
        let test = "EXISTS (SELECT FROM u WHERE t.a = u.a AND 6 / (t.b - u.b) > 0)";
        let mut harness =
            Harness::new(&over_tables(&format!("SELECT k FROM t WHERE {not} {test}")), 0);
        assert!(harness.insert("t", "1, 0, 2").insert("u", "9, 0, 2").rows("v").is_empty());
        assert_eq!(harness.rejections(), ["division by zero"]);
        assert_eq!(harness.delete("u", "9").rows("v").len(), usize::from(not == "NOT"));
    }
}

#[test]
fn row_with_many_matches_is_emitted_in_chunks() {
    const MATCHES: i32 = 20_000;
    let dataflow = plan(&over_tables("SELECT t.k, u.k AS uk FROM t JOIN u ON t.a = u.a")).unwrap();
    let node = join_node(&dataflow);
    let NodeKind::Operator(factory) = &node.kind else { panic!("{dataflow}") };
    let mut operator = factory.0();
    let mut cx = Context {
        storage: &mut MemoryStorage::default(),
        eval: &sql_expr::Context::default(),
        failures: &mut Failures::default(),
        now: Timestamp(0),
        max_event_time: Timestamp(0),
        source_watermark: None,
        watermarks: &[],
    };
    let mut chunks = Vec::new();
    for (port, count) in [(0, MATCHES), (1, 1)] {
        let mut rows = Batch::new(2);
        for key in 0..count {
            rows.push([Datum::Int4(key), Datum::Int4(0)], 1);
        }
        let mut input = Input::new(port, &rows, 0);
        while input.remaining().is_some() {
            let mut out = Batch::new(node.columns.len());
            operator.push(&mut input, &mut out, &mut cx).unwrap();
            chunks.push(out.len());
        }
    }
    assert_eq!(chunks.iter().sum::<usize>(), MATCHES as usize);
    assert!(chunks.iter().all(|rows| *rows < 1000), "{chunks:?}");
}

#[test]
fn group_that_exceeds_the_cache_is_padded_and_unpadded_completely() {
    const ROWS: usize = 1500;
    let query = "SELECT s.k, u.k AS uk FROM s LEFT JOIN u ON s.a = u.a";
    let mut harness = Harness::new(&over_tables(query), 0);
    for key in 0..ROWS {
        harness.insert("s", &format!("{key}, 0, 0"));
    }
    let with = |right: &str| (0..ROWS).map(|key| format!("{key}, {right}")).collect::<Vec<_>>();
    assert_eq!(harness.rows("v"), with("NULL"));
    assert_eq!(harness.insert("u", "1, 0, 0").insert("u", "2, 0, 0").rows("v").len(), 2 * ROWS);
    assert_eq!(harness.delete("u", "1").rows("v"), with("2"));
    assert_eq!(harness.delete("u", "2").rows("v"), with("NULL"));
}

/// With little memory, the rows of one key are in several runs and in the log.
#[test]
fn scan_of_appended_rows_resumes_without_losing_or_repeating_one() {
    const ROWS: usize = 1500;
    for seed in 0..3 {
        let query = "SELECT s.k, u.k AS uk FROM s JOIN u ON s.a = u.a";
        let mut harness = Harness::new(&over_tables(query), seed);
        for key in 0..ROWS {
            harness.insert("s", &format!("{key}, 0, 0"));
        }
        assert!(harness.rows("v").is_empty());
        assert!(stored_keys(&harness) < ROWS / 2, "seed {seed}");
        let expected: Vec<_> = (0..ROWS).map(|key| format!("{key}, 1")).collect();
        assert_eq!(harness.insert("u", "1, 0, 0").rows("v"), expected, "seed {seed}");
        assert!(harness.delete("u", "1").rows("v").is_empty(), "seed {seed}");
    }
}

/// Checks that watermarks do not change the result of `query`. With `EMIT ON WINDOW CLOSE` as the
/// `suffix`, that holds only at the end, and nothing may be retracted.
fn check_expiry(query: &str, suffix: &str) {
    for seed in 0..4 {
        let mut expiring =
            Harness::new(&over_events(&format!("{query} {suffix}"), WATERMARK), seed);
        let mut unbounded = Harness::new(&over_events(query, ""), 0);
        let mut random = fastrand::Rng::with_seed(seed);
        for round in 0..8 {
            for id in round * 10..round * 10 + 10 {
                let source = if random.bool() { "l" } else { "r" };
                let key = ["NULL", "1", "1", "2"][random.usize(..4)];
                let row = format!("{id}, {key}, {}", at(round * 5 + random.u32(..12)));
                expiring.insert(source, &row);
                unbounded.insert(source, &row);
            }
            expiring.advance(&at(round * 5 + 5));
            if suffix.is_empty() {
                assert_eq!(expiring.rows("v"), unbounded.rows("v"), "seed {seed}: {query}");
            }
        }
        assert_eq!(expiring.advance(&at(600)).rows("v"), unbounded.rows("v"), "{seed}: {query}");
        assert!(expiring.rejections().is_empty(), "seed {seed}: {query}");
        let dataflow = expiring.driver.dataflow();
        assert!(suffix.is_empty() || dataflow.sinks[0].is_append_only, "{dataflow}");
        if retention(dataflow) == Retention::Watermark {
            // Each of at most three tasks keeps one counter for each side.
            assert!(stored_keys(&expiring) <= 6, "seed {seed}: {query}");
        }
    }
}

#[test]
fn interval_joins_expire_only_rows_that_cannot_match() {
    let condition =
        "l.k = r.k AND r.ts > l.ts - INTERVAL '2 seconds' AND r.ts <= l.ts + INTERVAL '4 seconds'";
    let mut queries = Vec::new();
    for kind in KINDS {
        queries.push(format!("SELECT l.id, r.id AS rid FROM l {kind} JOIN r ON {condition}"));
    }
    for not in ["", "NOT"] {
        queries
            .push(format!("SELECT id FROM l WHERE {not} EXISTS (SELECT FROM r WHERE {condition})"));
    }
    for query in queries {
        let dataflow = plan(&over_events(&query, WATERMARK)).unwrap();
        assert_eq!(retention(&dataflow), Retention::Watermark, "{dataflow}");
        check_expiry(&query, "");
        check_expiry(&query, "EMIT ON WINDOW CLOSE");
    }
}

#[test]
fn join_with_one_bound_expires_one_side() {
    for kind in KINDS {
        let condition = "l.k = r.k AND r.ts >= l.ts";
        check_expiry(&format!("SELECT l.id, r.id AS rid FROM l {kind} JOIN r ON {condition}"), "");
    }
}

#[test]
fn window_joins_expire_with_their_windows() {
    let windows = |source: &str| format!("TUMBLE({source}, ts, INTERVAL '10 seconds')");
    let counts = |source: &str| {
        let from = windows(source);
        format!("(SELECT k, window_start, count(*) AS id FROM {from} GROUP BY k, window_start)")
    };
    for (left, right) in [(windows("l"), windows("r")), (counts("l"), counts("r"))] {
        for kind in KINDS {
            let query = format!(
                "SELECT x.id, y.id AS yid FROM {left} x {kind} JOIN {right} y
                 ON x.k = y.k AND x.window_start = y.window_start"
            );
            let dataflow = plan(&over_events(&query, WATERMARK)).unwrap();
            assert_eq!(retention(&dataflow), Retention::Watermark, "{dataflow}");
            check_expiry(&query, "");
        }
    }
}

/// Nexmark's q7 has this form.
#[test]
fn windowed_aggregate_joins_a_plain_stream() {
    check_expiry(
        "SELECT l.id FROM l JOIN (
             SELECT max(k) AS k, window_end FROM TUMBLE(r, ts, INTERVAL '10 seconds')
             GROUP BY window_end
         ) m ON l.k = m.k AND l.ts BETWEEN m.window_end - INTERVAL '10 seconds' AND m.window_end",
        "",
    );
}

#[test]
fn windows_after_an_interval_join_close_after_its_last_row() {
    for time in ["l.ts", "r.ts"] {
        let query = format!(
            "WITH pairs AS (
                 SELECT {time} AS ts FROM l JOIN r ON l.k = r.k
                 AND r.ts BETWEEN l.ts - INTERVAL '3 seconds' AND l.ts + INTERVAL '7 seconds'
             )
             SELECT window_end, count(*) FROM TUMBLE(pairs, ts, INTERVAL '2 seconds')
             GROUP BY window_end"
        );
        check_expiry(&query, "EMIT ON WINDOW CLOSE");
    }
}

#[test]
fn state_expires_only_if_the_condition_bounds_both_sides() {
    for (condition, is_bounded) in [
        ("l.ts = r.ts", true),
        ("r.ts BETWEEN l.ts AND INTERVAL '1 month' + l.ts", true),
        ("r.ts - l.ts BETWEEN INTERVAL '0' AND INTERVAL '1 hour'", true),
        ("l.ts + INTERVAL '1 hour' > r.ts AND r.ts + INTERVAL '1 hour' > l.ts", true),
        ("r.ts >= l.ts", false),
        ("r.ts <> l.ts", false),
        ("r.ts >= l.ts OR r.ts <= l.ts + INTERVAL '1 hour'", false),
        ("r.ts BETWEEN l.ts AND l.ts + l.id * INTERVAL '1 hour'", false),
    ] {
        let query = format!("SELECT l.id FROM l JOIN r ON l.k = r.k AND ({condition})");
        let dataflow = plan(&over_events(&query, WATERMARK)).unwrap();
        assert_eq!(retention(&dataflow) == Retention::Watermark, is_bounded, "{dataflow}");
    }
}

#[test]
fn temporal_join_uses_the_version_at_the_time_of_each_row() {
    let query = "SELECT l.id, rate FROM l
        LEFT JOIN rates FOR SYSTEM_TIME AS OF l.ts ON l.k = rates.k AND rate > 0";
    for seed in 0..6 {
        let mut harness = Harness::new(&over_events(query, WATERMARK), seed);
        for (id, key, seconds) in [(1, "1", 5), (2, "1", 10), (3, "1", 25), (4, "NULL", 25)] {
            harness.insert("l", &format!("{id}, {key}, {}", at(seconds)));
        }
        assert!(harness.rows("v").is_empty());
        for (rate, seconds) in [(200, 20), (99, 10), (100, 10), (0, 30), (400, 40)] {
            harness.insert("rates", &format!("1, {rate}, {}", at(seconds)));
        }
        assert_eq!(harness.advance(&at(25)).rows("v"), ["1, NULL", "2, 100"]);

        harness.insert("l", &format!("5, 1, {}", at(35))).advance(&at(50));
        assert_eq!(harness.rows("v")[2..], ["3, 200", "4, NULL", "5, NULL"]);
        assert_eq!(stored_keys(&harness), 1);

        harness.insert("l", &format!("6, 1, {}", at(55))).advance(&at(60));
        assert_eq!(harness.rows("v")[5..], ["6, 400"]);
        assert!(harness.driver.dataflow().sinks[0].is_append_only);
    }
}

#[test]
fn temporal_join_keeps_the_late_rows_of_only_its_table() {
    let query = "SELECT l.id, rate FROM l JOIN rates FOR SYSTEM_TIME AS OF l.ts ON l.k = rates.k";
    let dataflow = plan(&over_events(query, WATERMARK)).unwrap();
    let of_versions = dataflow.exchanges.iter().filter(|exchange| exchange.has_versions);
    let names: Vec<_> = of_versions.map(|exchange| exchange.name.as_str()).collect();
    assert_eq!(names, ["v-join-right"]);
}

#[test]
fn temporal_join_sees_a_deletion_and_then_forgets_the_key() {
    let query = "SELECT l.id, rate FROM l JOIN rates FOR SYSTEM_TIME AS OF l.ts ON l.k = rates.k";
    for seed in 0..4 {
        let mut harness = Harness::new(&over_events(query, WATERMARK), seed);
        harness.insert("rates", &format!("1, 100, {}", at(10)));
        harness.insert("l", &format!("1, 1, {}", at(15))).advance(&at(20));
        harness.delete("rates", "1").insert("l", "2, 1, 2020-01-03");
        assert_eq!(harness.advance("2020-01-04").rows("v"), ["1, 100"]);
        assert_eq!(stored_keys(&harness), 0);
    }
}

#[test]
fn rejects_temporal_joins_whose_results_cannot_be_maintained() {
    let as_of = |from: &str, condition: &str, watermark: &str| {
        let query =
            format!("SELECT l.id FROM l JOIN {from} FOR SYSTEM_TIME AS OF l.ts ON {condition}");
        over_events(&query, watermark)
    };
    let lookup = "SELECT s.k FROM s JOIN u FOR SYSTEM_TIME AS OF PROCTIME() ON s.a = u.k";
    for (sql, reason) in [
        (over_tables(lookup), "PROCTIME()"),
        (as_of("rates", "l.k = rates.k", ""), "without a watermark"),
        (as_of("r", "l.k = r.k", WATERMARK), "without versions"),
        (as_of("rates", "l.k = rate", WATERMARK), "primary key"),
    ] {
        let error = plan(&sql).unwrap_err();
        assert!(error.message().contains(reason), "{error}");
    }
}
