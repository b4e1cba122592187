//! Sources, stateless operators and sinks.

use sql_types::{Datum, Timestamp};

use super::{Harness, RELATIONS, check, plan};
use crate::{Driver, DriverOptions, Limits, Retention, StoreId};

const EVENTS: &str = "CREATE SOURCE e (id int, ts timestamp,
    WATERMARK FOR ts AS ts - interval '10 seconds');";

fn view(query: &str) -> Harness {
    Harness::new(&format!("{RELATIONS} {EVENTS} CREATE MATERIALIZED VIEW v AS {query}"), 0)
}

#[test]
fn stateless_views_equal_their_queries() {
    for query in [
        "SELECT * FROM s",
        "SELECT a + b FROM s WHERE k > 3",
        "SELECT * FROM t",
        "SELECT k, a * 2 FROM t WHERE b IS NOT NULL",
        "SELECT a FROM t",
        "SELECT a, b FROM t UNION ALL SELECT b, a FROM u UNION ALL SELECT a, k FROM s",
        "SELECT a FROM t UNION ALL SELECT b FROM t UNION ALL VALUES (1), (1)",
        "SELECT k, n FROM t, generate_series(1, a) AS n",
        "SELECT 1",
        "SELECT a FROM s WHERE false",
    ] {
        check(query);
    }
}

#[test]
fn writes_only_the_net_change_of_a_commit() {
    let mut app = view("SELECT k, a FROM t");
    app.insert("t", "1, 1, 0").insert("t", "1, 2, 0").insert("t", "2, 1, 0").delete("t", "2");
    assert_eq!(app.changes("v"), ["+1, 2"]);
    app.insert("t", "1, 3, 0").insert("t", "1, 2, 9").delete("t", "7");
    assert!(app.changes("v").is_empty());
    assert_eq!(app.delete("t", "1").changes("v"), ["-1, 2"]);
}

#[test]
fn shifting_all_keys_of_a_sink_loses_no_row() {
    let sql = format!(
        "{RELATIONS} CREATE MATERIALIZED VIEW v AS SELECT DISTINCT ON (a) a, k FROM t ORDER BY a, k;
         CREATE SINK shifted FROM v WITH (topic = 'shifted', primary_key = 'a')"
    );
    for seed in 0..10 {
        let mut app = Harness::new(&sql, seed);
        for shift in 0..3 {
            let rows: Vec<_> = (0..9).map(|k| (k + shift, k)).collect();
            for (a, k) in &rows {
                app.insert("t", &format!("{k}, {a}, 0"));
            }
            let expected: Vec<_> = rows.iter().map(|(a, k)| format!("{a}, {k}")).collect();
            assert_eq!(app.rows("shifted"), expected, "seed {seed}");
        }
    }
}

#[test]
fn state_of_a_sink_expires_with_the_watermark_of_its_key() {
    let sql = format!(
        "{EVENTS} CREATE MATERIALIZED VIEW v AS SELECT window_end, count(*) AS n
         FROM TUMBLE(e, ts, interval '1 second') GROUP BY window_end, id"
    );
    for seed in 0..4 {
        let mut app = Harness::new(&sql, seed);
        let stores = app.driver.dataflow().stores.clone();
        assert!(stores.iter().all(|store| store.retention != Retention::Unbounded));
        app.insert("e", "1, 2020-01-01 00:00:01").insert("e", "2, 2020-01-01 00:00:01");
        app.insert("e", "1, 2020-01-01 00:00:05").advance("2020-01-01 00:00:04");
        app.insert("e", "1, 2020-01-01 00:00:05").advance("2020-01-02");
        let rows = ["2020-01-01 00:00:02, 1", "2020-01-01 00:00:02, 1", "2020-01-01 00:00:06, 2"];
        assert_eq!(app.rows("v"), rows);
        for (index, store) in stores.iter().enumerate() {
            if store.retention == Retention::Watermark {
                assert_eq!(app.driver.stored_keys(StoreId(index)), 0, "{}", store.name);
            }
        }
    }
}

#[test]
fn failing_row_is_reported_once_and_affects_no_other() {
    let mut app = view("SELECT k, 6 / a FROM t");
    app.insert("t", "1, 2, 0").insert("t", "2, 0, 0").insert("t", "3, 3, 0");
    assert_eq!(app.rows("v"), ["1, 3", "3, 2"]);
    app.insert("t", "2, 6, 0");
    assert_eq!(app.rows("v"), ["1, 3", "2, 1", "3, 2"]);
    assert_eq!(app.rejections(), ["division by zero"]);
}

#[test]
fn computes_generated_columns_and_checks_not_null() {
    let sql = "CREATE TABLE g (k int PRIMARY KEY, a int NOT NULL, twice int AS a * 2);
        CREATE MATERIALIZED VIEW v AS SELECT k, twice FROM g";
    let mut app = Harness::new(sql, 0);
    app.insert("g", "1, 4").insert("g", "2, NULL").insert("g", "3, 1").delete("g", "3");
    assert_eq!(app.rows("v"), ["1, 8"]);
    assert_eq!(app.rejections(), ["null value in column \"a\" violates not-null constraint"]);
}

#[test]
fn drops_rows_behind_the_watermark_also_after_restarts() {
    for seed in 0..6 {
        let sql = format!("{EVENTS} CREATE MATERIALIZED VIEW v AS SELECT id FROM e");
        let mut app = Harness::new(&sql, seed);
        assert_eq!(app.insert("e", "1, 2020-01-01 00:00:30").rows("v"), ["1"]);
        app.insert("e", "2, 2020-01-01 00:00:19").insert("e", "3, 2020-01-01 00:00:20");
        assert_eq!(app.rows("v"), ["1", "3"]);
        assert_eq!(app.rejections(), ["late"]);
    }
}

#[test]
fn only_stateful_operators_use_a_watermark() {
    for (query, expected) in [
        ("SELECT * FROM e", false),
        ("SELECT id, count(*) FROM e GROUP BY id", false),
        ("SELECT count(*) FROM TUMBLE(e, ts, interval '1 minute') GROUP BY window_start", true),
    ] {
        let dataflow = plan(&format!("{EVENTS} CREATE MATERIALIZED VIEW v AS {query}")).unwrap();
        assert_eq!(dataflow.uses_watermark(crate::SourceId(0)), expected, "{query}");
    }
}

#[test]
fn time_far_in_the_future_makes_no_row_late() {
    let dataflow = plan(&format!("{EVENTS} CREATE MATERIALIZED VIEW v AS SELECT id FROM e"));
    let limits = Limits { max_ahead_micros: Some(60_000_000), ..Limits::default() };
    let options = DriverOptions { limits, ..DriverOptions::default() };
    let mut app = Harness { driver: Driver::new(dataflow.unwrap().into(), options).unwrap() };
    app.insert("e", "1, 2999-01-01").insert("e", "2, 1970-01-01");
    assert_eq!(app.rows("v"), ["1", "2"]);
}

#[test]
fn assigns_a_row_to_each_hopping_window() {
    let mut app = view(
        "SELECT id, window_start::time FROM HOP(e, ts, interval '1 minute', interval '2 minutes')",
    );
    app.insert("e", "1, 2020-01-01 00:05:30");
    assert_eq!(app.rows("v"), ["1, 00:04:00", "1, 00:05:00"]);
}

#[test]
fn row_with_more_results_than_a_batch_emits_all_of_them() {
    let mut app = view("SELECT a FROM t, generate_series(1, b)");
    assert_eq!(app.insert("t", "1, 7, 2000").rows("v").len(), 2000);
    assert_eq!(app.insert("t", "1, 7, 3").rows("v"), ["7", "7", "7"]);
}

#[test]
fn changes_of_a_key_in_two_partitions_apply_in_any_order() {
    // The key, `a`, the weight and the timestamp. Key 4 has equal times in both partitions.
    let first = [(1, 1, 1, 10), (2, 1, 1, 10), (3, 1, 1, 30), (3, 3, 1, 10), (4, 1, 1, 20)];
    let second = [(1, 2, 1, 20), (2, 2, -1, 20), (3, 2, 1, 20), (4, 2, 1, 20)];
    let partitions = [&first[..], &second[..]];
    let sql = format!("{RELATIONS} CREATE MATERIALIZED VIEW v AS SELECT k, a FROM t");
    for seed in 0..4 {
        for order in [[0_u8, 1], [1, 0]] {
            let mut app = Harness::new(&sql, seed);
            let table = app.driver.source("t").unwrap();
            for partition in order {
                for &(key, a, weight, time) in partitions[usize::from(partition)] {
                    let row = [
                        Datum::Int4(key),
                        Datum::Int4(a),
                        Datum::Null,
                        Datum::Int4(i32::from(partition)),
                        Datum::TimestampTz(Timestamp(time)),
                    ];
                    app.driver.append(table, u32::from(partition), &row, weight);
                }
                app.driver.run().unwrap();
            }
            assert_eq!(app.rows("v"), ["1, 2", "3, 3", "4, 2"], "seed {seed}, {order:?}");
        }
    }
}
