//! KafkaConnect and KafkaConnector.

use super::*;

#[test]
fn keeps_strimzi_defaults_and_internal_topics() {
    let conversion = convert(shop());
    let expected = json!({
        "clusterRef": {"name": "shop"},
        "replicas": 3,
        "config": {
            "config.storage.topic": "connect-cluster-configs",
            "offset.storage.topic": "etl-positions",
            "status.storage.topic": "connect-cluster-status",
            "config.storage.replication.factor": 3,
            "offset.storage.replication.factor": 3,
            "status.storage.replication.factor": 3,
            "value.converter": "BuiltInConverter",
        },
        "pod": {
            "env": [{"name": "DB", "valueFrom": {"secretKeyRef": {"name": "db", "key": "url"}}}],
            "volumeMounts": [
                {"name": "external-db", "mountPath": "/opt/kafka/external-configuration/db"}],
            "volumes": [{"name": "external-db", "secret": {"secretName": "db"}}],
        },
    });
    assert_eq!(*conversion.spec("Connect"), expected);
}

#[test]
fn reads_v1_fields() {
    let conversion = edited(|objects| {
        objects[CONNECT]["spec"]["groupId"] = json!("etl");
        objects[CONNECT]["spec"]["configStorageTopic"] = json!("etl-configs");
    });
    assert_eq!(conversion.untranslated(), NONE);
    assert_eq!(conversion.spec("Connect")["config"]["config.storage.topic"], "etl-configs");
}

#[test]
fn plugins_and_rest_clients_are_changes_unless_connectors_are_declared() {
    let with_image = |edit: fn(&mut Vec<Value>)| {
        edited(|objects| {
            objects[CONNECT]["spec"]["image"] = json!("example/connect");
            edit(objects);
        })
    };
    assert_eq!(with_image(|_| {}).untranslated(), NONE);
    assert_eq!(with_image(|objects| objects.truncate(CONNECTOR)).untranslated(), ["spec.image"]);
    let over_rest = with_image(|objects| objects[CONNECT]["metadata"]["annotations"] = json!({}));
    assert_eq!(over_rest.untranslated(), ["", "spec.image"]);
}

#[test]
fn connectors_keep_the_permissions_of_their_workers() {
    let conversion =
        edited(|objects| objects[KAFKA]["spec"]["kafka"]["authorization"] = Value::Null);
    assert_eq!(conversion.spec("Connector")["access"]["writes"], json!(["*"]));

    let as_billing = |rules: usize| {
        edited(|objects| {
            objects[CONNECT]["spec"]["authentication"]["username"] = json!("billing");
            objects[USER]["spec"]["authorization"]["acls"].as_array_mut().unwrap().truncate(rules);
        })
    };
    assert_eq!(as_billing(1).spec("Connector")["access"], json!({"reads": ["Orders*"]}));
    assert!(as_billing(2).spec("Connector")["access"].is_null(), "the second rule denies");
}

#[test]
fn mounts_the_secrets_that_connectors_refer_to() {
    let conversion = edited(|objects| {
        objects[CONNECT]["spec"]["config"] = json!({
            "config.providers": "k8s",
            "config.providers.k8s.class": "io.strimzi.kafka.KubernetesSecretConfigProvider",
        });
        objects[CONNECTOR]["spec"]["config"] = json!({"a": "${k8s:db:user}/${k8s:retail/db:key}",
            "b": "${k8s:other/db:key}", "c": "${k8s:shop-cluster-ca-cert:ca.p12}"});
    });
    assert_eq!(
        conversion.spec("Connector")["config"]["a"],
        "${dir:/mnt/secrets/db:user}/${dir:/mnt/secrets/db:key}"
    );
    let connect = conversion.spec("Connect");
    assert_eq!(connect["secrets"], json!([{"name": "db", "secretRef": {"name": "db"}}]));
    assert!(connect["config"]["config.providers"].is_null());
    assert_eq!(conversion.untranslated(), ["spec.config.b", "spec.config.c"]);
}

#[test]
fn external_cluster_without_credentials_becomes_a_remote_cluster() {
    let conversion = edited(|objects| {
        objects[CONNECT]["spec"]["bootstrapServers"] = json!("a.test:9092, b.test:9092");
        objects[CONNECT]["spec"]["authentication"] = Value::Null;
    });
    assert_eq!(conversion.resource("RemoteCluster")["metadata"]["name"], "etl-kafka");
    assert_eq!(conversion.spec("RemoteCluster")["bootstrap"], "a.test:9092, b.test:9092");
    assert_eq!(conversion.untranslated(), NONE);
}

#[test]
fn other_bootstrap_servers_need_a_remote_cluster() {
    for servers in [
        "kafka.example.test:9092",
        "shop-kafka-bootstrap.other.svc:9092",
        "shop-kafka-bootstrap.retail.test:9092",
        "shop-kafka-bootstrap:9092,more-kafka-bootstrap:9092",
    ] {
        let conversion =
            edited(|objects| objects[CONNECT]["spec"]["bootstrapServers"] = json!(servers));
        assert_eq!(conversion.spec("Connect")["clusterRef"]["name"], "etl-kafka");
        assert_eq!(conversion.untranslated(), ["spec.authentication", "spec.bootstrapServers"]);
    }
}

#[test]
fn translates_connector() {
    let conversion = convert(shop());
    let expected = json!({
        "connectRef": {"name": "etl"}, "class": "BuiltInSink", "tasksMax": 2, "state": "paused",
        "config": {"topics": "Orders_v2", "password": "hunter2"},
    });
    assert_eq!(*conversion.spec("Connector"), expected);
    let annotations = &conversion.resource("Connector")["metadata"]["annotations"];
    assert_eq!(*annotations, json!({"vltava.dev/auto-restart": "true"}));
}

#[test]
fn keeps_and_reports_missing_plugins_and_unsupported_options() {
    let config = json!({"transforms.mask.type": "com.example.Mask", "unsupported.mode": "a"});
    let conversion = edited(|objects| {
        objects[CONNECTOR]["spec"]["class"] = json!("com.example.Sink");
        objects[CONNECTOR]["spec"]["config"] = config.clone();
    });
    assert_eq!(conversion.spec("Connector")["config"], config);
    assert_eq!(
        conversion.untranslated(),
        [
            "spec.class",
            r#"spec.config["transforms.mask.type"]"#,
            r#"spec.config["unsupported.mode"]"#
        ]
    );
}

#[test]
fn removes_java_provider_and_reports_its_references() {
    let conversion = edited(|objects| {
        objects[CONNECT]["spec"]["config"] = json!({
            "config.providers": "vault, env",
            "config.providers.vault.class": "com.example.Vault",
            "config.providers.env.class": "BuiltInProvider",
        });
        objects[CONNECTOR]["spec"]["config"] = json!({"a": "${vault:db:key}", "b": "${env:DB}"});
    });
    assert_eq!(conversion.spec("Connect")["config"]["config.providers"], "env");
    assert_eq!(
        conversion.untranslated(),
        [
            "spec.config.a",
            r#"spec.config["config.providers"]"#,
            r#"spec.config["config.providers.vault.class"]"#
        ]
    );
}

fn with_plugins(artifacts: Value, edit: fn(&mut Vec<Value>)) -> Conversion {
    edited(|objects| {
        objects[CONNECT]["spec"]["build"] = json!({
            "output": {"type": "docker", "image": "example/connect"},
            "plugins": [{"name": "my_db", "artifacts": artifacts}],
        });
        objects[CONNECT]["spec"]["plugins"] = json!([{"name": "mask", "artifacts": [{"type": "image", "reference": "example/mask:1"}]}]);
        edit(objects);
    })
}

#[test]
fn selects_kafka_runtime_unless_all_classes_are_known_to_be_built_in() {
    let runtime = |edit| with_plugins(json!([]), edit).spec("Connect")["runtime"].clone();
    assert!(runtime(|_| {}).is_null());
    assert_eq!(runtime(|objects| objects.truncate(CONNECTOR)), "kafka");
    assert_eq!(
        runtime(|all| all[CONNECT]["spec"]["config"]["key.converter"] = json!("a.B")),
        "kafka"
    );
    assert_eq!(
        runtime(|all| all[CONNECTOR]["spec"]["config"]["connection.url"] = json!("jdbc:db2://db")),
        "kafka"
    );
}

#[test]
fn translates_plugins_with_checksums_and_keeps_java_options() {
    let checksum = "a".repeat(128);
    let artifacts = json!([
        {"type": "tgz", "url": "https://example.test/a.tgz", "sha512sum": checksum},
        {"type": "jar", "url": "https://example.test/b.jar"},
        {"type": "maven", "group": "a", "artifact": "b", "version": "1"},
    ]);
    let conversion = with_plugins(artifacts, |objects| {
        objects[CONNECTOR]["spec"]["class"] = json!("io.debezium.connector.oracle.OracleConnector");
        objects[CONNECTOR]["spec"]["config"] =
            json!({"schema.history.internal.kafka.topic": "ddl"});
    });
    let expected = json!([
        {"name": "my-db", "url": "https://example.test/a.tgz", "sha512": checksum},
        {"name": "mask", "image": "example/mask:1"},
    ]);
    assert_eq!(conversion.spec("Connect")["plugins"], expected);
    assert_eq!(
        conversion.spec("Connector")["config"]["schema.history.internal.kafka.topic"],
        "ddl"
    );
    assert_eq!(
        conversion.untranslated(),
        ["spec.build.plugins[0].artifacts[1]", "spec.build.plugins[0].artifacts[2]"]
    );
}

#[test]
fn java_workers_keep_client_overrides_and_report_file_access() {
    let conversion = with_plugins(json!([]), |objects| {
        objects[CONNECT]["spec"]["config"] = json!({"config.providers": "file", "config.providers.file.class": "FileConfigProvider"});
        objects[CONNECTOR]["spec"]["class"] = json!("FileStreamSink");
        objects[CONNECTOR]["spec"]["config"] = json!({"consumer.override.group.id": "a"});
    });
    assert_eq!(
        conversion.spec("Connect")["config"]["connector.client.config.override.policy"],
        "All"
    );
    assert_eq!(
        conversion.untranslated(),
        ["spec.class", r#"spec.config["config.providers.file.class"]"#]
    );
}
