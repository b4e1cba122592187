//! Redelivered records and reset offsets.

use connect_api::{Header, Schema, Value};
use e2e::search::Search;
use serde_json::{Value as Json, json};

use super::sink::{Sink, documents, record};

pub(super) async fn versions_reject_stale_records(search: &Search) {
    let at = |offset, key| record("Versions", offset, key, json!({ "n": offset }));
    let stored = || json!(documents(search, "versions"));
    let keys = "behavior.on.null.values=delete;errors.tolerance=all;connection.compression=true";
    let writes = [at(10, "a/?\""), at(11, "b"), at(12, "a/?\"")];
    let deletes = [(13, "b"), (14, "never there")]
        .map(|(offset, key)| record("Versions", offset, key, Json::Null));
    // The second pass is a redelivery.
    for _ in 0..2 {
        let mut sink = Sink::start(search, keys).await;
        sink.put(&writes).await.unwrap();
        assert_eq!(sink.write(&deletes).await, [0; 0]);
        assert_eq!(stored(), json!({ "a/?\"": { "n": 12 } }));
    }

    // The topic is new, or the key has moved to a shorter partition.
    let moved = [at(0, "a/?\"")];
    assert_eq!(Sink::start(search, keys).await.write(&moved).await, [0]);
    let mut sink = Sink::start(search, "").await;
    sink.put(&moved).await.unwrap();
    let error = sink.flush().await.unwrap_err();
    assert!(!error.is_retriable() && error.to_string().contains("higher version 12"), "{error}");
    Sink::start(search, "external.version.enabled=false").await.write(&moved).await;
    assert_eq!(stored(), json!({ "a/?\"": { "n": 0 } }));
}

pub(super) async fn reports_different_document_with_same_version_header(search: &Search) {
    let mut sink = Sink::start(search, "external.version.header=v;errors.tolerance=all").await;
    for (offset, n, reported) in [(0, 1, &[][..]), (0, 1, &[]), (1, 2, &[1])] {
        let mut record = record("headers", offset, "a", json!({ "n": n }));
        record.record.headers.push(Header::new("v", Schema::int8(), Value::Int8(5)));
        assert_eq!(sink.write(&[record]).await, reported);
    }
}

/// `keys` choose the index or the data stream `name`.
pub(super) async fn recreated_topic_does_not_overwrite_documents(
    search: &Search,
    keys: &str,
    name: &str,
) {
    let keys = format!("key.ignore=true;errors.tolerance=all;{keys}");
    let [old, new] = [1, 2].map(|n| [record("anew", 0, "", json!({ "n": n }))]);
    for _ in 0..2 {
        let mut sink = Sink::start(search, &keys).await.open("anew").await;
        sink.put(&old).await.unwrap();
        assert!(sink.task.wants_commit());
        assert_eq!(sink.write(&[]).await, [0; 0]);
        assert!(!sink.task.wants_commit());
        assert_eq!(search.count(name).unwrap(), 1);
    }
    let error = Sink::start(search, &keys).await.open("anew").await.put(&new).await.unwrap_err();
    assert!(!error.is_retriable() && error.to_string().contains("anew+0+0"), "{error}");
    assert_eq!(documents(search, name)["anew+0+0"]["n"], 1);

    let mut sink = Sink::start(search, &format!("{keys};behavior.on.version.conflict=warn"))
        .await
        .open("anew")
        .await;
    let is_reported = sink.write(&new).await == [0];
    assert_eq!(documents(search, name)["anew+0+0"]["n"], if is_reported { 1 } else { 2 });
}
