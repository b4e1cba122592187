//! Tests of the configuration keys, and helpers shared by the unit tests.

use connect_api::config::Config;
use connect_api::{Plugin, SourceConnector};

/// Returns a configuration that replicates from `a` to `b`. `lines` override its defaults.
pub(crate) fn config(lines: &str) -> Config {
    let defaults = "source.cluster.alias=a\ntarget.cluster.alias=b\nsource.cluster.bootstrap.servers=a:1\n\
        target.cluster.bootstrap.servers=b:1\nsrc.kafka.bootstrap.servers=a:1\ndest.kafka.bootstrap.servers=b:1\ntopic.regex=.*";
    client::properties::parse(format!("{defaults}\n{lines}").into()).unwrap()
}

fn connector(name: &str) -> Box<dyn SourceConnector> {
    match crate::plugins().into_iter().find(|plugin| plugin.class().contains(name)) {
        Some(Plugin::Source(_, factory)) => factory(),
        _ => panic!("{name}"),
    }
}

#[test]
fn rejects_unsupported_keys_by_name() {
    for (name, line, words) in [
        (
            "MirrorSource",
            "target.cluster.bootstrap.servers= ",
            "is missing: name the worker's own cluster",
        ),
        ("MirrorCheckpoint", "target.cluster.bootstrap.servers=", "is missing"),
        ("MirrorHeartbeat", "target.cluster.bootstrap.servers=", "is missing"),
        ("Replicator", "dest.kafka.bootstrap.servers=", "is missing"),
        ("MirrorSource", "source.cluster.bootstrap.servers=kafka", "host:port"),
        ("MirrorSource", "replication.policy.class=com.example.Own", "no Java classes"),
        ("MirrorSource", "topic.filter.class=com.example.Own", "no Java classes"),
        ("MirrorSource", "topics=a, (b", "(b"),
        (
            "MirrorSource",
            "value.converter=org.apache.kafka.connect.json.JsonConverter",
            "byte for byte",
        ),
        ("MirrorSource", "consumer.auto.offset.reset=first", "earliest or latest"),
        ("MirrorSource", "admin.security.protocol=SSL", "one login"),
        ("MirrorSource", "source.consumer.security.protocol=SSL", "one login"),
        (
            "MirrorSource",
            r#"source.cluster.sasl.jaas.config=M required keyTab="/k" password="s3cret";"#,
            "no keytab",
        ),
        ("MirrorSource", "source.cluster.sasl.oauthbearer.token.endpoint.url=file:///t", "http"),
        ("Replicator", "topic.rename.format=all", "${topic}"),
        ("Replicator", "offset.translator.tasks.max=-1", "MirrorCheckpointConnector"),
        ("Replicator", "offset.translator.tasks.separate=true", "MirrorCheckpointConnector"),
        ("Replicator", "offset.translator.batch.period.ms=60000", "MirrorCheckpointConnector"),
        ("Replicator", "offset.translator.batch.size=100", "MirrorCheckpointConnector"),
        ("Replicator", "offset.timestamps.commit=true", "MirrorCheckpointConnector"),
        ("Replicator", "schema.registry.topic=_schemas", "schemas are not translated"),
        ("MirrorSource", "producer.security.protocol=SSL", "one login"),
    ] {
        assert_eq!(connector(name).validate(&config("")), []);
        let problems = connector(name).validate(&config(line));
        let [(key, message)] = &problems[..] else { panic!("{line}: {problems:?}") };
        assert!(line.starts_with(key) && message.contains(words), "{line}: {message}");
        assert!(!message.contains("s3cret"));
    }
}

#[test]
fn accepts_common_value_forms() {
    let lines = "offset-syncs.topic.location=Target \nconsumer.isolation.level=READ_COMMITTED\ntopics= a , b,\n\
        replication.policy.class=io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy\n\
        source.consumer.bootstrap.servers=a:1\nkey.converter=io.confluent.connect.replicator.util.ByteArrayConverter";
    assert_eq!(connector("MirrorSource").validate(&config(lines)), []);
    let renamed = "topic.regex=\ntopic.whitelist=a\ntopic.rename.format=copy";
    assert_eq!(connector("Replicator").validate(&config(renamed)), []);
    for name in ["MirrorCheckpoint", "MirrorHeartbeat"] {
        assert!(connector(name).task_configs(&config("enabled=False"), 1).unwrap().is_empty());
    }
}
