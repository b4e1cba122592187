use super::span::MAX_ROWS;
use crate::tests::{Harness, check};
use crate::{Retention, StoreId};

fn view(query: &str, seed: u64) -> Harness {
    let sql = format!(
        "CREATE TABLE t (k int PRIMARY KEY, a int);
         CREATE SOURCE e (id int, ts timestamp, WATERMARK FOR ts AS ts - interval '10 seconds');
         CREATE MATERIALIZED VIEW v AS {query}"
    );
    Harness::new(&sql, seed)
}

#[test]
fn builtins_equal_their_queries() {
    for calls in [
        "row_number() OVER w, rank() OVER w, dense_rank() OVER w",
        "percent_rank() OVER w, cume_dist() OVER w, ntile(3) OVER w",
        "lag(k) OVER w",
        "lead(k, 2, -1) OVER w",
        "lag(k, 2) OVER w, lead(k) OVER w",
        "lag(k, a) OVER w",
        "first_value(k) OVER w, nth_value(k, 2) OVER w, last_value(k) OVER w",
    ] {
        check(&format!("SELECT k, {calls} FROM t WINDOW w AS (ORDER BY b DESC)"));
        check(&format!("SELECT k, {calls} FROM s WINDOW w AS (PARTITION BY a ORDER BY b)"));
    }
}

#[test]
fn frames_equal_their_queries() {
    for units in ["ROWS", "RANGE", "GROUPS"] {
        for frame in [
            "1 PRECEDING AND CURRENT ROW",
            "1 PRECEDING AND 2 FOLLOWING",
            "3 PRECEDING AND 2 PRECEDING",
            "1 FOLLOWING AND 2 FOLLOWING",
            "CURRENT ROW AND CURRENT ROW",
            "UNBOUNDED PRECEDING AND 1 FOLLOWING",
            "1 PRECEDING AND UNBOUNDED FOLLOWING",
        ] {
            for (relation, order) in [("t", "k"), ("t", "b DESC"), ("s", "b")] {
                check(&format!(
                    "SELECT a, b, sum(a) OVER w, array_agg(a) OVER w FROM {relation}
                     WINDOW w AS (ORDER BY {order} {units} BETWEEN {frame})"
                ));
            }
        }
    }
}

#[test]
fn bounded_frames_work_in_a_partition_above_the_size_limit() {
    let rows = MAX_ROWS + 10;
    for frame in ["ROWS 1 PRECEDING", "RANGE 1 PRECEDING"] {
        let query = format!(
            "SELECT sum(c) FROM (SELECT count(*) OVER (ORDER BY n {frame}) AS c
             FROM t, generate_series(k, a) AS n) AS r"
        );
        let mut app = view(&query, 0);
        app.insert("t", &format!("1, {rows}"));
        assert_eq!(app.rows("v"), [(2 * rows - 1).to_string()]);
        assert_eq!(app.insert("t", "0, 0").rows("v"), [(2 * rows + 1).to_string()]);
        assert!(app.rejections().is_empty());
    }
}

#[test]
fn partition_above_the_size_limit_has_no_rows_until_it_shrinks() {
    let mut app = view("SELECT k, count(*) OVER () FROM t, generate_series(1, a)", 0);
    assert_eq!(app.insert("t", "1, 1").rows("v"), ["1, 1"]);
    assert!(app.insert("t", &format!("2, {MAX_ROWS}")).rows("v").is_empty());
    assert!(app.rejections()[0].starts_with("a window function reads more than 100000 rows"));
    assert_eq!(app.delete("t", "2").rows("v"), ["1, 1"]);
}

#[test]
fn failing_argument_removes_only_its_row() {
    let mut app = view("SELECT k, lag(6 / a) OVER (ORDER BY k) FROM t", 0);
    app.insert("t", "1, 2").insert("t", "2, 0").insert("t", "3, 3");
    assert_eq!(app.rows("v"), ["1, NULL", "3, 3"]);
    assert_eq!(app.rejections(), ["division by zero"]);
    assert_eq!(app.insert("t", "2, 6").rows("v"), ["1, NULL", "2, 3", "3, 1"]);
}

#[test]
fn result_that_reads_only_earlier_rows_is_final_at_the_watermark() {
    let query = "SELECT id, count(*) OVER (ORDER BY ts RANGE interval '5 seconds' PRECEDING), ts
        FROM e EMIT ON WINDOW CLOSE";
    for seed in 0..4 {
        let mut app = view(query, seed);
        app.insert("e", "2, 2020-01-01 00:00:06").insert("e", "3, 2020-01-01 00:00:09");
        assert!(app.changes("v").is_empty());
        app.insert("e", "1, 2020-01-01 00:00:01").advance("2020-01-01 00:00:07");
        assert_eq!(app.changes("v"), ["+1, 1, 2020-01-01 00:00:01", "+2, 2, 2020-01-01 00:00:06"]);
    }
}

#[test]
fn watermark_deletes_the_rows_that_no_frame_can_reach() {
    let time = |seconds: u32| format!("2020-01-01 00:{:02}:{:02}", seconds / 60, seconds % 60);
    for (call, retention) in [
        ("lag(id, 2) OVER (ORDER BY ts, id)", Retention::Watermark),
        ("sum(id) OVER (ORDER BY ts, id ROWS 3 PRECEDING)", Retention::Watermark),
        (
            "sum(id) OVER (ORDER BY ts GROUPS BETWEEN 2 PRECEDING AND 1 PRECEDING)",
            Retention::Watermark,
        ),
        ("sum(id) OVER (ORDER BY ts RANGE interval '4 s' PRECEDING)", Retention::Watermark),
        (
            "sum(id) OVER (PARTITION BY id % 2 ORDER BY ts, id ROWS 1 PRECEDING)",
            Retention::Unbounded,
        ),
    ] {
        for seed in 0..4 {
            let mut app = view(&format!("SELECT id, {call} FROM e"), seed);
            // A cast removes the watermark, so this view keeps all rows.
            let untrimmed = "(SELECT id, ts::text::timestamp AS ts FROM e) AS e";
            let mut reference = view(&format!("SELECT id, {call} FROM {untrimmed}"), 0);
            let mut random = fastrand::Rng::with_seed(seed);
            for seconds in 0..150 {
                let row = format!("{}, {}", random.u8(..4), time(seconds + random.u32(..4)));
                reference.insert("e", &row);
                app.insert("e", &row).advance(&time(seconds + 1));
            }
            assert_eq!(app.rows("v"), reference.rows("v"), "{call}, seed {seed}");

            let over_state = |app: &Harness| {
                let stores = &app.driver.dataflow().stores;
                let index = stores.iter().position(|store| store.name == "v-over").unwrap();
                (stores[index].retention, app.driver.stored_keys(StoreId(index)))
            };
            let (found, keys) = over_state(&app);
            assert!(found == retention && keys < 20, "{call}: {found}, {keys} keys");
            let (found, keys) = over_state(&reference);
            assert!(found == Retention::Unbounded && keys > 100, "{call}: {found}, {keys} keys");
        }
    }
}
