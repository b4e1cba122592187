use crate::StoreId;
use crate::tests::{Harness, check, plan};

const EVENTS: &str = "CREATE SOURCE e (id int, ts timestamp,
    WATERMARK FOR ts AS ts - interval '10 seconds');";

fn view(query: &str, seed: u64) -> Harness {
    Harness::new(&format!("{EVENTS} CREATE MATERIALIZED VIEW v AS {query}"), seed)
}

/// Returns the number of keys in the stores whose name ends with `role`.
fn stored_keys(app: &Harness, role: &str) -> usize {
    let stores = app.driver.dataflow().stores.iter().enumerate();
    let stores = stores.filter(|(_, store)| store.name.ends_with(role));
    stores.map(|(index, _)| app.driver.stored_keys(StoreId(index))).sum()
}

#[test]
fn filters_on_a_rank_equal_their_queries() {
    for relation in ["t", "s"] {
        for ranking in ["row_number", "rank", "dense_rank"] {
            for (columns, window, filter) in [
                ("k, a, b", "PARTITION BY a ORDER BY b", "n = 1"),
                ("a, b, n", "PARTITION BY a ORDER BY b DESC", "n <= 3"),
                ("a, n", "ORDER BY a NULLS FIRST", "n BETWEEN 3 AND 6"),
                ("a, b", "ORDER BY b, a DESC", "n BETWEEN 2 AND 4"),
                ("a, n", "PARTITION BY a", "n <= 2"),
            ] {
                check(&format!(
                    "SELECT {columns} FROM (SELECT *, {ranking}() OVER ({window}) AS n
                     FROM {relation}) AS r WHERE {filter}"
                ));
            }
        }
    }
}

#[test]
fn limits_equal_their_queries() {
    for relation in ["t", "s"] {
        for clause in ["LIMIT 1", "LIMIT 0", "OFFSET 2", "OFFSET 1 FETCH FIRST 2 ROWS WITH TIES"] {
            check(&format!("SELECT a, b FROM {relation} ORDER BY a DESC {clause}"));
        }
        check(&format!("SELECT DISTINCT ON (a) a, k FROM {relation} ORDER BY a, b DESC"));
        check(&format!("SELECT a, count(*) FROM {relation} GROUP BY a ORDER BY 2 DESC LIMIT 2"));
        check(&format!("SELECT round(a, b) FROM {relation} ORDER BY 1 LIMIT 4"));
    }
}

#[test]
fn append_only_input_keeps_only_the_rows_within_the_limit() {
    let mut app = view("SELECT id FROM e ORDER BY id DESC LIMIT 3", 0);
    for id in 0..1000 {
        app.insert("e", &format!("{id}, 2020-01-01"));
    }
    assert_eq!(app.rows("v"), ["997", "998", "999"]);
    // Both stages have three rows and a boundary.
    assert_eq!(stored_keys(&app, "top-n"), 8);
}

#[test]
fn global_limit_selects_candidates_before_the_exchange() {
    let sql = format!("{EVENTS} CREATE MATERIALIZED VIEW v AS SELECT id FROM e ORDER BY 1 LIMIT 3");
    assert!(plan(&sql).unwrap().to_string().contains("Partial top-N"));
}

#[test]
fn renumbers_more_rows_than_a_batch_holds() {
    let sql = "CREATE TABLE t (k int PRIMARY KEY, a int);
        CREATE MATERIALIZED VIEW v AS SELECT count(*), sum(n), sum(a * n) AS weighted FROM (
            SELECT a, row_number() OVER (ORDER BY a) AS n FROM t, generate_series(1, 700)) AS r
        WHERE n <= 1000";
    for seed in 0..3 {
        let mut app = Harness::new(sql, seed);
        assert_eq!(app.insert("t", "1, 1").rows("v"), ["700, 245350, 245350"]);
        assert_eq!(app.insert("t", "2, 0").rows("v"), ["1000, 500500, 255150"]);
        assert_eq!(app.delete("t", "2").rows("v"), ["700, 245350, 245350"]);
    }
}

#[test]
fn watermark_deletes_the_state_of_a_window_and_keeps_its_results() {
    for (limit, role, expected) in [(1, "deduplicate", &["3"][..]), (2, "top-n", &["2", "3"][..])] {
        let query = format!(
            "SELECT id FROM (
                SELECT id, row_number() OVER (PARTITION BY window_end ORDER BY id DESC) AS n
                FROM TUMBLE(e, ts, interval '1 minute')) AS r
            WHERE n <= {limit}"
        );
        for seed in 0..4 {
            let mut app = view(&query, seed);
            for id in [2, 3, 1] {
                app.insert("e", &format!("{id}, 2020-01-01 00:00:30"));
            }
            assert_eq!(app.rows("v"), expected);
            assert_ne!(stored_keys(&app, role), 0);
            assert_eq!(app.advance("2020-01-01 00:02").rows("v"), expected);
            assert_eq!(stored_keys(&app, role) + stored_keys(&app, "top-n"), 0);
        }
    }
}

#[test]
fn earliest_row_is_final_when_the_watermark_passes_it() {
    let query = "SELECT DISTINCT ON (id) id, ts FROM e ORDER BY id, ts EMIT ON WINDOW CLOSE";
    let mut app = view(query, 0);
    assert!(app.insert("e", "1, 2020-01-01 00:00:05").changes("v").is_empty());
    app.insert("e", "1, 2020-01-01 00:00:02").advance("2020-01-01 00:01");
    assert_eq!(app.changes("v"), ["+1, 2020-01-01 00:00:02"]);
    assert!(app.insert("e", "1, 2020-01-01 00:05").changes("v").is_empty());
}

#[test]
fn ranks_rows_that_are_larger_than_a_key() {
    let sql = "CREATE TABLE t (k int PRIMARY KEY, a text, b int);
        CREATE MATERIALIZED VIEW v AS SELECT left(a, 1), length(a)
        FROM (SELECT a, b FROM t ORDER BY b LIMIT 1) AS r";
    let mut app = Harness::new(sql, 0);
    app.insert("t", &format!("1, {}, 0", "y".repeat(70_000)));
    app.insert("t", &format!("2, {}, 0", "x".repeat(70_000)));
    assert_eq!(app.rows("v"), ["x, 70000"]);
    assert_eq!(app.delete("t", "2").rows("v"), ["y, 70000"]);
}
