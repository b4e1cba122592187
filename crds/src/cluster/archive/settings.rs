//! Translates `spec.archive`, `spec.bootstrap.recovery` and `spec.standby.source` to broker configs.

use std::collections::BTreeMap;
use std::path::Path;

use super::{Archive, RecoveryTarget, Store};
use crate::cluster::console::SecretKeyRef;
use crate::cluster::resource::ClusterSpec;

/// The broker config with the URL of the cluster's own archive.
pub const URL: &str = "archive.url";
/// The broker config with the URL of the archive to recover from.
pub const RECOVERY_URL: &str = "archive.recovery.url";
/// The broker config with the URL of the archive of the other cluster in a pair.
pub const PEER_URL: &str = "archive.peer.url";
/// The broker config with the number of brokers that a recovery or a new standby waits for.
pub const RECOVERY_BROKERS: &str = "archive.recovery.brokers";

const PREFIX: &str = "archive.";
const RECOVERY_PREFIX: &str = "archive.recovery.";
const PEER_PREFIX: &str = "archive.peer.";
const PEER_PATH: &str = "spec.standby.source";
const ARCHIVE_PATH: &str = "spec.archive";
const SOURCE_PATH: &str = "spec.bootstrap.recovery.source";
/// The configs after [`PREFIX`] that the fields of `spec.archive` determine.
const MANAGED_KEYS: [&str; 8] = [
    "access.key.id",
    "endpoint",
    "interval.ms",
    "region",
    "retention.ms",
    "secret.key",
    "ssl.truststore.certificates",
    "url",
];
/// The brokers' default for `archive.interval.ms`.
const DEFAULT_INTERVAL_MS: i64 = 30_000;

/// An invalid `spec.archive`, `spec.bootstrap` or `spec.standby`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ArchiveError {
    #[error(
        "spec.config may not set {0}: use spec.archive, spec.bootstrap.recovery or spec.standby"
    )]
    ManagedConfig(String),
    #[error(
        "{0}.url is not valid: write s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX \
         or a directory. Names consist of letters, digits, -, ., _ and ="
    )]
    Url(&'static str),
    #[error("{path}.{field} does not apply to {store}: remove it")]
    Inapplicable { path: &'static str, field: &'static str, store: &'static str },
    #[error("{0}.credentials.accessKeyIdRef is missing: an S3 access key has an ID and a secret")]
    MissingKeyId(&'static str),
    #[error("spec.archive.{0} is not valid: write a number and s, m, h or d, such as 30s or 7d")]
    Duration(&'static str),
    #[error("spec.archive.retention could mean minutes or months: write h or d, such as 30d")]
    AmbiguousRetention,
    #[error("{0}.storageAccount is missing: Azure Blob Storage needs it")]
    MissingAccount(&'static str),
    #[error(
        "spec.archive.url equals spec.bootstrap.recovery.source.url, but a recovered cluster never \
         writes to its source: give spec.archive.url a new, empty prefix"
    )]
    SameLocation,
    #[error("spec.standby requires spec.archive, into which the standby copies its source: add it")]
    StandbyWithoutArchive,
    #[error(
        "spec.standby.source.url equals spec.archive.url: write the other cluster's archive there"
    )]
    OwnPeer,
}

/// The broker configs for a Cluster's archive, recovery and peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokerSettings {
    /// Configs that are not secret.
    pub config: BTreeMap<String, String>,
    /// Configs whose values are in Secrets.
    pub secrets: BTreeMap<String, SecretKeyRef>,
}

impl BrokerSettings {
    /// Translates a spec. The result is empty if it has neither an archive nor a recovery.
    ///
    /// # Errors
    /// If the fields contradict each other or `spec.config`.
    pub fn of(spec: &ClusterSpec) -> Result<Self, ArchiveError> {
        if let Some(key) = spec.config.keys().find(|key| is_managed(key)) {
            return Err(ArchiveError::ManagedConfig(key.clone()));
        }
        let mut settings = Self::default();
        if let Some(archive) = &spec.archive {
            settings.add_store(PREFIX, ARCHIVE_PATH, &archive.store())?;
            if archive.retention.as_ref().is_some_and(|text| text.ends_with('m')) {
                return Err(ArchiveError::AmbiguousRetention);
            }
            let durations = [("interval", &archive.interval), ("retention", &archive.retention)];
            for (field, text) in durations {
                let Some(text) = text else { continue };
                let ms = milliseconds(text).ok_or(ArchiveError::Duration(field))?;
                settings.config.insert(format!("{PREFIX}{field}.ms"), ms.to_string());
            }
        }
        if let Some(recovery) = spec.recovery() {
            let source = &recovery.source;
            if spec.archive.as_ref().is_some_and(|own| own.store().has_location_of(source)) {
                return Err(ArchiveError::SameLocation);
            }
            settings.add_store(RECOVERY_PREFIX, SOURCE_PATH, source)?;
            recovery.recovery_target.iter().for_each(|target| settings.add_target(target));
        }
        if let Some(standby) = &spec.standby {
            let own = spec.archive.as_ref().ok_or(ArchiveError::StandbyWithoutArchive)?;
            if own.store().has_location_of(&standby.source) {
                return Err(ArchiveError::OwnPeer);
            }
            settings.add_store(PEER_PREFIX, PEER_PATH, &standby.source)?;
        }
        Ok(settings)
    }

    /// Returns the directory in the config `key`, unless it names a cloud store or is not set.
    #[must_use]
    pub fn directory(&self, key: &str) -> Option<&Path> {
        directory(self.config.get(key)?)
    }

    fn add_store(
        &mut self,
        prefix: &str,
        path: &'static str,
        store: &Store,
    ) -> Result<(), ArchiveError> {
        store.validate(path)?;
        for (key, value) in [
            ("url", Some(&store.url)),
            ("endpoint", store.endpoint.as_ref()),
            ("region", store.region.as_ref()),
            ("access.key.id", store.storage_account.as_ref()),
        ] {
            self.config.extend(value.map(|value| (format!("{prefix}{key}"), value.clone())));
        }
        for (key, secret) in [
            ("access.key.id", store.access_key_id()),
            ("secret.key", store.credentials.as_ref().map(|keys| &keys.secret_key_ref)),
            ("ssl.truststore.certificates", store.ca_secret_ref.as_ref()),
        ] {
            self.secrets.extend(secret.map(|secret| (format!("{prefix}{key}"), secret.clone())));
        }
        Ok(())
    }

    fn add_target(&mut self, target: &RecoveryTarget) {
        for (key, value) in [
            ("time.ms", target.time.as_ref().map(|time| time.0.as_millisecond().to_string())),
            ("backup", target.backup.clone()),
            ("allow.partial", target.allow_partial.then(|| "true".to_owned())),
        ] {
            self.config.extend(value.map(|value| (format!("{RECOVERY_PREFIX}{key}"), value)));
        }
    }
}

impl Archive {
    /// Returns the age, in milliseconds, from which the brokers report the newest restore point as
    /// old: four intervals and a minute.
    #[must_use]
    pub fn max_point_age_ms(&self) -> i64 {
        let interval_ms = self.interval.as_deref().and_then(milliseconds);
        4 * interval_ms.unwrap_or(DEFAULT_INTERVAL_MS) + 60_000
    }
}

impl Store {
    fn access_key_id(&self) -> Option<&SecretKeyRef> {
        self.credentials.as_ref()?.access_key_id_ref.as_ref()
    }

    fn has_location_of(&self, other: &Self) -> bool {
        let location = |store: &Self| {
            let url = directory(&store.url).unwrap_or(Path::new(&store.url)).to_owned();
            let endpoint = store.endpoint.as_ref().map(|it| it.trim_end_matches('/').to_owned());
            (url, endpoint, store.storage_account.clone())
        };
        location(self) == location(other)
    }

    fn validate(&self, path: &'static str) -> Result<(), ArchiveError> {
        let region = ("region", self.region.is_some());
        let account = ("storageAccount", self.storage_account.is_some());
        let key_id = ("credentials.accessKeyIdRef", self.access_key_id().is_some());
        let credentials = ("credentials", self.credentials.is_some());
        let endpoint = ("endpoint", self.endpoint.is_some());
        let ca = ("caSecretRef", self.ca_secret_ref.is_some());
        let (scheme, rest) = self.url.split_once("://").unwrap_or_default();
        let (store, inapplicable) = match scheme {
            _ if self.url.contains(char::is_control) => return Err(ArchiveError::Url(path)),
            _ if directory(&self.url).is_some() => {
                ("a directory", vec![endpoint, region, account, credentials, ca])
            }
            _ if !rest.trim_end_matches('/').split('/').all(is_name) => {
                return Err(ArchiveError::Url(path));
            }
            "s3" if self.credentials.is_some() && self.access_key_id().is_none() => {
                return Err(ArchiveError::MissingKeyId(path));
            }
            "s3" => ("S3", vec![account]),
            "gs" => ("Google Cloud Storage", vec![region, account, key_id]),
            "az" if self.storage_account.is_none() => {
                return Err(ArchiveError::MissingAccount(path));
            }
            "az" => ("Azure Blob Storage", vec![region, key_id]),
            _ => return Err(ArchiveError::Url(path)),
        };
        match inapplicable.into_iter().find(|(_, is_set)| *is_set) {
            Some((field, _)) => Err(ArchiveError::Inapplicable { path, field, store }),
            None => Ok(()),
        }
    }
}

fn is_managed(key: &str) -> bool {
    key.starts_with(RECOVERY_PREFIX)
        || key.starts_with(PEER_PREFIX)
        || key.strip_prefix(PREFIX).is_some_and(|key| MANAGED_KEYS.contains(&key))
}

/// Returns whether `segment` can be a bucket or a part of a prefix.
fn is_name(segment: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._=".contains(c);
    !matches!(segment, "" | "." | "..") && segment.chars().all(is_allowed)
}

fn directory(url: &str) -> Option<&Path> {
    match url.split_once("://") {
        // `s3:/bucket` is a mistyped URL.
        None if url.split('/').next().is_some_and(|first| first.contains(':')) => None,
        None => Some(Path::new(url)),
        Some(("file", path)) if path.starts_with('/') => Some(Path::new(path)),
        Some(_) => None,
    }
}

/// Parses a duration such as `30s`.
fn milliseconds(text: &str) -> Option<i64> {
    let units = [('s', 1), ('m', 60), ('h', 3600), ('d', 86_400)];
    let (number, seconds) =
        units.into_iter().find_map(|(unit, seconds)| Some((text.strip_suffix(unit)?, seconds)))?;
    let number = number.parse::<u32>().ok().filter(|number| *number > 0)?;
    Some(i64::from(number) * seconds * 1000)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn settings(spec: Value) -> Result<BrokerSettings, ArchiveError> {
        BrokerSettings::of(&serde_json::from_value(spec).unwrap())
    }

    fn recovering(url: &str, source: Value) -> Value {
        json!({"archive": {"url": url}, "bootstrap": {"recovery": {"source": source}}})
    }

    #[test]
    fn spec_without_archive_adds_no_settings() {
        assert_eq!(settings(json!({"bootstrap": {}})), Ok(BrokerSettings::default()));
    }

    #[test]
    fn separates_secrets_from_configs() {
        let key = |key: &str| json!({"name": "store", "key": key});
        let translated = settings(json!({
            "archive": {"url": "s3://b/new", "region": "eu", "interval": "1m", "retention": "2d",
                "credentials": {"accessKeyIdRef": key("id"), "secretKeyRef": key("secret")}},
            "bootstrap": {"recovery": {
                "source": {"url": "az://c/old", "storageAccount": "shop", "caSecretRef": key("ca")},
                "recoveryTarget": {"time": "1970-01-01T01:00:02+01:00", "allowPartial": true}}},
        }))
        .unwrap();
        let expected = json!({
            "archive.url": "s3://b/new", "archive.region": "eu",
            "archive.interval.ms": "60000", "archive.retention.ms": "172800000",
            "archive.recovery.url": "az://c/old", "archive.recovery.access.key.id": "shop",
            "archive.recovery.time.ms": "2000", "archive.recovery.allow.partial": "true",
        });
        assert_eq!(json!(translated.config), expected);
        let expected = json!({
            "archive.access.key.id": key("id"), "archive.secret.key": key("secret"),
            "archive.recovery.ssl.truststore.certificates": key("ca"),
        });
        assert_eq!(json!(translated.secrets), expected);
    }

    #[test]
    fn peer_has_the_same_settings_in_every_role() {
        let key = json!({"name": "store", "key": "key"});
        let source = json!({"url": "gs://a/p", "credentials": {"secretKeyRef": key}});
        let pair = |standby| settings(json!({"archive": {"url": "gs://b/p"}, "standby": standby}));
        let standby = pair(json!({"source": source})).unwrap();
        assert_eq!(standby.config[PEER_URL], "gs://a/p");
        assert_eq!(json!(standby.secrets), json!({"archive.peer.secret.key": key}));
        let forced = json!({"source": source, "promote": true, "force": 1, "allowPartial": true});
        assert_eq!(pair(forced), Ok(standby));
    }

    #[test]
    fn standby_needs_an_archive_other_than_its_source() {
        let mut spec = json!({"standby": {"source": {"url": "s3://b/p/"}}});
        assert_eq!(settings(spec.clone()), Err(ArchiveError::StandbyWithoutArchive));
        spec["archive"] = json!({"url": "s3://b/p"});
        assert_eq!(settings(spec), Err(ArchiveError::OwnPeer));
    }

    #[test]
    fn rejects_recovery_from_own_archive() {
        for (own, source) in [("s3://b/p", "s3://b/p/"), ("/mnt/a", "file:///mnt/a")] {
            let spec = recovering(own, json!({"url": source}));
            assert_eq!(settings(spec), Err(ArchiveError::SameLocation));
        }
        let elsewhere = json!({"url": "s3://b/p", "endpoint": "https://other.test"});
        assert!(settings(recovering("s3://b/p", elsewhere)).is_ok());
    }

    #[test]
    fn rejects_invalid_stores_without_quoting_the_url() {
        let secret = json!({"secretKeyRef": {"name": "store", "key": "secret"}});
        for (archive, expected) in [
            (json!({"url": "s3://id:hunter2@b/p"}), "spec.archive.url is not valid"),
            (json!({"url": "az://c/p?sig=hunter2"}), "spec.archive.url is not valid"),
            (json!({"url": "s3:///p"}), "spec.archive.url is not valid"),
            (json!({"url": "s3:/b/p"}), "spec.archive.url is not valid"),
            (json!({"url": "s3://b/a//c"}), "spec.archive.url is not valid"),
            (json!({"url": "s3://b/my backups"}), "spec.archive.url is not valid"),
            (json!({"url": "az://c/p"}), "spec.archive.storageAccount is missing"),
            (json!({"url": "/a", "retention": "6m"}), "could mean minutes or months"),
            (json!({"url": "http://b/p"}), "spec.archive.url is not valid"),
            (json!({"url": "/a\nnode.id=1"}), "spec.archive.url is not valid"),
            (json!({"url": "s3://b", "credentials": secret}), "accessKeyIdRef is missing"),
            (json!({"url": "/a", "credentials": secret}), "does not apply to a directory"),
            (json!({"url": "gs://b", "region": "eu"}), "spec.archive.region does not apply"),
            (json!({"url": "/a", "interval": "0s"}), "spec.archive.interval is not valid"),
        ] {
            let message = settings(json!({"archive": archive})).unwrap_err().to_string();
            assert!(message.contains(expected) && !message.contains("hunter2"), "{message}");
        }
    }

    #[test]
    fn rejects_managed_keys_in_config() {
        for key in ["archive.url", "archive.secret.key", RECOVERY_BROKERS, PEER_URL] {
            let error = ArchiveError::ManagedConfig(key.to_owned());
            assert_eq!(settings(json!({"config": {key: "x"}})), Err(error));
        }
    }
}
