//! Compilation, embedded tests and edits, without a broker.

use serde_json::{Value, json};
use streams::app::{Fate, check_app_in, check_edit, graph_svg, state_changes, test_app_in};
use streams::{Guarantee, TestDriver};

use crate::{ORDERS, TOTALS, compile, environment, spec};

const LARGE: &str = "CREATE MATERIALIZED VIEW large AS
    SELECT customer, 100 / amount AS share FROM orders WHERE amount < 10;";

#[track_caller]
fn assert_passes(statements: &[&str], input: Value, expect: Value) {
    for processing in [json!({}), json!({"parallelism": 1})] {
        let tests = json!([{"name": "test", "input": input, "expect": expect}]);
        let app = spec(statements, json!({"processing": processing, "tests": tests}));
        let report = test_app_in(&app, environment());
        assert!(report.passed(), "{processing}: {report}");
    }
}

fn order(customer: &str, amount: i32) -> Value {
    json!({"from": "orders", "value": {"customer": customer, "amount": amount}})
}

fn total(customer: &str, total: i32) -> Value {
    let value = json!({"customer": customer, "total": total});
    json!({"to": "totals", "key": {"customer": customer}, "value": value})
}

#[test]
fn aggregate_writes_the_net_change_of_each_input() {
    let input = json!([order("a", 1), order("b", 2), order("a", 0), order("a", 3)]);
    assert_passes(&[ORDERS, TOTALS], input, json!([total("a", 1), total("b", 2), total("a", 4)]));
}

#[test]
fn failing_record_does_not_affect_others() {
    let mut zero = order("a", 0);
    zero["expectError"] = json!("division by zero");
    let invalid = json!({"from": "orders", "value": {"amount": "x"}, "expectError": "amount"});
    let expect = json!([{"to": "large", "value": {"customer": "b", "share": 20}}]);
    assert_passes(&[ORDERS, LARGE], json!([zero, invalid, order("b", 5), order("c", 50)]), expect);
}

#[test]
fn timestamps_of_the_inputs_set_the_clock() {
    let statements = [
        "CREATE SOURCE visits (page text) INCLUDE timestamp AS at;",
        "CREATE MATERIALIZED VIEW recent WITH (primary_key = 'page') AS
         SELECT DISTINCT page FROM visits WHERE at > now() - INTERVAL '1 second';",
    ];
    let visit = |page, ms| json!({"from": "visits", "value": {"page": page}, "timestamp": ms});
    let row = |page| json!({"to": "recent", "key": {"page": page}, "value": {"page": page}});
    let expired = json!({"to": "recent", "key": {"page": "a"}});
    let input = json!([visit("a", 10_000), visit("b", 10_500), visit("b", 11_200)]);
    assert_passes(&statements, input, json!([row("a"), row("b"), expired]));
}

#[test]
fn two_sources_can_read_one_topic() {
    let statements = [
        ORDERS,
        "CREATE SOURCE names (customer text) WITH (topic = 'orders');",
        "CREATE MATERIALIZED VIEW seen AS SELECT customer FROM names;",
        TOTALS,
    ];
    let expect = json!([{"to": "seen", "value": {"customer": "a"}}, total("a", 1)]);
    assert_passes(&statements, json!([order("a", 1)]), expect);
}

#[test]
fn state_survives_a_restart() {
    let mut driver = TestDriver::new(compile(&spec(&[ORDERS, TOTALS], json!({})))).unwrap();
    for _ in 0..2 {
        let value = r#"{"customer": "a", "amount": 2}"#;
        driver.pipe_bytes("orders", None, Some(value.into()), 0).unwrap();
        driver.restart().unwrap();
    }
    let last = driver.written("totals").last().unwrap().value.clone().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&last).unwrap()["total"], 4);
}

#[test]
fn only_stateless_views_run_without_transactions() {
    let stateless = compile(&spec(&[ORDERS, LARGE], json!({})));
    assert_eq!(stateless.initial_guarantee(), Guarantee::AtLeastOnce);
    assert!(stateless.internal_topics("app").is_empty() && stateless.table_topics().is_empty());
    let stateful = compile(&spec(&[ORDERS, TOTALS], json!({})));
    assert_eq!(stateful.initial_guarantee(), Guarantee::ExactlyOnceV2);
    assert!(stateful.table_topics().contains("totals"));
    let app = spec(&[ORDERS, TOTALS], json!({"processing": {"guarantee": "at_least_once"}}));
    assert_eq!(check_app_in(&app, environment())[0].path, "processing.guarantee");
}

#[test]
fn view_without_a_source_has_a_task() {
    let topology = compile(&spec(&["CREATE MATERIALIZED VIEW one AS SELECT 1 AS n"], json!({})));
    let internal = topology.internal_topics("app");
    assert!(internal.iter().any(|topic| topic.name == "app-constants-repartition"));
    let mut driver = TestDriver::new(topology).unwrap();
    driver.restart().unwrap();
    assert_eq!(driver.written("one").len(), 1);
}

#[test]
fn error_has_its_position_in_the_text() {
    let app = spec(&[ORDERS, "CREATE MATERIALIZED VIEW v AS SELECT amuont FROM orders"], json!({}));
    let problems = check_app_in(&app, environment());
    assert_eq!((&*problems[0].path, problems[0].line, problems[0].column), ("sql", 2, 38));
}

#[test]
fn changed_query_rebuilds_its_state_or_is_rejected() {
    let running = compile(&spec(&[ORDERS, TOTALS], json!({})));
    let changed = TOTALS.replace("sum(amount)", "max(amount)");
    let edited = spec(&[ORDERS, &changed], json!({}));
    let notes = check_edit(&running, &compile(&edited), &edited).unwrap();
    assert!(notes[0].starts_with("rebuilding"), "{notes:?}");
    for edited in [
        spec(&[ORDERS, &changed], json!({"processing": {"backfill": false}})),
        spec(&[ORDERS, TOTALS], json!({"processing": {"backfill": false, "parallelism": 1}})),
    ] {
        let problems = check_edit(&running, &compile(&edited), &edited).unwrap_err();
        assert_eq!(problems[0].path, "sql");
    }
}

#[test]
fn unrelated_edit_keeps_state() {
    let running = compile(&spec(&[ORDERS, TOTALS, LARGE], json!({})));
    let edited = spec(&["-- Orders.", ORDERS, LARGE, TOTALS], json!({}));
    let topology = compile(&edited);
    assert_eq!(check_edit(&running, &topology, &edited), Ok(Vec::new()));
    assert!(state_changes(&running, &topology).iter().all(|change| change.fate == Fate::Kept));
}

#[test]
fn renamed_column_rewrites_an_updating_output() {
    let running = compile(&spec(&[ORDERS, TOTALS], json!({})));
    let edited = spec(&[ORDERS, &TOTALS.replace("AS total ", "AS spent ")], json!({}));
    let notes = check_edit(&running, &compile(&edited), &edited).unwrap();
    assert_eq!(notes, ["rebuilding, because the output `totals` is computed differently"]);
}

#[test]
fn app_can_have_more_than_500_steps() {
    let view = |n| {
        format!("CREATE MATERIALIZED VIEW v{n} AS SELECT customer FROM orders WHERE amount = {n};")
    };
    let views: Vec<_> = (0..300).map(view).collect();
    let statements = [ORDERS, &views.concat()];
    let topology = compile(&spec(&statements, json!({})));
    assert!(topology.nodes().len() > 500);
    assert!(graph_svg(&topology, "app").contains("v299"));
    let expect = json!([{"to": "v299", "value": {"customer": "a"}}]);
    assert_passes(&statements, json!([order("a", 299)]), expect);
}

#[test]
fn diagram_has_topics_and_operators() {
    let svg = graph_svg(&compile(&spec(&[ORDERS, TOTALS], json!({}))), "app");
    assert!(["orders", "totals", "Aggregate"].iter().all(|name| svg.contains(name)), "{svg}");
}

#[test]
fn state_row_can_exceed_the_record_limit() {
    let view = "CREATE MATERIALIZED VIEW longest AS
        SELECT length(max(customer || 'a')) + length(min(customer || 'b')) AS n FROM orders";
    let app =
        spec(&[ORDERS, view], json!({"processing": {"maxRecordBytes": 1024, "parallelism": 1}}));
    let mut driver = TestDriver::new(compile(&app)).unwrap();
    for customer in ["x".repeat(799), "y".repeat(599)] {
        let value = json!({"customer": customer}).to_string();
        driver.pipe_bytes("orders", None, Some(value.into()), 0).unwrap();
        driver.restart().unwrap();
    }
    let last = driver.written("longest").last().unwrap().value.clone().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&last).unwrap()["n"], 1400);
}

#[test]
fn failed_row_without_a_record_has_the_names_of_its_columns() {
    for (query, expected) in [
        (
            "SELECT customer, 1 / sum(amount) FROM orders GROUP BY customer",
            r#"{"customer":"a","sum":"0"}"#,
        ),
        (
            "SELECT customer, sum(DISTINCT amount * INTERVAL '1 s' + INTERVAL '170000000 years' + \
             n * INTERVAL '1 s') FROM orders, generate_series(1, 2) n GROUP BY customer",
            r#"{"customer":"a"}"#,
        ),
        (
            "SELECT 1 AS n FROM orders a JOIN orders b \
             ON a.customer = b.customer AND a.amount / b.amount > 0",
            r#"{"customer":"a","amount":"0","customer_2":"a","amount_2":"0"}"#,
        ),
    ] {
        let view = format!("CREATE MATERIALIZED VIEW v AS {query}");
        let mut driver = TestDriver::new(compile(&spec(&[ORDERS, &view], json!({})))).unwrap();
        let value = r#"{"customer": "a", "amount": 0}"#;
        driver.pipe_bytes("orders", None, Some(value.into()), 0).unwrap();
        let values = driver.take_failures().into_iter().filter_map(|failure| failure.input.value);
        assert_eq!(values.collect::<Vec<_>>(), [expected], "{query}");
    }
}
