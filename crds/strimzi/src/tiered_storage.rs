//! `tieredStorage` with Aiven's plugin: `spec.archive`.

use serde_json::{Value, json};

use crate::config::has_prefix;
use crate::fields::Fields;
use crate::output::Output;

const PLUGIN: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
const BACKEND: &str = "storage.backend.class";
/// Prefixes of the plugin's settings that only tune it.
const TUNING: [&str; 14] = [
    "chunk.",
    "compression.",
    "custom.metadata.",
    "fetch.",
    "key.prefix.mask",
    "metrics.",
    "segment.",
    "storage.aws.checksum.",
    "storage.azure.upload.",
    "storage.gcs.credentials.default",
    "storage.gcs.resumable.",
    "storage.s3.api.call.",
    "storage.s3.multipart.",
    "storage.s3.path.style.",
];
/// Prefixes of the broker configs for Kafka's tiering plugins and their threads.
const PLUGIN_CONFIGS: [&str; 3] = ["remote.log.", "rlmm.config.", "rsm.config."];
/// The configs among those that limit bandwidth, and so keep their meaning.
const QUOTAS: [&str; 2] = [
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.fetch.max.bytes.per.second",
];

/// Omits the broker configs that `spec.archive` replaces.
pub(crate) fn omit_plugin_configs(config: &mut Fields<'_>) {
    config.omit_if(
        |key| has_prefix(key, &PLUGIN_CONFIGS) && !QUOTAS.contains(&key),
        "tiered storage is built in, and spec.archive enables it",
    );
}

/// Returns the archive of the Cluster `cluster`, which is empty without tiered storage.
pub(crate) fn translate(kafka: &mut Fields<'_>, cluster: &str) -> Output {
    let Some(mut storage) = kafka.optional_map("tieredStorage") else { return Output::default() };
    let manager = storage.peek("remoteStorageManager");
    let backend = manager["config"][BACKEND].as_str().and_then(Backend::of);
    let Some(backend) = backend.filter(|_| manager["className"] == PLUGIN) else {
        storage
            .reject_all("only Aiven's plugin for S3, GCS or Azure is translated; set spec.archive");
        return Output::default();
    };
    storage.take_if("type", "custom");
    let mut manager = storage.map("remoteStorageManager");
    manager.take("className");
    manager.omit("classPath", "tiered storage is built in");
    let mut config = manager.map("config");
    config.take(BACKEND);
    let Some(bucket) = config.string(backend.bucket) else {
        config.reject_all(format!("{} is missing; set spec.archive", backend.bucket));
        return Output::default();
    };
    let has_placeholder = |key: &str| config.peek(key).as_str().is_some_and(|it| it.contains("${"));
    let mut location = backend.fields.iter().map(|(_, key)| *key).chain(["key.prefix"]);
    if bucket.contains("${") || location.any(has_placeholder) {
        storage.location.untranslated("the store's location has a placeholder; set spec.archive");
        config.omit_if(|_| true, "spec.archive replaces it");
        return Output::default();
    }
    // The formats differ, so the archive must not share a prefix with the plugin's objects.
    let prefix = config.string("key.prefix").unwrap_or_default();
    let parts = [bucket.as_str(), prefix.trim_matches('/'), "vltava", cluster];
    let path: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    let mut archive =
        Output::default().with("url", format!("{}://{}", backend.scheme, path.join("/")));
    for (field, key) in backend.fields {
        archive.set(field, config.string(key));
    }
    archive.set("credentials", credentials(&mut config, backend, cluster));
    config.omit_if(|key| has_prefix(key, &TUNING), "the archive has its own format and caches");
    config.take_if("encryption.enabled", "false");
    for key in config.keys() {
        let is_encryption = key.starts_with("encryption.");
        let advice = if is_encryption { "; enable the bucket's encryption" } else { "" };
        config.reject(&key, format!("spec.archive has no such setting{advice}"));
    }
    storage.location.warning(
        "spec.archive also backs up all other topics, and cannot read the plugin's objects; copy \
         tiered records with `vltava migrate` before you delete them",
    );
    archive
}

/// Replaces static credentials with references to a Secret, so that the output has none.
fn credentials(config: &mut Fields<'_>, backend: &Backend, cluster: &str) -> Output {
    let secret = format!("{cluster}-archive");
    let mut credentials = Output::default();
    for (field, secret_key, key) in backend.credentials {
        if config.has(key) {
            config
                .supersede(key, format!("put it into the key {secret_key} of the Secret {secret}"));
            credentials.set(field, json!({"name": secret, "key": secret_key}));
        }
    }
    if *credentials.get("secretKeyRef") == Value::Null { Output::default() } else { credentials }
}

/// One of the plugin's stores.
struct Backend {
    class: &'static str,
    scheme: &'static str,
    /// The setting with the bucket or container.
    bucket: &'static str,
    /// Fields of the archive, and their settings.
    fields: &'static [(&'static str, &'static str)],
    /// Fields of the credentials, their keys in the Secret, and their settings.
    credentials: &'static [(&'static str, &'static str, &'static str)],
}

static BACKENDS: [Backend; 3] = [
    Backend {
        class: "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
        scheme: "s3",
        bucket: "storage.s3.bucket.name",
        fields: &[("endpoint", "storage.s3.endpoint.url"), ("region", "storage.s3.region")],
        credentials: &[
            ("accessKeyIdRef", "access-key-id", "storage.aws.access.key.id"),
            ("secretKeyRef", "secret-key", "storage.aws.secret.access.key"),
        ],
    },
    Backend {
        class: "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage",
        scheme: "gs",
        bucket: "storage.gcs.bucket.name",
        fields: &[("endpoint", "storage.gcs.endpoint.url")],
        credentials: &[
            ("secretKeyRef", "secret-key", "storage.gcs.credentials.json"),
            ("secretKeyRef", "secret-key", "storage.gcs.credentials.path"),
        ],
    },
    Backend {
        class: "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage",
        scheme: "az",
        bucket: "storage.azure.container.name",
        fields: &[
            ("endpoint", "storage.azure.endpoint.url"),
            ("storageAccount", "storage.azure.account.name"),
        ],
        credentials: &[("secretKeyRef", "secret-key", "storage.azure.account.key")],
    },
];

impl Backend {
    fn of(class: &str) -> Option<&'static Self> {
        BACKENDS.iter().find(|backend| backend.class == class.trim())
    }
}
