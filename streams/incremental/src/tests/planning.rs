//! Fragments, names, fingerprints and rejections.

use sql_types::SqlState;

use super::{RELATIONS, plan};
use crate::Dataflow;

fn view(query: &str) -> Dataflow {
    plan(&format!("{RELATIONS} CREATE MATERIALIZED VIEW v AS {query}")).unwrap()
}

fn stores(dataflow: &Dataflow) -> Vec<(&str, u128)> {
    dataflow.stores.iter().map(|store| (&store.name[..], store.fingerprint)).collect()
}

#[test]
fn stateless_view_needs_no_internal_topic() {
    let dataflow = view("SELECT a + 1 AS next FROM s WHERE b > 0");
    assert_eq!(dataflow.fragments.len(), 1);
    assert!(dataflow.exchanges.is_empty() && dataflow.stores.is_empty());
    assert_eq!(dataflow.sources[0].columns, [1, 2]);
    assert!(dataflow.sinks[0].is_append_only);
}

#[test]
fn explain_marks_unbounded_state() {
    let expected = "\
Fragment 0: one task per partition of t
  1. Source: t (k, a)
  2. Complete: k is not null
  3. Send: t-rows, by (k)
Fragment 1: parallel tasks
  1. Receive: t-rows
  2. Upsert: by (k)
       state t-table: UNBOUNDED
  3. Net changes
  4. Sink: v, upsert by (k)
";
    assert_eq!(view("SELECT k, a FROM t").to_string(), expected);
}

#[test]
fn explain_names_computed_keys_after_their_expressions() {
    for query in [
        "SELECT max(b) AS highest FROM s GROUP BY a % 10",
        "SELECT s.b FROM s JOIN t ON s.a % 10 = t.k",
    ] {
        let explained = view(query).to_string();
        assert!(explained.contains("by ((a % 10))"), "{explained}");
        assert!(!explained.contains("?column?"), "{explained}");
    }
}

#[test]
fn final_projection_and_other_views_do_not_change_state() {
    let original = view("SELECT a, sum(b) AS total FROM s GROUP BY a");
    let edited = plan(&format!(
        "{RELATIONS} CREATE MATERIALIZED VIEW earlier AS SELECT k, count(*) FROM s GROUP BY k;
         CREATE MATERIALIZED VIEW v AS SELECT a AS renamed, sum(b) * 2 FROM s GROUP BY a"
    ))
    .unwrap();
    let filtered = view("SELECT a, sum(b) AS total FROM s WHERE b > 0 GROUP BY a");
    assert!(!original.stores.is_empty());
    for store in stores(&original) {
        assert!(stores(&edited).contains(&store));
        assert!(!stores(&filtered).contains(&store));
    }
}

#[test]
fn fingerprint_follows_the_position_of_a_csv_field() {
    let with_first_column = |column: &str| {
        plan(&format!(
            "CREATE SOURCE c ({column}, a int) WITH (format = 'csv');
             CREATE MATERIALIZED VIEW v AS SELECT sum(a) FROM c"
        ))
        .unwrap()
    };
    let second_field = with_first_column("x int");
    let first_field = with_first_column("x int GENERATED ALWAYS AS (a + 1) STORED");
    assert_ne!(stores(&second_field), stores(&first_field));
}

#[test]
fn exchanges_form_no_cycle() {
    let dataflow = view(
        "SELECT t.*, n FROM t JOIN (SELECT a, count(*) AS n FROM t GROUP BY a) AS c ON c.a = t.k",
    );
    let mut edges: Vec<_> = dataflow.exchanges.iter().map(|it| (it.writer, it.reader)).collect();
    while !edges.is_empty() {
        let writers: Vec<_> = edges.iter().map(|(writer, _)| *writer).collect();
        edges.retain(|(_, reader)| writers.contains(&Some(*reader)));
        assert!(edges.len() < writers.len(), "{dataflow}");
    }
}

#[test]
fn names_are_valid_in_topics() {
    let sql = r#"CREATE TABLE "příliš dlouhé" (k int PRIMARY KEY) WITH (topic = 'input');
        CREATE MATERIALIZED VIEW v AS SELECT * FROM "příliš dlouhé""#;
    let name = &plan(sql).unwrap().stores[0].name;
    assert!(name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'), "{name}");
}

#[test]
fn rejects_views_that_cannot_be_maintained() {
    for query in ["SELECT k, now() FROM s", "SELECT * FROM t EMIT ON WINDOW CLOSE"] {
        let error =
            plan(&format!("{RELATIONS} CREATE MATERIALIZED VIEW v AS {query}")).unwrap_err();
        assert_eq!(error.state(), SqlState::FeatureNotSupported, "{query}");
        assert!(error.location().is_some() && error.hint().is_some(), "{error}");
    }
}

#[test]
fn primary_key_of_an_updating_view_must_be_unique() {
    let keyed = |key: &str, query: &str| {
        plan(&format!(
            "{RELATIONS} CREATE MATERIALIZED VIEW v WITH (primary_key = '{key}') AS {query}"
        ))
    };
    let error = keyed("a", "SELECT k, a FROM t").unwrap_err();
    assert!(error.hint().unwrap().contains("DISTINCT ON (a)"), "{error}");
    keyed("a, k", "SELECT k, a FROM t").unwrap();
    keyed("a", "SELECT DISTINCT ON (a) k, a FROM t ORDER BY a, k").unwrap();
    keyed("a", "SELECT k, a FROM s").unwrap();
}

#[test]
fn rejects_windows_of_days_over_timestamptz_outside_utc() {
    let count = |zone: &str, windows: &str| {
        plan(&format!(
            "SET TIME ZONE '{zone}';
             CREATE SOURCE e (ts timestamptz, local_time timestamp AS ts AT TIME ZONE '{zone}');
             CREATE MATERIALIZED VIEW v AS
             SELECT window_start, count(*) FROM {windows} GROUP BY window_start"
        ))
    };
    for windows in
        ["TUMBLE(e, ts, interval '1 day')", "HOP(e, ts, interval '1 hour', interval '1 day')"]
    {
        let error = count("Europe/Prague", windows).unwrap_err();
        assert!(error.hint().unwrap().contains("AT TIME ZONE 'Europe/Prague'"), "{error}");
        count("UTC", windows).unwrap();
    }
    count("Europe/Prague", "TUMBLE(e, ts, interval '24 hours')").unwrap();
    count("Europe/Prague", "TUMBLE(e, local_time, interval '1 day')").unwrap();
}

#[test]
fn session_that_cannot_close_names_window_end() {
    let grouped = |bounds: &str| {
        plan(&format!(
            "CREATE SOURCE e (id int, ts timestamp, WATERMARK FOR ts AS ts);
             CREATE MATERIALIZED VIEW v AS SELECT id, window_start, count(*)
             FROM SESSION(TABLE e PARTITION BY id, ts, interval '1 minute')
             GROUP BY id, {bounds} EMIT ON WINDOW CLOSE"
        ))
    };
    let error = grouped("window_start").unwrap_err();
    assert!(error.hint().unwrap().contains("window_end"), "{error}");
    grouped("window_start, window_end").unwrap();
}
