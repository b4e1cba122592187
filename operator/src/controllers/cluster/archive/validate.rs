//! Checks the archive's settings against the pods and Secrets. No I/O.

use std::collections::BTreeMap;

use crds::cluster::archive::{BrokerSettings, PEER_URL, RECOVERY_URL, RestorePhase, URL};
use crds::cluster::console::SecretKeyRef;
use crds::cluster::resource::Cluster;
use crds::cluster::standby::ClusterRole;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use ring::digest::{Context, SHA256};

use crate::cluster_info::recovery::is_recovering;
use crate::cluster_info::standby;
use crate::controllers::cluster::pools::{PoolSettings, Pools};
use crate::kubernetes::Health;
use crate::kubernetes::labels::Map;
use crate::pki::authority::secret_text;
use crate::workload::properties;

/// A cluster's validated archive and recovery. The default has neither.
#[derive(Clone, Debug, Default)]
pub(crate) struct ArchiveConfig {
    /// Additions to the brokers' configuration file.
    pub(crate) config: Map,
    /// Configs whose values are in Secrets.
    pub(super) secrets: BTreeMap<String, SecretKeyRef>,
    /// A hash that changes with those values, if there are any.
    pub(crate) secrets_hash: Option<String>,
    /// The number of brokers that a recovery or a new standby waits for.
    pub(super) recovery_brokers: Option<i32>,
    pub(crate) is_recovering: bool,
    /// Whether the brokers may reject changes, because they are not known to be the primary.
    pub(crate) is_standby: bool,
    /// Whether a recovery or a new standby has yet to place its replicas.
    pub(super) is_recovery_pending: bool,
}

impl ArchiveConfig {
    /// Returns whether the nodes use an object store.
    pub(crate) fn uses_object_store(&self) -> bool {
        !self.config.is_empty()
    }
}

pub(crate) fn validate(
    cluster: &Cluster,
    pools: &Pools,
    secrets: &[Secret],
) -> Result<ArchiveConfig, Health> {
    let settings =
        BrokerSettings::of(&cluster.spec).map_err(|e| Health::invalid_spec(e.to_string()))?;
    if let Some(problem) = properties::invalid_entry(&settings.config) {
        return Err(Health::invalid_spec(problem));
    }
    check_directories(&settings, pools)?;
    let progress = cluster.status.as_ref().and_then(|status| status.recovery.as_ref());
    let phase = progress.and_then(|progress| progress.phase).unwrap_or_default();
    let spec = &cluster.spec;
    let reported = standby::status(cluster);
    let role = reported.and_then(|status| status.role);
    if spec.standby.is_none() && role.is_some_and(|role| role != ClusterRole::Primary) {
        return Err(Health::invalid_spec(
            "spec.standby cannot be removed from a standby: add it again, and promote the cluster \
             first",
        ));
    }
    let is_standby = standby::hold(cluster).is_some();
    let is_new_standby = is_standby
        && reported.is_none_or(|it| it.restore_point.is_none() && it.last_promotion.is_none())
        && role != Some(ClusterRole::Primary);
    let places_replicas = spec.recovery().is_some() || spec.standby.is_some();
    Ok(ArchiveConfig {
        secrets_hash: hash_secrets(&settings.secrets, secrets)?,
        recovery_brokers: places_replicas.then(|| spec.broker_count()),
        is_recovering: is_recovering(cluster),
        is_standby,
        is_recovery_pending: is_new_standby
            || (spec.recovery().is_some() && phase == RestorePhase::Pending),
        config: settings.config,
        secrets: settings.secrets,
    })
}

/// Rejects a pod-local directory, which is lost with the pod.
fn check_directories(settings: &BrokerSettings, pools: &Pools) -> Result<(), Health> {
    for (key, path) in [
        (URL, "spec.archive"),
        (RECOVERY_URL, "spec.bootstrap.recovery.source"),
        (PEER_URL, "spec.standby.source"),
    ] {
        let Some(directory) = settings.directory(key) else { continue };
        let is_shared = |pool: &PoolSettings| {
            let volume = pool.pod.volume_at(directory);
            volume.is_some_and(|volume| volume.empty_dir.is_none() && volume.ephemeral.is_none())
        };
        if !pools.iter().filter(|pool| pool.replicas > 0).all(is_shared) {
            return Err(Health::invalid_spec(format!(
                "{path}.url is the directory {}, which is not on a shared volume: use an object \
                 store, or mount a ReadWriteMany volume there with spec.pod.volumes and \
                 volumeMounts, in every pool",
                directory.display()
            )));
        }
    }
    Ok(())
}

/// Hashes the referenced values. The result is visible in the StatefulSets, so it is a
/// cryptographic hash.
fn hash_secrets(
    references: &BTreeMap<String, SecretKeyRef>,
    secrets: &[Secret],
) -> Result<Option<String>, Health> {
    let mut hash = Context::new(&SHA256);
    for (config, SecretKeyRef { name, key, .. }) in references {
        let secret = secrets.iter().find(|secret| secret.name_any() == *name);
        let value = secret.and_then(|secret| secret_text(secret, key));
        let Some(value) = value.filter(|value| !value.trim().is_empty()) else {
            let field = match config.split('.').nth(1) {
                Some("recovery") => "spec.bootstrap.recovery.source",
                Some("peer") => "spec.standby.source",
                _ => "spec.archive",
            };
            let text = format!("{field}: there is no Secret {name} with the key {key}; create it");
            return Err(Health::invalid_spec(text));
        };
        for part in [config.as_str(), name, key, value] {
            hash.update(&(part.len() as u64).to_be_bytes());
            hash.update(part.as_bytes());
        }
    }
    Ok((!references.is_empty()).then(|| hex::encode(hash.finish())))
}
