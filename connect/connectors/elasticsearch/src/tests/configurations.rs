//! Configurations and names.

use super::settings;
use crate::keys::Vendor::{Aiven, Confluent};

#[test]
fn rejects_invalid_config_by_key_without_secrets() {
    for (vendor, pairs, words) in [
        (Confluent, "connection.url=http://a,http://u:s3cret@b", "URL 2 has a user"),
        (Confluent, "connection.url=localhost:9200", "URL 1 is not like"),
        (Confluent, "connection.url= , ", "give a URL"),
        (Confluent, "connection.password=s3cret", "needs a user"),
        (Confluent, "connection.api.key=s3cret\u{1}x", "control character"),
        (Confluent, "elastic.security.protocol=SSL", "needs https"),
        (Confluent, "write.method=merge", "not one of: insert, upsert"),
        (Confluent, "data.stream.type=logs", "needs data.stream.dataset"),
        (
            Confluent,
            "data.stream.type=logs;data.stream.dataset=a;write.method=UPSERT",
            "only takes new",
        ),
        (
            Confluent,
            "external.resource.usage=INDEX;topic.to.external.resource.mapping=a:*",
            "not a valid index name",
        ),
        (Confluent, "proxy.password=s3cret", "not supported"),
        (Aiven, "topic.index.map=a", "not topic:name"),
        (Aiven, "routing.type=key", "not supported"),
        (Aiven, "index.write.method=upsert;key.ignore.id.strategy=none", "needs an id"),
    ] {
        let error = settings(vendor, pairs).err().unwrap();
        assert!(error.contains(words) && !error.contains("s3cret"), "{pairs}: {error}");
    }
    assert!(
        settings(Aiven, "routing.type= NONE;type.name=_doc;behavior.on.null.values= Delete ")
            .is_ok()
    );
}

#[test]
fn index_names_match_confluent_and_aiven() {
    let long = "é".repeat(200);
    for (vendor, pairs, topic, name) in [
        (Confluent, "", "Shop.Orders", Some("shop.orders")),
        (Confluent, "", "_a", Some("a")),
        (Confluent, "", "..", Some("dotdot")),
        (Confluent, "", &long, Some(&long[..254])),
        (Confluent, "", "__all", None),
        (Confluent, "", "a,b", None),
        (Confluent, "data.stream.type=LOGS;data.stream.dataset=web", "A", Some("logs-web-a")),
        (
            Confluent,
            "external.resource.usage=index;topic.to.external.resource.mapping=A : b",
            "A",
            Some("b"),
        ),
        (
            Confluent,
            "external.resource.usage=index;topic.to.external.resource.mapping=A:b",
            "C",
            None,
        ),
        (Aiven, "", "+a:b", Some("a_b")),
        (Aiven, "data.stream.enabled=true;data.stream.prefix=p", "A", Some("p-a")),
    ] {
        assert_eq!(settings(vendor, pairs).unwrap().naming.name(topic).ok().as_deref(), name);
    }
}

#[test]
fn index_map_overrides_only_the_listed_topics() {
    let naming = settings(Confluent, "topic.index.map=A:First").unwrap().naming;
    assert_eq!(["A", "B"].map(|topic| naming.name(topic).unwrap()), ["first", "b"]);
}
