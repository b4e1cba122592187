use crate::StoreId;
use crate::tests::{Harness, check};

const SESSIONS: &str = "SELECT id, window_start::time, window_end::time
    FROM SESSION(TABLE e, ts, interval '10 seconds')";

fn view(query: &str, seed: u64) -> Harness {
    let sql = format!(
        "CREATE SOURCE e (id int, ts timestamp, WATERMARK FOR ts AS ts - interval '1 minute');
         CREATE MATERIALIZED VIEW v AS {query}"
    );
    Harness::new(&sql, seed)
}

fn stored_keys(app: &Harness) -> usize {
    let stores = &app.driver.dataflow().stores;
    let index = stores.iter().position(|store| store.name == "v-session").unwrap();
    app.driver.stored_keys(StoreId(index))
}

#[test]
fn sessions_equal_their_queries() {
    for relation in ["t", "s"] {
        for (minutes, partition) in [("k", ""), ("k + b", ""), ("b", "PARTITION BY a")] {
            check(&format!(
                "WITH r AS (SELECT a, timestamp '2020-01-01' + ({minutes}) * interval '1 minute'
                     AS ts FROM {relation})
                 SELECT * FROM SESSION(TABLE r {partition}, ts, interval '1 minute')"
            ));
        }
    }
}

#[test]
fn row_between_two_sessions_merges_them() {
    for seed in 0..4 {
        let mut app = view(SESSIONS, seed);
        app.insert("e", "1, 2020-01-01 00:00:00").insert("e", "2, 2020-01-01 00:00:20");
        assert_eq!(app.rows("v"), ["1, 00:00:00, 00:00:10", "2, 00:00:20, 00:00:30"]);
        let merged = [1, 2, 3].map(|id| format!("{id}, 00:00:00, 00:00:30"));
        assert_eq!(app.insert("e", "3, 2020-01-01 00:00:10").rows("v"), merged);
        assert_eq!(app.advance("2020-01-01 00:00:31").rows("v"), merged);
        assert_eq!(stored_keys(&app), 0);
    }
}

#[test]
fn emits_a_session_once_when_the_watermark_is_past_its_end() {
    for seed in 0..4 {
        let mut app = view(&format!("{SESSIONS} EMIT ON WINDOW CLOSE"), seed);
        app.insert("e", "1, 2020-01-01 00:00:00").insert("e", "3, 2020-01-01 00:00:40");
        assert!(app.advance("2020-01-01 00:00:10").changes("v").is_empty());
        app.insert("e", "2, 2020-01-01 00:00:10").advance("2020-01-01 00:00:21");
        assert_eq!(app.changes("v"), ["+1, 00:00:00, 00:00:20", "+2, 00:00:00, 00:00:20"]);
        assert_eq!(app.advance("infinity").changes("v"), ["+3, 00:00:40, 00:00:50"]);
        assert_eq!(stored_keys(&app), 0);
    }
}

#[test]
fn extends_a_session_with_more_rows_than_a_batch_holds() {
    let mut app = view(SESSIONS, 0);
    for id in 0..1500 {
        app.insert("e", &format!("{id}, 2020-01-01 00:00:00"));
    }
    assert_eq!(app.rows("v").len(), 1500);
    let rows = app.insert("e", "0, 2020-01-01 00:00:05").rows("v");
    assert_eq!(rows.len(), 1501);
    assert!(rows.iter().all(|row| row.ends_with("00:00:00, 00:00:15")));
}

#[test]
fn rejects_an_infinite_time() {
    let mut app = view(SESSIONS, 0);
    assert!(app.insert("e", "1, infinity").rows("v").is_empty());
    assert_eq!(app.rejections(), ["timestamp out of range for a window"]);
}
