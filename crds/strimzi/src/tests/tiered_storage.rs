//! Tiered storage.

use super::*;

fn with_plugin(backend: &str, mut config: Value) -> Conversion {
    config["storage.backend.class"] =
        json!(format!("io.aiven.kafka.tieredstorage.storage.{backend}"));
    edited(|objects| {
        objects[KAFKA]["spec"]["kafka"]["tieredStorage"] = json!({"type": "custom",
            "remoteStorageManager": {"classPath": "/opt/plugins/*", "config": config,
                "className": "io.aiven.kafka.tieredstorage.RemoteStorageManager"}});
    })
}

#[test]
fn translates_each_store_without_copying_credentials() {
    let key = |key: &str| json!({"name": "shop-archive", "key": key});
    for (backend, config, expected) in [
        (
            "s3.S3Storage",
            json!({"storage.s3.bucket.name": "b", "storage.s3.region": "eu", "key.prefix": "kafka/",
                "storage.s3.endpoint.url": "https://s3.test", "chunk.size": "4194304",
                "storage.aws.access.key.id": "s3cr3t", "storage.aws.secret.access.key": "s3cr3t"}),
            json!({"url": "s3://b/kafka/vltava/shop", "endpoint": "https://s3.test", "region": "eu",
                "credentials": {"accessKeyIdRef": key("access-key-id"), "secretKeyRef": key("secret-key")}}),
        ),
        (
            "gcs.GcsStorage",
            json!({"storage.gcs.bucket.name": "b", "storage.gcs.credentials.default": "true"}),
            json!({"url": "gs://b/vltava/shop"}),
        ),
        (
            "azure.AzureBlobStorage",
            json!({"storage.azure.container.name": "c", "storage.azure.account.name": "shop",
                "storage.azure.account.key": "s3cr3t"}),
            json!({"url": "az://c/vltava/shop", "storageAccount": "shop",
                "credentials": {"secretKeyRef": key("secret-key")}}),
        ),
    ] {
        let conversion = with_plugin(backend, config);
        assert_eq!(conversion.spec("Cluster")["archive"], expected);
        assert_eq!(conversion.untranslated(), NONE);
        assert!(
            conversion.warns_about("spec.kafka.tieredStorage") && !conversion.mentions("s3cr3t")
        );
    }
}

#[test]
fn reports_other_stores_and_encryption() {
    let other = with_plugin("filesystem.FileSystemStorage", json!({"storage.root": "/mnt"}));
    assert_eq!(other.untranslated(), ["spec.kafka.tieredStorage"]);
    assert!(other.spec("Cluster")["archive"].is_null());
    let variable = with_plugin("gcs.GcsStorage", json!({"storage.gcs.bucket.name": "${env:B}"}));
    assert_eq!(variable.untranslated(), ["spec.kafka.tieredStorage"]);
    let config = json!({"storage.gcs.bucket.name": "b", "encryption.enabled": "true"});
    let encrypted = with_plugin("gcs.GcsStorage", config);
    assert!(encrypted.untranslated().len() == 1 && encrypted.mentions("bucket's encryption"));
}

#[test]
fn keeps_only_the_quotas_of_the_broker_configs() {
    const QUOTA: &str = "remote.log.manager.copy.max.bytes.per.second";
    let conversion = edited(|objects| {
        objects[KAFKA]["spec"]["kafka"]["config"] = json!({QUOTA: 1000,
            "default.replication.factor": 3, "remote.log.reader.threads": 8,
            "rlmm.config.remote.log.metadata.topic.replication.factor": 3});
    });
    let expected = json!({QUOTA: 1000, "default.replication.factor": 3});
    assert_eq!(conversion.spec("Cluster")["config"], expected);
    assert_eq!(conversion.untranslated(), NONE);
}
