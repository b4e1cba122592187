use std::ops::Range;

use crate::tests::{Harness, check, plan};
use crate::{Retention, StoreId};

const SEEDS: Range<u64> = 0..5;
const NOTHING: [&str; 0] = [];

/// Returns a program with the view `v` over a table `t` and a source `s`, whose `x` has type `ty`.
fn program(ty: &str, query: &str) -> String {
    format!(
        "CREATE TABLE t (k int PRIMARY KEY, x {ty});
         CREATE SOURCE s (k int, x {ty});
         CREATE MATERIALIZED VIEW v AS {query}"
    )
}

/// Returns a program with the view `v` over a source `e` with a watermark.
fn event_program(query: &str) -> String {
    format!(
        "CREATE SOURCE e (at timestamp, x numeric, WATERMARK FOR at AS at - INTERVAL '1 day');
         CREATE MATERIALIZED VIEW v AS {query}"
    )
}

fn explain(sql: &str) -> String {
    plan(sql).unwrap().to_string()
}

/// Returns the number of keys in the stores that watermarks should empty.
fn expiring_keys(harness: &Harness) -> usize {
    let stores = harness.driver.dataflow().stores.iter().enumerate();
    let expiring = stores.filter(|(_, store)| store.retention == Retention::Watermark);
    expiring.map(|(index, _)| harness.driver.stored_keys(StoreId(index))).sum()
}

#[test]
fn every_method_equals_the_query() {
    let calls = [
        "count(*)",
        "count(b), sum(b), avg(b), sum(b * 0.1::float8) AS f, sum(b * INTERVAL '1 day') AS i",
        "bool_and(b > 1), bit_xor(b), var_samp(b), regr_count(b, k)",
        "min(b), max(b::text), any_value(b)",
        "count(*) FILTER (WHERE b > 2), max(k) FILTER (WHERE b < 2), sum(k)",
        "count(DISTINCT b), sum(DISTINCT b), max(DISTINCT b), count(*) AS n",
        "array_agg(b ORDER BY k DESC), string_agg(DISTINCT b::text, '-'), jsonb_agg(b)",
        "percentile_cont(0.5) WITHIN GROUP (ORDER BY b), mode() WITHIN GROUP (ORDER BY b DESC)",
    ];
    for relation in ["t", "s"] {
        for calls in calls {
            check(&format!("SELECT a, {calls} FROM {relation} GROUP BY a"));
            check(&format!("SELECT {calls} FROM {relation}"));
        }
        check(&format!("SELECT DISTINCT a, b FROM {relation}"));
        check(&format!(
            "SELECT max(n), avg(n) FROM (SELECT count(*) AS n FROM {relation} GROUP BY a) counts"
        ));
    }
}

#[test]
fn equal_values_with_different_scales_give_the_result_of_the_query() {
    for relation in ["t", "s"] {
        let rows = format!("(SELECT k, round(a::numeric, b) AS x FROM {relation}) numbers");
        check(&format!("SELECT DISTINCT x FROM {rows}"));
        check(&format!("SELECT k % 2, x, count(*) FROM {rows} GROUP BY 1, 2"));
        check(&format!("SELECT min(x), max(x), sum(x) FROM {rows}"));
        check(&format!(
            "SELECT count(DISTINCT x), sum(DISTINCT x), array_agg(DISTINCT x) FROM {rows}"
        ));
    }
}

#[test]
fn values_that_exceed_the_size_of_a_key_keep_their_order() {
    let rows = "(SELECT repeat('x', 20000) || a AS x FROM t) texts";
    check(&format!(
        "SELECT md5(min(x)) AS low, md5(max(x)) AS high, count(DISTINCT x),
             md5(string_agg(x, '' ORDER BY x DESC))
         FROM {rows}"
    ));
}

#[test]
fn hopping_windows_equal_the_query() {
    let queries = [
        ("window_start, window_end, b", "count(*), max(k)"),
        ("window_end", "sum(k)"),
        ("window_start", "count(DISTINCT b)"),
        ("window_start", "max(window_end - at)"),
        ("b", "count(*)"),
    ];
    for relation in ["t", "s"] {
        for (keys, calls) in queries {
            check(&format!(
                "WITH e AS (
                     SELECT k, b, TIMESTAMP '2020-01-01' + a * INTERVAL '70 s' AS at FROM {relation}
                 )
                 SELECT {keys}, {calls}
                 FROM HOP(e, at, INTERVAL '2 min', INTERVAL '5 min', INTERVAL '10 s')
                 GROUP BY {keys}"
            ));
        }
    }
}

#[test]
fn results_return_to_null_when_the_last_value_is_retracted() {
    for seed in SEEDS {
        let sql = program("int", "SELECT sum(x), bool_and(x > 0), max(x), count(*) FROM t");
        let mut harness = Harness::new(&sql, seed);
        harness.insert("t", "1, 5").insert("t", "2, NULL");
        assert_eq!(harness.rows("v"), ["5, t, 5, 2"]);
        assert_eq!(harness.delete("t", "1").rows("v"), ["NULL, NULL, NULL, 1"]);
    }
}

#[test]
fn aggregate_without_keys_has_one_row_on_empty_input() {
    for seed in SEEDS {
        let mut harness = Harness::new(&program("int", "SELECT count(*), sum(x) FROM t"), seed);
        assert_eq!(harness.changes("v"), ["+0, NULL"]);
        assert_eq!(harness.insert("t", "1, 5").rows("v"), ["1, 5"]);
        assert_eq!(harness.delete("t", "1").rows("v"), ["0, NULL"]);
    }
}

#[test]
fn null_keys_form_a_group() {
    for seed in SEEDS {
        let sql = program("text", "SELECT x, count(*) FROM s GROUP BY x");
        let mut harness = Harness::new(&sql, seed);
        harness.insert("s", "1, NULL").insert("s", "2, a").insert("s", "3, NULL");
        assert_eq!(harness.rows("v"), ["a, 1", "NULL, 2"]);
    }
}

#[test]
fn having_deletes_only_rows_that_it_has_emitted() {
    let sql = program("int", "SELECT x, count(*) FROM t GROUP BY x HAVING count(*) > 1");
    let mut harness = Harness::new(&sql, 0);
    assert_eq!(harness.insert("t", "1, 7").changes("v"), NOTHING);
    assert_eq!(harness.insert("t", "2, 7").changes("v"), ["+7, 2"]);
    assert_eq!(harness.delete("t", "1").changes("v"), ["-7, 2"]);
    assert_eq!(harness.delete("t", "2").changes("v"), NOTHING);
}

#[test]
fn sum_recovers_when_nan_or_infinity_is_retracted() {
    for ty in ["float8", "numeric"] {
        for seed in SEEDS {
            let mut harness = Harness::new(&program(ty, "SELECT sum(x) FROM t"), seed);
            harness.insert("t", "1, 1.5").insert("t", "2, Infinity").insert("t", "3, NaN");
            assert_eq!(harness.rows("v"), ["NaN"]);
            assert_eq!(harness.delete("t", "3").rows("v"), ["Infinity"]);
            assert_eq!(harness.delete("t", "2").rows("v"), ["1.5"]);
        }
    }
}

#[test]
fn division_by_zero_removes_only_its_row() {
    for (call, both) in [("sum", "2, 7"), ("max", "2, 5")] {
        let sql = program("int", &format!("SELECT count(*), {call}(10 / x) FROM t"));
        let mut harness = Harness::new(&sql, 0);
        harness.insert("t", "1, 2").insert("t", "2, 0").insert("t", "3, 5");
        assert_eq!(harness.rows("v"), [both]);
        assert_eq!(harness.rejections(), ["division by zero"]);
        assert_eq!(harness.delete("t", "2").rows("v"), [both]);
        assert_eq!(harness.rejections(), NOTHING);
    }
}

#[test]
fn group_has_no_row_while_its_result_is_out_of_range() {
    for seed in SEEDS {
        let sql = program("float8", "SELECT k % 2, sum(x) FROM t GROUP BY 1");
        let mut harness = Harness::new(&sql, seed);
        harness.insert("t", "1, 1e308").insert("t", "2, 1");
        assert_eq!(harness.rows("v"), ["0, 1", "1, 1e+308"]);
        assert_eq!(harness.insert("t", "3, 1e308").rows("v"), ["0, 1"]);
        assert_eq!(harness.rejections().len(), 1);
        assert_eq!(harness.delete("t", "1").rows("v"), ["0, 1", "1, 1e+308"]);
    }
}

#[test]
fn edit_of_the_final_projection_keeps_the_state() {
    let stores = |select: &str| {
        let dataflow =
            plan(&program("int", &format!("SELECT {select} FROM s GROUP BY k"))).unwrap();
        dataflow.stores.iter().map(|it| (it.name.clone(), it.fingerprint)).collect::<Vec<_>>()
    };
    assert_eq!(stores("k, sum(x)"), stores("sum(x) + 1 AS total, k AS id"));
}

#[test]
fn shown_key_does_not_depend_on_arrival_order() {
    for relation in ["t", "s"] {
        let sql = program("numeric", &format!("SELECT x, count(*) FROM {relation} GROUP BY x"));
        for [first, second] in [["1, 1.0", "2, 1.00"], ["2, 1.00", "1, 1.0"]] {
            let mut harness = Harness::new(&sql, 0);
            assert_eq!(harness.insert(relation, first).rows("v").len(), 1);
            assert_eq!(harness.insert(relation, second).rows("v"), ["1.0, 2"]);
            if relation == "t" {
                assert_eq!(harness.delete("t", "1").rows("v"), ["1.00, 1"]);
            }
        }
    }
}

#[test]
fn emits_one_net_change_per_group() {
    let mut harness = Harness::new(&program("int", "SELECT k, max(x) FROM s GROUP BY k"), 0);
    harness.insert("s", "1, 3").insert("s", "1, 5").insert("s", "1, 4");
    assert_eq!(harness.changes("v"), ["+1, 5"]);
    assert_eq!(harness.insert("s", "1, 2").changes("v"), NOTHING);
}

#[test]
fn pre_aggregates_only_state_of_a_fixed_size() {
    let cases = [
        ("SELECT x, count(*), avg(k) FROM t GROUP BY x", true),
        ("SELECT x, max(k) FROM s GROUP BY x", true),
        ("SELECT x, max(k) FROM t GROUP BY x", false),
        ("SELECT x, count(DISTINCT k) FROM s GROUP BY x", false),
    ];
    for (query, expected) in cases {
        assert_eq!(explain(&program("int", query)).contains("Pre-aggregate"), expected, "{query}");
    }
}

#[test]
fn watermark_deletes_the_state_of_a_window_and_keeps_its_row() {
    let sql = event_program(
        "SELECT window_end, sum(DISTINCT x), array_agg(x), max(x)
         FROM TUMBLE(e, at, INTERVAL '1 min') GROUP BY window_end",
    );
    let rows = ["2020-01-01 00:01:00, 1, {1,1}, 1", "2020-01-01 00:02:00, 2, {2}, 2"];
    for seed in SEEDS {
        let mut harness = Harness::new(&sql, seed);
        harness.insert("e", "2020-01-01 00:00:10, 1").insert("e", "2020-01-01 00:01:00, 2");
        harness.advance("2020-01-01 00:00:59").insert("e", "2020-01-01 00:00:59, 1");
        assert_eq!(harness.rows("v"), rows);
        let open = expiring_keys(&harness);
        harness.advance("2020-01-01 00:01");
        assert!((1..open).contains(&expiring_keys(&harness)));
        assert_eq!(harness.advance("2020-01-01 00:02").rows("v"), rows);
        assert_eq!(expiring_keys(&harness), 0);
    }
}

#[test]
fn emits_each_hopping_window_once_when_it_closes() {
    for keys in ["window_start", "window_start, window_end"] {
        let sql = event_program(&format!(
            "SELECT window_start, count(*) FROM HOP(e, at, INTERVAL '1 min', INTERVAL '2 min')
             GROUP BY {keys} EMIT ON WINDOW CLOSE"
        ));
        let explained = explain(&sql);
        assert!(explained.contains("Hop from slices"), "{explained}");
        assert!(!explained.contains("Emit on close"), "{explained}");
        for seed in SEEDS {
            let mut harness = Harness::new(&sql, seed);
            harness.insert("e", "2020-01-01 00:01:30, 1").insert("e", "2020-01-01 00:02:00, 1");
            assert_eq!(harness.advance("2020-01-01 00:01:59").changes("v"), NOTHING);
            harness.advance("2020-01-01 00:02");
            assert_eq!(harness.changes("v"), ["+2020-01-01 00:00:00, 1"]);
            harness.insert("e", "2020-01-01 00:02:10, 1").advance("infinity");
            assert_eq!(
                harness.changes("v"),
                ["+2020-01-01 00:01:00, 3", "+2020-01-01 00:02:00, 2"]
            );
            assert_eq!(expiring_keys(&harness), 0);
        }
    }
}

#[test]
fn closes_more_windows_than_fit_in_a_batch() {
    let sql = event_program(
        "SELECT window_end, count(*) FROM HOP(e, at, INTERVAL '1 s', INTERVAL '20 min')
         GROUP BY window_end EMIT ON WINDOW CLOSE",
    );
    for seed in SEEDS {
        let mut harness = Harness::new(&sql, seed);
        harness.insert("e", "2020-01-01 00:00:00, 1");
        assert_eq!(harness.advance("2020-01-01 00:10").changes("v").len(), 600);
        assert_eq!(harness.advance("2020-01-01 00:20").changes("v").len(), 600);
        assert_eq!(expiring_keys(&harness), 0);
    }
}
