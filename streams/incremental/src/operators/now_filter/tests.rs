use sql_types::{SqlState, Timestamp};

use crate::StoreId;
use crate::tests::{Harness, plan};

fn program(condition: &str) -> String {
    format!(
        "CREATE TABLE t (k int PRIMARY KEY, ts timestamptz);
         CREATE MATERIALIZED VIEW v AS SELECT k FROM t WHERE {condition}"
    )
}

#[test]
fn row_matches_exactly_during_its_period() {
    // The row's time is 2020-01-02 12:00. The times are the first and the last one that match.
    for (condition, first, last) in [
        ("ts <= now() AND ts > now() - interval '1 hour'", "02 12:00:00", "02 12:59:59.999999"),
        ("now() > ts AND now() <= ts + interval '1 day'", "02 12:00:00.000001", "03 12:00:00"),
        ("ts::date = current_date AND k > 0", "02 00:00:00", "02 23:59:59.999999"),
        ("ts = date_trunc('hour', now())", "02 12:00:00", "02 12:59:59.999999"),
        ("ts::date + 31 = current_date + interval '1 month'", "02 00:00:00", "02 23:59:59.999999"),
        (
            "extract(epoch FROM ts) BETWEEN extract(epoch FROM now()) - 5
                AND extract(epoch FROM now())",
            "02 12:00:00",
            "02 12:00:05",
        ),
    ] {
        let time = |text: &str| Timestamp::parse(&format!("2020-01-{text}")).unwrap().0;
        for seed in 0..3 {
            let mut app = Harness::new(&program(condition), seed);
            assert!(
                app.insert("t", "1, 2020-01-02 12:00").insert("t", "2, NULL").rows("v").is_empty()
            );
            for now in [time(first) - 1, time(first), time(last), time(last) + 1] {
                app.driver.set_clock(Timestamp(now));
                let matches = (time(first)..=time(last)).contains(&now);
                assert_eq!(app.rows("v").len(), usize::from(matches), "{condition} at {now}");
            }
        }
    }
}

#[test]
fn retraction_cancels_pending_changes() {
    let mut app = Harness::new(&program("ts BETWEEN now() - interval '1 hour' AND now()"), 0);
    app.set_clock("2020-01-01 12:00");
    app.insert("t", "1, 2020-01-01 10:00").insert("t", "2, 2020-01-01 11:30");
    assert_eq!(app.insert("t", "3, 2020-01-01 13:00").changes("v"), ["+2"]);
    assert_eq!(app.delete("t", "1").delete("t", "2").delete("t", "3").changes("v"), ["-2"]);
    let stores = &app.driver.dataflow().stores;
    let store = stores.iter().position(|store| store.name == "v-now-filter").unwrap();
    // Only the clock is left.
    assert_eq!(app.driver.stored_keys(StoreId(store)), 1);
    assert!(app.set_clock("2020-01-01 13:30").changes("v").is_empty());
}

#[test]
fn expired_rows_do_not_return_when_the_clock_goes_back() {
    for seed in 0..6 {
        let mut app = Harness::new(&program("ts > now()"), seed);
        for k in 0..2000 {
            app.insert("t", &format!("{k}, 2020-01-01 12:00"));
        }
        assert_eq!(app.set_clock("2020-01-01 11:00").rows("v").len(), 2000);
        assert!(app.set_clock("2020-01-01 12:00").rows("v").is_empty());
        app.set_clock("2020-01-01 11:00");
        for k in 0..100 {
            app.insert("t", &format!("{k}, 2020-01-01 11:30"));
        }
        assert!(app.rows("v").is_empty());
    }
}

#[test]
fn rejects_conditions_that_are_not_true_during_one_period() {
    for condition in [
        "ts <> now()",
        "ts > now() OR k = 1",
        "now() - ts < interval '1 hour'",
        "ts > now() - interval '1 month'",
        "ts::time > now()::time",
        "k = extract(hour FROM now())",
        "k > extract(epoch FROM now()) * -1",
    ] {
        let error = plan(&program(condition)).unwrap_err();
        assert_eq!(error.state(), SqlState::FeatureNotSupported, "{condition}");
    }
}
