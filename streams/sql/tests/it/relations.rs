//! The relations with which queries read the topics of an app.

use serde_json::json;
use sql::relation::{Definition, Format};
use streams_sql::{RegistryCatalog, relations};

use crate::{ORDERS, TOTALS, spec};

#[test]
fn each_sink_is_a_relation_named_after_its_topic() {
    let statements = [
        ORDERS,
        TOTALS,
        "CREATE MATERIALIZED VIEW large WITH (topic = 'big') AS SELECT amount FROM orders;",
        "CREATE MATERIALIZED VIEW sums AS SELECT total FROM totals;",
        "CREATE MATERIALIZED VIEW overall AS SELECT count(*) FROM orders;",
    ];
    let fields = json!({"schemaRegistry": {"url": "http://registry.invalid"}});
    let found = relations(&spec(&statements, fields), &RegistryCatalog::default()).unwrap();
    let views = found.views.iter().map(|view| {
        let Definition::Source(source) = &view.definition else { panic!("not a source") };
        assert_eq!(source.topic.value_format, Some(Format::Avro));
        (view.name.as_str(), source.primary_key.as_deref(), view.hidden_columns)
    });
    let expected = [
        ("totals", Some(&[0][..]), 0),
        ("big", None, 0),
        ("sums", Some(&[0, 1]), 1),
        ("overall", Some(&[1]), 1),
    ];
    assert_eq!(views.collect::<Vec<_>>(), expected);
    assert_eq!(found.sources.iter().map(|it| &it.name).collect::<Vec<_>>(), ["orders"]);
}

#[test]
fn app_that_does_not_compile_has_diagnostics() {
    let found = relations(&spec(&[TOTALS], json!({})), &RegistryCatalog::default());
    assert!(found.unwrap_err()[0].message.contains("orders"));
}
