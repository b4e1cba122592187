//! Data streams and their templates.

use e2e::search::Search;
use serde_json::json;

use super::sink::{AIVEN, Sink, config, documents, record};

pub(super) async fn writes_to_data_streams(search: &Search) {
    let records = [record("Web", 0, "", json!({ "at": "2025-01-01" }))];
    let keys = "key.ignore=true;data.stream.type=logs;data.stream.dataset=shop;data.stream.timestamp.field=when,at";
    let mut sink = Sink::start(search, keys).await;
    let error = sink.put(&records).await.unwrap_err();
    assert!(error.is_retriable() && error.to_string().contains("template"), "{error}");
    search
        .request(
            "PUT",
            "/_index_template/logs",
            r#"{"index_patterns":["logs-*"],"data_stream":{}}"#,
        )
        .unwrap();
    sink.write(&records).await;
    Sink::start(search, keys).await.write(&records).await;
    let expected = json!({ "Web+0+0": { "at": "2025-01-01", "@timestamp": "2025-01-01" } });
    assert_eq!(json!(documents(search, "logs-shop-web")), expected);

    let keys = "key.ignore=true;data.stream.enabled=true;data.stream.prefix=own";
    Sink::with_class(AIVEN, &config(&search.url(), keys)).await.write(&records).await;
    search.request("GET", "/_data_stream/own-web", "").unwrap();
    assert_eq!(documents(search, "own-web")["Web+0+0"]["@timestamp"], 1_700_000_000_000_i64);
}

pub(super) async fn shares_template_and_reports_duplicate_key(search: &Search) {
    let keys = "data.stream.enabled=true;data.streams.existing.index.template.name=shared;errors.tolerance=all";
    let records = [("one", 0), ("two", 0), ("two", 1)]
        .map(|(topic, n)| record(topic, n, "key", json!({ "n": n })));
    let mut sink = Sink::with_class(AIVEN, &config(&search.url(), keys)).await;
    assert_eq!(sink.write(&records).await, [1]);
    let streams = search.request("GET", "/_data_stream/one,two", "").unwrap();
    assert_eq!([0, 1].map(|n| &streams["data_streams"][n]["template"]), ["shared"; 2]);

    search
        .request(
            "PUT",
            "/_index_template/mine",
            r#"{"index_patterns":["mine-*"],"data_stream":{}}"#,
        )
        .unwrap();
    let mut sink =
        Sink::with_class(AIVEN, &config(&search.url(), &keys.replace("shared", "mine"))).await;
    let error = sink.put(&[record("three", 0, "key", json!({}))]).await.unwrap_err();
    assert!(error.is_retriable() && error.to_string().contains("template"), "{error}");
}
