use super::*;

fn worker(properties: &[(&str, &str)]) -> WorkerConfig {
    let properties = properties.iter().map(|(k, v)| ((*k).into(), (*v).into())).collect();
    WorkerConfig { properties, ..WorkerConfig::local("127.0.0.1:1", ".") }
}

#[test]
fn reads_topic_names_from_kafka_keys() {
    let mut config = worker(&[
        ("offset.storage.topic", " connect-demo-offsets"),
        ("offset.storage.partitions", "3"),
        ("status.storage.replication.factor", "1"),
    ]);
    assert!(config.take_uniform_topics().unwrap().is_empty());
    assert_eq!(config.offset_topic, "connect-demo-offsets");
    assert_eq!((config.offset_partitions, config.replication_factor), (3, 1));
    assert_eq!(config.config_topic, "connect-configs", "what is not said stays");
}

#[test]
fn reports_invalid_number() {
    let problem = worker(&[("offset.storage.partitions", "many")]).take_uniform_topics();
    let expected = "'offset.storage.partitions' must be a whole number, it is 'many'";
    assert_eq!(problem.unwrap_err().message, expected);
}

#[test]
fn applies_per_topic_configs_and_forces_compaction() {
    let properties = [
        ("offset.storage.replication.factor", "5 "),
        ("offset.storage.min.insync.replicas", "3"),
        ("offset.storage.cleanup.policy", "delete"),
        ("offset.storage.partitions", "7"),
    ];
    let settings =
        WorkerSettings::new(properties.map(|(k, v)| (k.into(), v.into())).into()).unwrap();
    let plain = TopicSpec::internal("a", 1, 2);
    assert_eq!(settings.topic_spec(STATUS_STORAGE, plain.clone()), plain);
    let mut expected = TopicSpec::internal("a", 1, 5);
    expected.configs.insert("min.insync.replicas".to_owned(), "3".to_owned());
    assert_eq!(settings.topic_spec(OFFSET_STORAGE, plain), expected);
}
