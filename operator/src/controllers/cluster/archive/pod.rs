//! The archive's additions to a node's pod. No I/O.

use crds::cluster::archive::{PEER_URL, RECOVERY_BROKERS};
use crds::cluster::console::SecretKeyRef;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Container, EnvVar, KeyToPath, ProjectedVolumeSource, SecretProjection, Volume, VolumeProjection,
};

use super::ArchiveConfig;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Desired;
use crate::names::cluster as names;
use crate::workload::{ARCHIVE_VOLUME, PodPlan, mount};

/// Has one file for each secret config, named after it.
const SECRETS_DIR: &str = "/etc/vltava-archive";
/// Annotation that replaces a pod when its credentials change, since brokers read them once.
const SECRETS_HASH: &str = "vltava.dev/archive-secrets-hash";
/// Lists the files of [`SECRETS_DIR`], so that a broker does not replace a missing one with the
/// credentials of its environment. Unlike an argument, a variable is ignored by older images.
const REQUIRED_CONFIGS: &str = "VLTAVA_ARCHIVE_REQUIRES";
/// Owner and group may read.
const FILE_MODE: i32 = 0o440;

pub(crate) fn add_to_pod(pod: &mut PodPlan<'_>, archive: &ArchiveConfig) {
    // Unlike the configuration file, this argument is not hashed, so scaling restarts nothing.
    pod.args.extend(archive.recovery_brokers.map(|count| format!("{}{count}", brokers_flag())));
    let Some(hash) = &archive.secrets_hash else { return };
    let source = ProjectedVolumeSource {
        default_mode: Some(FILE_MODE),
        sources: Some(archive.secrets.iter().map(projection).collect()),
    };
    let name = ARCHIVE_VOLUME.to_owned();
    pod.volumes.push(Volume { name, projected: Some(source), ..Default::default() });
    pod.mounts.push(mount(ARCHIVE_VOLUME, SECRETS_DIR, true));
    pod.args.push(format!("--set-from-dir={SECRETS_DIR}"));
    let value = Some(Vec::from_iter(archive.secrets.keys().map(String::as_str)).join(","));
    pod.env.push(EnvVar { name: REQUIRED_CONFIGS.to_owned(), value, ..Default::default() });
    pod.annotations.insert(SECRETS_HASH.to_owned(), hash.clone());
}

fn projection((config, secret): (&String, &SecretKeyRef)) -> VolumeProjection {
    let item = KeyToPath { key: secret.key.clone(), path: config.clone(), mode: None };
    // A broker whose Secret was deleted must still start and serve its local data.
    let secret = SecretProjection {
        name: secret.name.clone(),
        items: Some(vec![item]),
        optional: Some(true),
    };
    VolumeProjection { secret: Some(secret), ..Default::default() }
}

/// Returns whether a node would delay the recovery indefinitely, because the cluster was scaled
/// down before that began.
pub(crate) fn expects_removed_brokers(archive: &ArchiveConfig, set: &StatefulSet) -> bool {
    if !archive.is_recovery_pending {
        return false;
    }
    let Some(desired) = archive.recovery_brokers else {
        return false;
    };
    let flag = brokers_flag();
    let args = container(set).and_then(|it| it.args.as_ref());
    let mut counts = args.into_iter().flatten().filter_map(|arg| arg.strip_prefix(&flag));
    counts.any(|count| count.parse().is_ok_and(|count: i32| count > desired))
}

/// Names the archive's fields, if a node's next pod uses them and keeps its image.
pub(crate) fn added_feature(desired: &Desired, live: &Live, id: i32) -> Option<&'static str> {
    let image = container(live.set(&names::broker(&desired.name, id))?)?.image.as_ref()?;
    let broker = desired.brokers.iter().find(|broker| broker.id == id)?;
    (desired.archive.uses_object_store() && *image == broker.image.name).then_some(
        match desired.archive.config.contains_key(PEER_URL) {
            true => "spec.standby",
            false => "spec.archive or spec.bootstrap.recovery",
        },
    )
}

fn brokers_flag() -> String {
    format!("--set={RECOVERY_BROKERS}=")
}

fn container(set: &StatefulSet) -> Option<&Container> {
    set.spec.as_ref()?.template.spec.as_ref()?.containers.first()
}
