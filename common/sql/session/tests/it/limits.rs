use std::time::Duration;

use sql_session::Limits;
use sql_types::SqlState;

use crate::support::{Cluster, run, start, take};

/// A query that needs a slot, because it calls a function.
const SHORT: &str = "SELECT abs(1)";
const ENDLESS: &str = "SELECT count(*) FROM generate_series(1, 1000000) a, \
                       generate_series(1, 1000) b, generate_series(1, 1000) c";

#[tokio::test]
async fn each_error_names_the_limit_that_the_query_exceeds() {
    let limits = Limits { memory_bytes: 1 << 20, result_bytes: Some(4 << 20), ..Limits::default() };
    let cluster = Cluster::start(limits).await;
    for (text, limit) in [
        ("SELECT * FROM generate_series(1, 1000000) n ORDER BY -n", "1 MiB"),
        ("SELECT repeat(_key, 600000), repeat(_key, 600001) FROM orders", "1048576 bytes"),
        ("SELECT * FROM generate_series(1, 1000000)", "size limit of 4194304 bytes"),
        (&format!("SET statement_timeout = 50; {ENDLESS}"), "statement_timeout of 50ms"),
    ] {
        let error = run(&mut cluster.session("ann"), text).await.unwrap_err();
        assert!(error.message().contains(limit), "{error}");
    }
}

#[tokio::test]
async fn a_session_cannot_raise_the_time_limit() {
    let timeout = Some(Duration::from_millis(100));
    let cluster = Cluster::start(Limits { timeout, ..Limits::default() }).await;
    let text = format!("SET statement_timeout = '1h'; {ENDLESS}");
    let error = run(&mut cluster.session("ann"), &text).await.unwrap_err();
    assert!(error.message().contains("time limit of 100ms"), "{error}");
}

#[tokio::test]
async fn a_user_at_the_limit_does_not_block_another() {
    let cluster = Cluster::start(Limits { queries_per_user: 1, ..Limits::default() }).await;
    let subscription = start(&mut cluster.session("ann"), "SUBSCRIBE orders").await.unwrap();
    let error = run(&mut cluster.session("ann"), SHORT).await.unwrap_err();
    assert!(error.message().contains("1 concurrent queries per user"), "{error}");
    assert_eq!(run(&mut cluster.session("bob"), SHORT).await.unwrap(), ["1"]);

    drop(subscription);
    assert_eq!(run(&mut cluster.session("ann"), SHORT).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn subscriptions_leave_slots_for_queries() {
    let cluster = Cluster::start(Limits { queries: 2, ..Limits::default() }).await;
    let _subscription = start(&mut cluster.session("ann"), "SUBSCRIBE orders").await.unwrap();
    let error = start(&mut cluster.session("bob"), "SUBSCRIBE orders").await.unwrap_err();
    assert!(error.message().contains("1 concurrent subscriptions"), "{error}");
    assert_eq!(run(&mut cluster.session("bob"), SHORT).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn a_large_result_keeps_its_slot_until_it_is_read() {
    let cluster = Cluster::start(Limits { queries: 1, ..Limits::default() }).await;
    let session = &mut cluster.session("ann");
    let mut rows = start(session, "SELECT repeat('x', 2000000)").await.unwrap().unwrap();
    take(&mut rows, 1).await.unwrap();
    let error = run(session, SHORT).await.unwrap_err();
    assert_eq!(error.state(), SqlState::ConfigurationLimitExceeded);
    take(&mut rows, 1).await.unwrap();
    assert_eq!(run(session, SHORT).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn cancelling_ends_only_the_running_statement() {
    let cluster = Cluster::start(Limits { queries: 1, ..Limits::default() }).await;
    let session = &mut cluster.session("ann");
    let mut rows = start(session, ENDLESS).await.unwrap().unwrap();
    session.canceller().cancel();
    assert_eq!(take(&mut rows, 1).await.unwrap_err().state(), SqlState::QueryCanceled);
    assert_eq!(run(session, SHORT).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn a_lookup_in_a_loaded_index_needs_no_slot() {
    const LOOKUP: &str = "SELECT amount FROM orders WHERE id = 2";
    let cluster = Cluster::start(Limits { queries: 1, ..Limits::default() }).await;
    let session = &mut cluster.session("ann");
    run(session, "CREATE TABLE orders (id int PRIMARY KEY, amount int)").await.unwrap();
    assert_eq!(run(session, LOOKUP).await.unwrap(), ["20"]);

    let _subscription = start(&mut cluster.session("bob"), "SUBSCRIBE orders").await.unwrap();
    // On a busy machine, the index can be too old for one attempt.
    let mut result = run(session, LOOKUP).await;
    for _ in 0..10 {
        if result.is_err() {
            result = run(session, LOOKUP).await;
        }
    }
    assert_eq!(result.unwrap(), ["20"]);
    assert_eq!(run(session, "SELECT 1").await.unwrap(), ["1"]);
    let error = run(session, "SELECT id FROM orders WHERE amount = 20").await.unwrap_err();
    assert_eq!(error.state(), SqlState::ConfigurationLimitExceeded);
}

#[tokio::test]
async fn a_costly_lookup_needs_a_slot() {
    let cluster = Cluster::start(Limits { queries: 1, ..Limits::default() }).await;
    let large = format!(r#"{{"id": 4, "note": "{}"}}"#, "x".repeat(20_000));
    cluster.produce("orders", "4", &large).await;
    let session = &mut cluster.session("ann");
    let declarations = "CREATE TABLE orders (id int PRIMARY KEY); \
        CREATE TABLE doubled (id int PRIMARY KEY, twice AS (id * 2)) WITH (topic = 'orders')";
    run(session, declarations).await.unwrap();
    let lookups = ["SELECT id FROM orders WHERE id = 4", "SELECT twice FROM doubled WHERE id = 2"];
    for lookup in lookups {
        assert_eq!(run(session, lookup).await.unwrap(), ["4"]);
    }

    let _subscription = start(&mut cluster.session("bob"), "SUBSCRIBE orders").await.unwrap();
    for lookup in lookups {
        let error = run(session, lookup).await.unwrap_err();
        assert_eq!(error.state(), SqlState::ConfigurationLimitExceeded);
    }
}

#[tokio::test]
async fn the_deepest_inline_queries_fit_an_ordinary_stack() {
    let cluster = Cluster::start(Limits::default()).await;
    let session = &mut cluster.session("ann");
    for (start, step) in [("1", "::int"), ("1 WHERE 1 = 1", " AND true")] {
        for depth in [14, 30] {
            let text = format!("SELECT {start}{}", step.repeat(depth));
            assert_eq!(run(session, &text).await.unwrap(), ["1"]);
        }
    }
}
