//! Names and paths that `spec.pod` may not use, because the operator does.

use std::path::{Component, Path};

use crds::connect::{CONFIG_MAPS_DIR, SECRETS_DIR};

use super::{InvalidSetting, PodExtras, TOKEN_DIR, TOKEN_VOLUME};
use crate::kubernetes::labels::{COMPONENT, ZONE};
use crate::workload::{ARCHIVE_VOLUME, CONFIG_DIR, DATA_DIR};

const VOLUMES: [&str; 10] = [
    ARCHIVE_VOLUME,
    "config",
    "data",
    TOKEN_VOLUME,
    "login",
    "pod",
    "resources",
    "state",
    "tls",
    "tmp",
];
/// Prefixes of the numbered volumes of a Connect or a broker.
const NUMBERED_VOLUMES: [&str; 3] = ["config-map-", "log-dir-", "secret-"];

/// Fails with the first reserved name or path.
pub(super) fn check(extras: &PodExtras) -> Result<(), InvalidSetting> {
    let main = || extras.spec.containers.iter();
    let variables = main().flat_map(|main| &main.env).flatten();
    let mounts = main().flat_map(|main| &main.volume_mounts).flatten();
    reject("labels", extras.labels.keys(), is_key)?;
    reject("annotations", extras.annotations.keys(), is_key)?;
    if let Some(budget) = &extras.budget {
        reject("disruptionBudget.labels", budget.labels.keys(), is_key)?;
        reject("disruptionBudget.annotations", budget.annotations.keys(), is_key)?;
    }
    reject("env", variables.map(|variable| &variable.name), is_variable)?;
    reject("volumes", extras.spec.volumes.iter().flatten().map(|volume| &volume.name), is_volume)?;
    reject("volumeMounts", mounts.map(|mount| &mount.mount_path), is_path)
}

fn reject<'a>(
    field: &'static str,
    mut names: impl Iterator<Item = &'a String>,
    is_reserved: fn(&str) -> bool,
) -> Result<(), InvalidSetting> {
    let found = names.find(|name| is_reserved(name));
    found.map_or(Ok(()), |name| Err(InvalidSetting::Reserved(field, name.clone())))
}

/// These keys identify pods to the operator, Services and NetworkPolicies.
fn is_key(key: &str) -> bool {
    key.starts_with("vltava.dev/")
        || ["app.kubernetes.io/name", "app.kubernetes.io/managed-by", COMPONENT, ZONE]
            .contains(&key)
}

fn is_variable(name: &str) -> bool {
    name.starts_with("VLTAVA_") || matches!(name, "HOST_IP" | "POD_NAME" | "POD_NAMESPACE")
}

fn is_volume(name: &str) -> bool {
    let is_numbered = |prefix| name.strip_prefix(prefix).is_some_and(|n| n.parse::<u8>().is_ok());
    VOLUMES.contains(&name) || NUMBERED_VOLUMES.into_iter().any(is_numbered)
}

/// A mount in the data volume would hide records or state. Only the file connectors' directory can
/// come from another volume.
fn is_path(path: &str) -> bool {
    let path = Path::new("/").join(path);
    let is_files = path.starts_with(Path::new(DATA_DIR).join("files"));
    // Includes the directories whose names extend it, such as `/etc/vltava-tls`.
    let is_config = path.to_string_lossy().starts_with(CONFIG_DIR);
    path.components().any(|part| part == Component::ParentDir)
        || path == Path::new("/tmp")
        || is_config
        || (path.starts_with(DATA_DIR) && !is_files)
        || [CONFIG_MAPS_DIR, SECRETS_DIR, TOKEN_DIR].iter().any(|dir| path.starts_with(dir))
}
